/**
 * Deletes a replica that the ring configuration no longer lists: first its log, then its table rows. Its
 * promised epoch is retained.
 */
import type { PartitionRecord } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';

/**
 * Deletes a replica's log and table rows.
 *
 * @param record - A partition configuration that no longer lists the replica. Its epoch must be at least the
 *   replica's promised epoch.
 */
export function removeReplica(context: ReplicaContext, replica: Replica, record: PartitionRecord): void {
  const { partition } = replica;
  const { epoch } = record;
  context.logEvent('replica deleted', { partition, epoch });
  replica.deleting = true;
  replica.tableBusy = true;
  const done = () => context.emit({ type: 'drop', partition, done: () => removed(context, replica) });
  const failed = () => {
    replica.deleting = false;
    replica.tableBusy = false;
  };
  context.persist(replica, { type: 'delete', partition, recordEpoch: epoch }, { done, failed });
}

function removed(context: ReplicaContext, old: Replica): void {
  context.replicas.delete(old.partition);
  const fresh = context.replica(old.partition);
  context.deleted.add(old.partition);
  if (!isRuleEnabled('promise-survives-delete')) return;
  fresh.promisedEpoch = old.promisedEpoch;
  fresh.durablePromise = old.durablePromise;
  fresh.grants = old.grants;
  fresh.reportVersion = old.reportVersion + 1;
  fresh.failedAppendEpoch = old.failedAppendEpoch;
}

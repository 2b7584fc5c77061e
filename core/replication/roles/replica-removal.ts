/**
 * Deletes a replica that the ring configuration no longer lists: first its log, then its table rows. Its
 * promised epoch is retained.
 */
import type { PartitionRecord } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';

export class ReplicaRemoval {
  constructor(private readonly context: ReplicaContext) {}

  /** Deletes a replica. `record` must exclude it, and its epoch must be at or above the replica's promise. */
  remove(replica: Replica, record: PartitionRecord): void {
    const { context } = this;
    const { partition } = replica;
    const { epoch } = record;
    context.logEvent('replica deleted', { partition, epoch });
    replica.deleting = true;
    replica.tableBusy = true;
    context.persist(
      replica,
      { type: 'delete', partition, recordEpoch: epoch },
      {
        done: () => context.emit({ type: 'drop', partition, done: () => this.removed(replica) }),
        failed: () => {
          replica.deleting = false;
          replica.tableBusy = false;
        },
      },
    );
  }

  private removed(old: Replica): void {
    const { context } = this;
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
}

/**
 * Plans the commands that let workers discard data: replicas that are no longer in the ring, untrusted local
 * stores, and the files of quarantined stores. Any of these could be the last complete copy, so a command is
 * sent only while a quorum of the other replicas is in sync.
 */
import type { ControlRequestOf } from '../../protocol/messages/control-message.js';
import {
  fenceQuorumSize,
  includesReplica,
  isDataLossConfirmed,
  isSameReplicaIdentity,
  type ReplicaIdentity,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { servingPrimaryReport, type PlannerInput } from './planner-input.js';
import { isWorkerUp, isLocalStoreVerified, type WorkerRecord } from '../workers/worker-directory.js';

type CleanupRequest = ControlRequestOf<'remove' | 'compared' | 'quarantine' | 'deleteQuarantined'>;

export interface StorageCleanupCommand {
  worker: WorkerId;
  request: CleanupRequest;
}

export function planStorageCleanup(view: PlannerInput): StorageCleanupCommand[] {
  return [...planRevocation(view), ...planDeletions(view)];
}

/**
 * Plans the command that stops a worker from voting because its local store (its database files) must be
 * replaced. Every partition must have a quorum without that worker. At most one worker is selected, because
 * stopping two at once could break a quorum.
 */
function planRevocation(view: PlannerInput): StorageCleanupCommand[] {
  const worker = view.workers
    .all()
    .filter((one) => one.retirement !== '' && one.liveness === 'alive' && isLocalStoreVerified(one))
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .find((one) => isDispensable(view, one));
  if (worker === undefined) return [];
  const { id, storeId, runId, retirement: distrustReason } = worker;
  const request = { storeId, runId, distrustReason, isOfAnotherCluster: false, losses: [] };
  return [{ worker: id, request: { type: 'compared', ...request } }];
}

function planDeletions(view: PlannerInput): StorageCleanupCommand[] {
  return view.workers.all().flatMap((worker) => {
    if (worker.liveness !== 'alive' || worker.store === null) return [];
    // The store has not been verified yet.
    if (worker.distrustReason === '' && !isLocalStoreVerified(worker)) return [];
    const requests =
      worker.distrustReason === ''
        ? [planReplicaRemoval(view, worker), planQuarantineDeletion(view, worker)]
        : [planQuarantine(view, worker)];
    return requests.flatMap((request) => (request === null ? [] : [{ worker: worker.id, request }]));
  });
}

function planReplicaRemoval(view: PlannerInput, worker: WorkerRecord): CleanupRequest | null {
  const { storeId, runId, replicas } = worker;
  const items = [...replicas.values()].flatMap((replica) => {
    const { partition, promisedEpoch, syncedEpoch, lastSeq, corrupt } = replica;
    const record = view.record.partitions[partition];
    if (record === undefined || (syncedEpoch === 0 && lastSeq === 0 && !corrupt)) return [];
    const isListed = includesReplica(record.voters, worker) || includesReplica(record.learners, worker);
    const hasEnded = record.attempt === record.epoch && promisedEpoch <= record.epoch;
    if (isListed || !hasEnded || !hasSyncedQuorumWithout(view, partition, record, worker)) return [];
    return [{ partition, epoch: record.epoch }];
  });
  return items.length === 0 ? null : { type: 'remove', storeId, runId, items };
}

function planQuarantine(view: PlannerInput, worker: WorkerRecord): CleanupRequest | null {
  const { storeId, runId, distrustReason } = worker;
  return isDispensable(view, worker) ? { type: 'quarantine', storeId, runId, reason: distrustReason } : null;
}

/**
 * Returns whether every partition has an in-sync quorum without the given local store. All partitions are
 * checked, because an outdated ring configuration may not list all of the store's replicas.
 */
function isDispensable(view: PlannerInput, store: ReplicaIdentity): boolean {
  return view.record.partitions.every((record, partition) =>
    hasSyncedQuorumWithout(view, partition, record, store),
  );
}

/**
 * Plans the deletion of a worker's oldest quarantined database files when its disk is short of space.
 *
 * Every partition must have an in-sync quorum on other workers. Files that may be the only copy of some data
 * are never deleted. Nothing is deleted once an administrator has confirmed a data loss.
 */
function planQuarantineDeletion(view: PlannerInput, worker: WorkerRecord): CleanupRequest | null {
  const { id, storeId, runId, store } = worker;
  const oldest = store?.report.quarantined.find(({ isRetained }) => !isRetained);
  if (oldest === undefined || view.hasLoss) return null;
  const isSpare = view.record.partitions.every((record, partition) => {
    const own = record.voters.find((voter) => voter.id === id) ?? { id, storeId };
    const isServing = servingPrimaryReport(view, partition) !== null;
    return isServing && hasSyncedQuorumWithout(view, partition, record, own);
  });
  const canDelete =
    (store?.report.hasDiskPressure === true && isSpare) || !isRuleEnabled('quarantine-retained');
  return canDelete ? { type: 'deleteQuarantined', storeId, runId, number: oldest.number } : null;
}

/**
 * Returns whether every committed write of the partition is available without the replica `without`. That
 * requires enough other voters to overlap every majority, all up and synced in the current epoch or later.
 */
function hasSyncedQuorumWithout(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  without: ReplicaIdentity,
): boolean {
  const { epoch, voters } = record;
  if (!isRuleEnabled('discard-needs-quorum')) return true;
  // After a confirmed loss, any remaining store may have the most data.
  if (isDataLossConfirmed(record)) return false;
  const synced = voters.filter((voter) => {
    const worker = view.workers.get(voter.id);
    // Require compared voters, which would reveal a stale ring that omits voters added since.
    const isCounted = isWorkerUp(worker, voter) && worker?.complete === true && worker.compared;
    if (isSameReplicaIdentity(voter, without) || !isCounted) return false;
    // A corrupt replica does not count.
    const replica = worker.replicas.get(partition);
    return (replica?.syncedEpoch ?? 0) >= epoch && replica?.corrupt !== true;
  });
  return synced.length >= fenceQuorumSize(voters.length);
}

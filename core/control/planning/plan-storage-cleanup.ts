/**
 * Plans the commands that let workers discard data. This covers replicas that a worker no longer hosts,
 * databases that are no longer trusted, and database files that were quarantined earlier.
 *
 * Any of these could be the last complete copy of some data. A command is therefore sent only while a quorum
 * of the other replicas is in sync.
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
import {
  isWorkerUp,
  isLocalStoreVerified,
  mayBeOnlyCopy,
  type WorkerRecord,
} from '../workers/worker-directory.js';

type CleanupRequest = ControlRequestOf<'remove' | 'compared' | 'quarantine' | 'deleteQuarantined'>;

export interface StorageCleanupCommand {
  worker: WorkerId;
  request: CleanupRequest;
}

export function planStorageCleanup(view: PlannerInput): StorageCleanupCommand[] {
  return [...planRevocation(view), ...planDeletions(view)];
}

/**
 * Plans the command that takes a worker's database out of service when the database must be replaced. The
 * worker then stops voting in all partitions, so every partition must have a quorum without it. At most one
 * worker is selected, because losing two at once could break a quorum.
 */
function planRevocation(view: PlannerInput): StorageCleanupCommand[] {
  const worker = view.workers
    .all()
    .filter((one) => one.retirement !== '' && one.liveness === 'alive' && isLocalStoreVerified(one))
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .find((one) => isDispensable(view, one));
  if (worker === undefined) return [];
  const { id, storeId, bootId, retirement: distrustReason } = worker;
  return [{ worker: id, request: { type: 'compared', storeId, bootId, distrustReason } }];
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
  if (mayBeOnlyCopy(worker)) return null;
  const { storeId, bootId, replicas } = worker;
  const items = [...replicas.values()].flatMap((replica) => {
    const { partition, promisedEpoch, syncedEpoch, lastSeq, corrupt } = replica;
    const record = view.record.partitions[partition];
    if (record === undefined || (syncedEpoch === 0 && lastSeq === 0 && !corrupt)) return [];
    const isListed = includesReplica(record.voters, worker) || includesReplica(record.learners, worker);
    const hasEnded = record.attempt === record.epoch && promisedEpoch <= record.epoch;
    if (isListed || !hasEnded || !hasSyncedQuorumWithout(view, partition, record, worker)) return [];
    return [{ partition, epoch: record.epoch }];
  });
  return items.length === 0 ? null : { type: 'remove', storeId, bootId, items };
}

function planQuarantine(view: PlannerInput, worker: WorkerRecord): CleanupRequest | null {
  // Whether the files must be retained depends on all of their replicas.
  if (!worker.complete || !isDispensable(view, worker)) return null;
  const { storeId, bootId, distrustReason: reason } = worker;
  return { type: 'quarantine', storeId, bootId, reason, mayBeOnlyCopy: mayBeOnlyCopy(worker) };
}

/**
 * Returns whether one worker's database (`store`) can be discarded, because every partition has a quorum of
 * in-sync replicas elsewhere. Partitions that do not list the worker are checked too, because the ring
 * configuration may be outdated.
 */
function isDispensable(view: PlannerInput, store: ReplicaIdentity): boolean {
  return view.record.partitions.every((record, partition) =>
    hasSyncedQuorumWithout(view, partition, record, store),
  );
}

/**
 * Plans the deletion of a worker's oldest quarantined (set aside as unusable) database, to free disk space.
 * Returns null unless all of these hold:
 *
 * - The worker is short of disk space.
 * - Every partition has a quorum of in-sync replicas on other workers.
 * - The database is not marked as retained, which would mean that it may be the only copy of some data.
 * - No administrator has ever confirmed a data loss in this cluster.
 */
function planQuarantineDeletion(view: PlannerInput, worker: WorkerRecord): CleanupRequest | null {
  const { id, storeId, bootId, store } = worker;
  const oldest = store?.report.quarantined.find(({ isRetained }) => !isRetained);
  if (oldest === undefined || view.hasLoss) return null;
  const isSpare = view.record.partitions.every((record, partition) => {
    const own = record.voters.find((voter) => voter.id === id) ?? { id, storeId };
    const isServing = servingPrimaryReport(view, partition) !== null;
    return isServing && hasSyncedQuorumWithout(view, partition, record, own);
  });
  const canDelete =
    (store?.report.hasDiskPressure === true && isSpare) || !isRuleEnabled('quarantine-retained');
  return canDelete ? { type: 'deleteQuarantined', storeId, bootId, number: oldest.number } : null;
}

/**
 * Returns whether the partition's committed writes would all survive the loss of the replica `without`.
 *
 * Every committed write is on a majority of the voters. The check therefore requires enough other voters to
 * include a member of every possible majority. These voters must be up, free of corruption, and synced in the
 * current epoch or later.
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

/**
 * Unsafe recovery of partitions that cannot recover automatically, because too many of their disks are gone
 * or have lost acknowledged writes.
 *
 * An administrator confirms the data loss with a token derived from the current state. Only these partitions
 * are then reinitialized, from the data on the remaining disks. Recovery is not offered while a missing disk
 * may still return.
 */
import type { ReplicaReport } from '../../protocol/messages/control-message.js';
import { hashKey } from '../../ring/hash.js';
import {
  fenceQuorumSize,
  includesReplica,
  isDataLossConfirmed,
  hostsAnyReplica,
  type ReplicaIdentity,
  type PartitionRecord,
  type RingRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import {
  canAcceptReplicaRole,
  hasDiscardedLog,
  isLocalStoreVerified,
  isWorkerUp,
  type WorkerDirectory,
  type WorkerRecord,
} from '../workers/worker-directory.js';
import { isSamePartitionConfig } from '../reconfiguration/partition-reconfiguration.js';
import { voterLossReason } from './plan-voter-replacement.js';
import type { PlannerInput } from './planner-input.js';

export interface LostPartition {
  partition: number;
  /** The partition's current configuration in the ring. */
  record: PartitionRecord;
  /**
   * The surviving replicas from which the partition would be rebuilt, most up-to-date first. If there are none, the
   * confirmation leaves the partition unchanged.
   */
  voters: ReplicaIdentity[];
  /** Whether no data of the partition remains, so that it would restart empty. */
  isEmpty: boolean;
}

/**
 * A data loss that the controller has detected. The affected partitions stay unavailable until an
 * administrator confirms the loss.
 */
export interface UnconfirmedDataLoss {
  /**
   * Token that the administrator must supply to confirm the data loss. It changes whenever the affected
   * partitions or disks change.
   */
  code: string;
  partitions: LostPartition[];
  /** Unreachable workers, whose disks may still have the missing data. */
  unreachable: WorkerId[];
  /** Workers whose disk was replaced. */
  replaced: WorkerId[];
  /** Workers whose disk has less data than it once had, because of a rollback or a corrupt log. */
  stale: WorkerId[];
  /** Workers whose disk belongs to another cluster. */
  foreign: WorkerId[];
}

/**
 * Detects partitions that cannot recover automatically because too many of their replicas are lost. Returns a
 * report with the token that an administrator must supply to accept the data loss and restart them. Returns
 * null if there are no such partitions.
 */
export function findUnconfirmedDataLoss(view: PlannerInput): UnconfirmedDataLoss | null {
  const partitions = lostPartitions(view);
  if (partitions.length === 0) return null;
  // Any member may have been a learner, with a more up-to-date replica than the surviving voters.
  const members = Object.keys(view.record.members);
  const unreachable = new Set(members.filter((id) => view.workers.get(id)?.liveness !== 'alive'));
  const replaced = new Set<WorkerId>();
  for (const voter of partitions.flatMap(({ record }) => record.voters)) {
    const worker = view.workers.get(voter.id);
    if (worker?.liveness !== 'alive') unreachable.add(voter.id);
    else if (worker.storeId !== voter.storeId && !worker.isOfAnotherCluster) replaced.add(voter.id);
  }
  const isStale = (worker: WorkerRecord) =>
    worker.distrustReason !== '' || partitions.some(({ partition }) => hasDiscardedLog(worker, partition));
  const others = view.workers.all().filter(({ id, liveness }) => liveness === 'alive' && !replaced.has(id));
  const names = (workers: WorkerRecord[]) => workers.map(({ id }) => id).sort();
  const stale = names(others.filter((worker) => !worker.isOfAnotherCluster && isStale(worker)));
  return {
    code: dataLossConfirmationToken(view.workers, view.record, partitions, ...stale),
    partitions,
    unreachable: [...unreachable].sort(),
    replaced: [...replaced].sort(),
    stale,
    foreign: names(others.filter((worker) => worker.isOfAnotherCluster)),
  };
}

/**
 * Returns the partitions that can be restarted from their surviving replicas if an administrator accepts a
 * data loss.
 *
 * A surviving replica may be on a disk that was rolled back to an earlier state. Using that disk makes it
 * trusted again for all of its partitions. It is therefore not used if it also hosts a voter of a partition
 * that is not being recovered.
 */
function lostPartitions(view: PlannerInput): LostPartition[] {
  const { partitions } = view.record;
  let lost = new Set([...partitions.keys()].filter((partition) => isLost(view, partition)));
  for (;;) {
    const offered = [...lost].flatMap((partition) => planPartitionRecovery(view, partition, lost) ?? []);
    if (offered.length === lost.size) return offered;
    lost = new Set(offered.map(({ partition }) => partition));
  }
}

/**
 * Returns whether the partition is unavailable and cannot recover automatically. Returns false while any
 * unresponsive voter may still return with its data.
 */
function isLost(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined || (record.epoch === 0 && !isDataLossConfirmed(record))) return false;
  if (view.unavailableReason(partition) === '') return false;
  const answering = record.voters.filter((voter) => hasReported(view.workers.get(voter.id), voter));
  const others = record.voters.filter((voter) => !answering.includes(voter));
  if (!others.every((voter) => voterLossReason(view, voter) !== '')) return false;
  const trusted = answering.filter((voter) => {
    const worker = view.workers.get(voter.id);
    return isWorkerUp(worker, voter) && !hasDiscardedLog(worker, partition);
  });
  const { length } = record.voters;
  const needed = isDataLossConfirmed(record) ? length : fenceQuorumSize(length);
  return trusted.length < needed || view.hasLostData(partition);
}

/**
 * Selects the voters with which a partition resumes, most up-to-date first and at most one per worker.
 *
 * All were synced in the same epoch, so their logs are prefixes of one log. Any other survivor may have the writes
 * of an earlier data loss, which becoming a voter would overwrite. It can rejoin as a learner.
 */
export function selectResumingVoters(
  survivors: readonly Survivor[],
  { replicationFactor }: RingRecord,
): ReplicaIdentity[] {
  const sorted = [...survivors].sort(byContent);
  const latest = sorted.filter(({ syncedEpoch }) => syncedEpoch === sorted[0]?.syncedEpoch);
  const stores = new Map(latest.map(({ voter: { id, storeId } }) => [id, { id, storeId }]));
  return [...stores.values()].slice(0, Math.max(1, replicationFactor));
}

/**
 * Returns whether the worker is alive, still has the database with ID `storeId`, and has reported all its
 * replicas to the controller. The database may be untrusted, but must not belong to another cluster.
 */
function hasReported(worker: WorkerRecord | undefined, { storeId }: ReplicaIdentity): worker is WorkerRecord {
  if (worker?.storeId !== storeId) return false;
  return worker.liveness === 'alive' && worker.complete && !worker.isOfAnotherCluster;
}

function planPartitionRecovery(
  view: PlannerInput,
  partition: number,
  lost: ReadonlySet<number>,
): LostPartition | null {
  const record = view.record.partitions[partition];
  if (record === undefined) return null;
  const survivors = listSurvivors(view, partition, record.voters);
  // A former or prospective voter may have data that no current voter has.
  const others = listSurvivors(view, partition, listNonVoters(view, record));
  const [best] = survivors;
  survivors.unshift(...others.filter((other) => best === undefined || byContent(other, best) < 0));
  // A stale disk may vote again only if no unaffected partition would have to trust it too.
  const usable = survivors.filter(
    ({ voter }) =>
      view.workers.get(voter.id)?.distrustReason === '' || isNeededByNoOther(view.record, voter, lost),
  );
  // Never discard data that a reachable disk has: the most up-to-date replica must be among the voters.
  const [most] = survivors;
  const isKept = usable.some(
    ({ syncedEpoch, lastSeq }) => syncedEpoch === most?.syncedEpoch && lastSeq === most.lastSeq,
  );
  if (most !== undefined && !isKept) return null;
  const voters = selectResumingVoters(usable, view.record);
  if (voters.length > 0) return { partition, record, voters, isEmpty: false };
  const fresh = freshVoters(view, partition);
  return fresh.length === 0 ? null : { partition, record, voters: fresh, isEmpty: true };
}

interface Survivor extends Pick<ReplicaReport, 'syncedEpoch' | 'lastSeq'> {
  voter: ReplicaIdentity;
}

/** Comparator that sorts the most up-to-date replica first: by highest synced epoch, then by longest log. */
function byContent(a: Survivor, b: Survivor): number {
  return b.syncedEpoch - a.syncedEpoch || b.lastSeq - a.lastSeq;
}

function listSurvivors(
  view: PlannerInput,
  partition: number,
  stores: readonly ReplicaIdentity[],
): Survivor[] {
  const survivors = stores.flatMap((voter) => {
    const worker = view.workers.get(voter.id);
    const replica = hasReported(worker, voter) ? worker.replicas.get(partition) : undefined;
    if (replica === undefined || (replica.syncedEpoch === 0 && replica.lastSeq === 0)) return [];
    const { syncedEpoch, lastSeq } = replica;
    return [{ voter, syncedEpoch, lastSeq }];
  });
  return survivors.sort(byContent);
}

/**
 * Returns the workers that are not voters of the given partition, but have a trusted database of this cluster.
 * They are sorted by ID, so that every controller selects the same ones.
 */
function listNonVoters(view: PlannerInput, { voters }: PartitionRecord): ReplicaIdentity[] {
  const trusted = view.workers.all().filter(({ distrustReason }) => distrustReason === '');
  return trusted
    .filter((worker) => hostsAnyReplica(view.record, worker) || isLocalStoreVerified(worker))
    .filter((worker) => !includesReplica(voters, worker))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

function isNeededByNoOther(
  { partitions }: RingRecord,
  { storeId }: ReplicaIdentity,
  lost: ReadonlySet<number>,
): boolean {
  return partitions.every(
    ({ voters }, partition) => lost.has(partition) || !voters.some((voter) => voter.storeId === storeId),
  );
}

/**
 * Returns the voters with which a partition can restart empty. A replica that has discarded its log is not
 * eligible, because its table may still have rows that an empty log would not match.
 */
function freshVoters(view: PlannerInput, partition: number): ReplicaIdentity[] {
  return (view.desired?.[partition]?.voters ?? []).flatMap((id) => {
    const worker = view.workers.get(id);
    if (!canAcceptReplicaRole(worker) || worker?.distrustReason !== '' || worker.storeId === '') return [];
    return hasDiscardedLog(worker, partition) ? [] : [{ id, storeId: worker.storeId }];
  });
}

/**
 * Computes the token that an administrator must supply to accept a data loss. It is a short hash of the
 * available disks, the affected partitions, the commit positions of their voters, and the strings in `others`. If any
 * of these changes, an earlier token is no longer valid.
 *
 * The token identifies what is discarded, and must stay the same while the administrator reviews it. It therefore omits
 * the length of the logs, because a primary without a quorum keeps appending, and the choice of survivors, which depends
 * on that length. To survive a controller restart, it also omits the last state of unreachable workers.
 */
export function dataLossConfirmationToken(
  workers: WorkerDirectory,
  ring: RingRecord,
  partitions: readonly LostPartition[],
  ...others: string[]
): string {
  const reachable = (id: WorkerId) => (workers.get(id)?.liveness === 'alive' ? workers.get(id) : undefined);
  const disks = Object.keys(ring.members).flatMap((id) => reachable(id)?.storeId ?? []);
  const lines = partitions.map(({ partition, record, isEmpty }) => {
    const voters = record.voters.flatMap(({ id, storeId }) => {
      const { syncedEpoch = 0, commitSeq = 0 } = reachable(id)?.replicas.get(partition) ?? {};
      return [id, storeId, syncedEpoch, commitSeq];
    });
    return [partition, record.epoch, isEmpty, ...voters].join(' ');
  });
  const text = [...disks.sort(), ...lines, ...others].join('\n');
  const { high } = hashKey(Uint8Array.from(text, (character) => character.charCodeAt(0)));
  const digits = high.toString(16).padStart(8, '0');
  return `${digits.slice(0, 4)}-${digits.slice(4)}`;
}

/**
 * Applies a data loss that an administrator has accepted. Returns a ring configuration in which each affected
 * partition is reset to epoch 0, with its surviving replicas as voters. Returns null if any of these
 * partitions has changed since the loss was detected.
 *
 * New partitions also have epoch 0. To mark a partition as reset, the administrator's confirmation token is
 * stored in its `primary.storeId` field.
 */
export function applyConfirmedDataLoss(
  record: RingRecord,
  { code, partitions }: UnconfirmedDataLoss,
): RingRecord | null {
  const next = [...record.partitions];
  for (const { partition, record: seen, voters } of partitions) {
    const current = record.partitions[partition];
    if (current === undefined || !isSamePartitionConfig(current, seen)) return null;
    if (voters[0] === undefined) continue;
    const primary = { id: voters[0].id, storeId: code, bootCount: 0 };
    // The lost disks may have taken part in an unrecorded election, in any epoch up to the counter.
    next[partition] = { epoch: 0, attempt: record.epochCounter, primary, voters, learners: [] };
  }
  return { ...record, partitions: next };
}

/**
 * Returns whether `code`, as supplied by an administrator, is the confirmation token of the given data loss.
 */
export function matchesDataLossToken(loss: UnconfirmedDataLoss, code: string): boolean {
  return code === loss.code || !isRuleEnabled('data-loss-needs-token');
}

/** Returns the event to log when an administrator has confirmed a data loss. */
export function dataLossConfirmedEvent({ code, partitions }: UnconfirmedDataLoss) {
  const reset = partitions.filter(({ voters }) => voters.length > 0);
  const first = reset[0]?.partition ?? 0;
  const fields = { event: 'data_loss_accepted', code, count: reset.length, first } as const;
  return { message: 'data loss confirmed', fields };
}

/**
 * Selects the ring that replaces a persisted ring which was lost or overwritten by a stale copy. It is the
 * latest ring that the workers have, once it is certain for each partition that no later configuration can
 * matter. Any one of three conditions is sufficient, and none requires all disks:
 *
 * - A majority of the partition's voters has promised no epoch above the known configuration. Any successor
 *   must first be promised by a fence quorum of these voters, which intersects every majority.
 * - No other worker can have joined the voters since. A joining worker first promises the new epoch, so it is
 *   enough that all other workers are up, with the stores that the ring lists, and have promised nothing
 *   higher. A later configuration then has the same voters, and the next leader selection among them finds
 *   its commits. Removing voters without a replacement affects this only from the second removal on, and the
 *   workers are notified of the first.
 * - No replica is synced in a later epoch, and at most one disk is missing. A configuration takes effect only
 *   after a majority is synced in it, and a majority is more than one disk unless the replication factor is
 *   1.
 *
 * Otherwise every worker and every store that the ring lists must respond, or an administrator must confirm
 * the possible data loss (see `unsafe-ring-recovery.ts`).
 *
 * A volume may be left over from an earlier cluster, or come from a clone of this one. The workers that have
 * a ring must therefore outnumber those that have a different one or have not responded. Stores last used in
 * another deployment count only once all workers have responded and none was last used in this deployment.
 */
import type { ReplicaReport } from '../../protocol/messages/control-message.js';
import {
  commitQuorumSize,
  includesReplica,
  hostsAnyReplica,
  type ReplicaIdentity,
  type PartitionRecord,
  type RingRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';

export type ReportedReplica = Pick<ReplicaReport, 'promisedEpoch' | 'syncedEpoch' | 'lastSeq' | 'corrupt'>;

/**
 * A worker's response during ring recovery: its stored copy of the ring configuration and the state of its
 * replicas.
 */
export interface RingRecoveryResponse extends ReplicaIdentity {
  ring: RingRecord | null;
  /**
   * ID of the deployment (Kvorum installation) whose controller last verified this worker's disk, or '' if
   * unknown.
   */
  home: string;
  /**
   * Whether the worker's disk may have been rolled back, in which case the promised epochs that it reports
   * may be too low.
   */
  isDistrusted: boolean;
  replicas: ReadonlyMap<number, ReportedReplica>;
}

export interface RingRecoveryInput {
  holders: readonly RingRecoveryResponse[];
  /**
   * IDs of the workers that should be in the cluster, according to the StatefulSet or the local
   * configuration.
   */
  expected: readonly WorkerId[];
  home: string;
  /**
   * The ring configuration that is currently persisted and was found to be older than the workers' copies.
   * Null if no ring configuration is persisted.
   */
  outdated: RingRecord | null;
}

export interface RingRecoveryPlan {
  /** The latest ring, or null if no worker has one. */
  ring: RingRecord | null;
  /** Workers that must still respond before the ring can be adopted. Empty if it can be adopted now. */
  missing: WorkerId[];
  /**
   * IDs of the previous deployments (Kvorum installations) in which the workers' disks were used. Empty
   * unless the cluster was moved to a new deployment.
   */
  homes: string[];
  /**
   * Responses of the workers that belong to the recovered cluster. A worker belongs to it if its stored ring
   * configuration comes from that cluster, or if it has stored none.
   */
  holders: readonly RingRecoveryResponse[];
  /**
   * Responses of the workers whose local stores belong to an unrelated ring configuration, such as that of
   * another cluster.
   */
  others: readonly RingRecoveryResponse[];
  /** Partitions that may have had a later configuration, unknown to the responding workers. */
  uncertain: number[];
}

/** Selects the ring to adopt, and determines whose responses are still needed. */
export function planRingRecovery({ holders, expected, home, outdated }: RingRecoveryInput): RingRecoveryPlan {
  const unreported = expected.filter((id) => !holders.some((holder) => holder.id === id));
  const isElsewhere = (holder: RingRecoveryResponse) =>
    home !== '' && holder.home !== '' && holder.home !== home;
  const isMoved = holders.some(isElsewhere) && !holders.some((holder) => home !== '' && holder.home === home);
  const counted = isMoved ? holders : holders.filter((holder) => !isElsewhere(holder));
  const copies = [...counted.map(({ ring }) => ring), outdated]
    .filter((ring) => ring !== null)
    .sort((a, b) => b.version - a.version);
  const homes = isMoved ? [...new Set(holders.map((holder) => holder.home))].filter((id) => id !== '') : [];
  let best: RingRecoveryPlan | null = null;
  for (const candidate of distinctVersions(copies)) {
    const ring = withNewest(candidate, copies);
    const own = counted.filter((holder) => holder.ring !== null && isRelated(holder.ring, ring));
    const others = holders.filter((holder) => holder.ring !== null && !own.includes(holder));
    const hasMajority = own.length > others.length + unreported.length && !(isMoved && unreported.length > 0);
    const missing = [...new Set([...unreported, ...lostVoters(ring, counted)])];
    const uncertain = listUncertainPartitions(ring, counted, expected);
    const rest = counted.filter((holder) => !others.includes(holder));
    const found = { ring, missing, homes, uncertain, holders: rest, others };
    if (hasMajority && (missing.length === 0 || uncertain.length === 0)) return { ...found, missing: [] };
    if (missing.length === 0) found.missing = others.map(({ id }) => id);
    if (best === null || found.holders.length > best.holders.length) best = found;
  }
  return best ?? { ring: null, missing: unreported, homes, uncertain: [], holders: [], others: [] };
}

function lostVoters({ partitions }: RingRecord, holders: readonly RingRecoveryResponse[]): WorkerId[] {
  const voters = partitions.flatMap((partition) => partition.voters);
  return voters.filter((voter) => !includesReplica(holders, voter)).map(({ id }) => id);
}

function distinctVersions(rings: readonly RingRecord[]): RingRecord[] {
  const found: RingRecord[] = [];
  for (const ring of rings) {
    const isKnown = found.some((other) => other.version === ring.version && isRelated(other, ring));
    if (!isKnown) found.push(ring);
  }
  return found;
}

/**
 * Returns whether two ring configurations list a common local store, which means that they come from the same
 * cluster.
 */
function isRelated(a: RingRecord, b: RingRecord): boolean {
  const stores = new Set(a.partitions.flatMap(({ voters }) => voters.map(({ storeId }) => storeId)));
  return b.partitions.some(({ voters }) => voters.some(({ storeId }) => stores.has(storeId)));
}

/**
 * Merges copies of a cluster's ring configuration by taking the highest-epoch record of each partition. No
 * single copy is guaranteed to have the latest record of every partition.
 */
function withNewest(ring: RingRecord, known: readonly RingRecord[]): RingRecord {
  const related = known.filter((other) => other !== ring && isRelated(other, ring));
  const partitions = ring.partitions.map((own, partition) =>
    related.reduce((newest, other) => {
      const found = other.partitions[partition];
      return found !== undefined && found.epoch > newest.epoch ? found : newest;
    }, own),
  );
  return { ...ring, partitions };
}

function listUncertainPartitions(
  ring: RingRecord,
  holders: readonly RingRecoveryResponse[],
  expected: readonly WorkerId[],
): number[] {
  const named = ring.partitions.flatMap(({ voters, learners }) => [...voters, ...learners]);
  const workers = new Set([...expected, ...Object.keys(ring.members), ...named.map(({ id }) => id)]);
  const isCertain = (record: PartitionRecord, partition: number) => {
    const { epoch, voters } = record;
    const unpromised = holders.filter(({ replicas, isDistrusted }) => {
      const promised = replicas.get(partition)?.promisedEpoch ?? 0;
      return !isDistrusted && (promised <= epoch || !isRuleEnabled('ring-recovery-checks-promises'));
    });
    if (epoch === 0) return false;
    const agreeing = voters.filter((voter) => includesReplica(unpromised, voter));
    if (agreeing.length >= commitQuorumSize(voters.length)) return true;
    return (
      hasKeptItsVoters(record, ring, { unpromised, workers }) ||
      hasNoLaterSync(record, ring, { holders, workers, partition })
    );
  };
  return ring.partitions.flatMap((record, partition) => (isCertain(record, partition) ? [] : [partition]));
}

/**
 * Returns whether ring recovery can be sure that no worker was added to a partition's voters after `ring` was
 * written. A worker must promise a higher epoch before it becomes a voter. The function therefore checks that
 * no worker outside the listed voters has made such a promise.
 *
 * A listed voter may have rejoined with a new disk in the meantime. That is safe: the next leader selection
 * then consults all other voters, and every write quorum included at least one of them.
 */
function hasKeptItsVoters(
  { voters }: PartitionRecord,
  ring: RingRecord,
  { unpromised, workers }: { unpromised: readonly RingRecoveryResponse[]; workers: ReadonlySet<WorkerId> },
): boolean {
  if (voters.length % 2 === 0 || voters.length > ring.replicationFactor) return false;
  const others = [...workers].filter((id) => !voters.some((voter) => voter.id === id));
  return others.every((id) => unpromised.some((holder) => holder.id === id && hostsAnyReplica(ring, holder)));
}

/**
 * Returns whether the workers' logs prove that a partition was not reconfigured after `ring` was written.
 * Ring recovery accepts this proof if both conditions are met:
 * - No replica has synced its log with a leader of a later epoch.
 * - At most one worker's disk is missing, rolled back or wiped.
 */
function hasNoLaterSync(
  { epoch, voters }: PartitionRecord,
  ring: RingRecord,
  known: { holders: readonly RingRecoveryResponse[]; workers: ReadonlySet<WorkerId>; partition: number },
): boolean {
  const { holders, workers, partition } = known;
  if (voters.length < 2 || ring.replicationFactor < 2) return false;
  const intact = holders
    .filter((holder) => !holder.isDistrusted && hostsAnyReplica(ring, holder))
    .filter(({ replicas }) => replicas.get(partition)?.corrupt !== true);
  if (intact.length < workers.size - 1) return false;
  return holders.every(({ replicas }) => {
    const synced = replicas.get(partition)?.syncedEpoch ?? 0;
    return synced <= epoch || !isRuleEnabled('ring-recovery-checks-synced-epochs');
  });
}

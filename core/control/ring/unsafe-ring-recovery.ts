/**
 * Recovers a lost ring configuration at the risk of losing data.
 *
 * Normally, a lost ring configuration is recovered from the workers' copies. If too many disks are also
 * missing, the newest remaining copy may be outdated. An administrator can then confirm the data loss, and
 * that copy is used anyway. Partitions whose configuration is in doubt are reinitialized from the remaining
 * disks. All other partitions stay unchanged.
 */
import {
  dataLossConfirmationToken,
  selectResumingVoters,
  type UnconfirmedDataLoss,
  type LostPartition,
} from '../planning/unsafe-recovery.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';
import type { RingRecoveryPlan, RingRecoveryResponse } from './plan-ring-recovery.js';

export interface UnsafeRingRecoveryInput {
  workers: WorkerDirectory;
  now: number;
  /** Monotonic time at which the persisted ring was found to be missing. */
  since: number;
  replacementDelayMs: number;
}

/**
 * Describes the data that may be lost if the ring configuration is recovered without the missing disks. An
 * administrator must confirm this loss before recovery continues.
 *
 * Returns null if no disk is missing, if a missing disk may still return, or if no worker has a copy of the
 * ring configuration.
 */
export function findRingRecoveryDataLoss(
  plan: RingRecoveryPlan,
  input: UnsafeRingRecoveryInput,
): UnconfirmedDataLoss | null {
  const { ring, missing, uncertain, holders, others } = plan;
  if (ring === null || missing.length === 0) return null;
  const isAlive = (id: WorkerId) => input.workers.get(id)?.liveness === 'alive';
  const unreachable = missing.filter((id) => !isAlive(id));
  const replaced = missing.filter((id) => isAlive(id) && holders.some((holder) => holder.id === id));
  const foreign = missing.filter((id) => isAlive(id) && others.some((other) => other.id === id));
  // A worker that is up but has not responded yet will still do so.
  if (unreachable.length + replaced.length + foreign.length < missing.length) return null;
  if (!unreachable.every((id) => isGone(id, input))) return null;
  const partitions = uncertain.flatMap((partition) => planPartitionRecovery(ring, partition, holders) ?? []);
  const ringState = `${ring.version} ${[...missing].sort().join()}`;
  const stale = holders
    .filter((holder) => uncertain.some((partition) => !isIntact(holder, partition)))
    .map(({ id }) => id)
    .sort();
  const code = dataLossConfirmationToken(input.workers, ring, partitions, ringState, ...stale);
  // Any member may have been a learner, and a worker may have failed after it responded.
  const known = new Set([...missing, ...Object.keys(ring.members), ...holders.map(({ id }) => id)]);
  const down = [...known].filter((id) => !isAlive(id)).sort();
  return { code, partitions, unreachable: down, replaced, stale, foreign };
}

function isIntact({ isDistrusted, replicas }: RingRecoveryResponse, partition: number): boolean {
  return !isDistrusted && replicas.get(partition)?.corrupt !== true;
}

/**
 * Returns whether a worker has been down for at least `replacementDelayMs`, counted from no earlier than
 * `since`, the time at which the persisted ring was found to be missing.
 */
function isGone(id: WorkerId, { workers, now, since, replacementDelayMs }: UnsafeRingRecoveryInput): boolean {
  const deadAt = workers.get(id)?.deadAt ?? null;
  return now - Math.max(since, deadAt ?? since) >= replacementDelayMs;
}

/**
 * Selects the new voters of a partition during unsafe recovery: the surviving replicas with the most recent
 * logs, most recent first. There are none if no intact replica has any data. The partition is then handled like any
 * other lost partition once the ring has been recovered.
 */
function planPartitionRecovery(
  ring: RingRecord,
  partition: number,
  holders: readonly RingRecoveryResponse[],
): LostPartition | null {
  const record = ring.partitions[partition];
  if (record === undefined) return null;
  const copies = holders.flatMap((voter) => {
    const { syncedEpoch = 0, lastSeq = 0 } = voter.replicas.get(partition) ?? {};
    return syncedEpoch === 0 && lastSeq === 0 ? [] : [{ voter, syncedEpoch, lastSeq }];
  });
  const survivors = copies.filter(({ voter }) => isIntact(voter, partition));
  // Workers respond in any order, which must not affect the choice of voters.
  survivors.sort((a, b) => (a.voter.id < b.voter.id ? -1 : 1));
  return { partition, record, voters: selectResumingVoters(survivors, ring), isEmpty: copies.length === 0 };
}

/**
 * The first ring. It is made only when the ring store has none and no worker reports data. It names who shall
 * hold each partition under epoch 0, which is no configuration: nothing is ever served in it, and the first
 * real one comes about through the same procedure as every other.
 */
import type { Limits } from '../../limits.js';
import { planPlacement } from '../../ring/placement.js';
import { newestFormat, oldestFormat } from '../../ring/data-format.js';
import type { Member, PartitionRecord, RingRecord, WorkerId } from '../../ring/ring-record.js';
import { allReadNewestFormat } from './format-gate.js';
import { memberOf } from './membership.js';
import type { WorkerDirectory, WorkerFacts } from '../workers/worker-directory.js';

export interface ClusterShape {
  clusterId: string;
  partitionCount: number;
  replicationFactor: number;
}

/** At workers, of any ring and in any promise. */
export interface HighestSeen {
  version: number;
  epoch: number;
}

export type BootstrapStep =
  | { type: 'wait'; awaited: string }
  /** Its version and counter are the highest that were seen anywhere. */
  | { type: 'create'; record: RingRecord }
  /** Workers hold data: the ring was lost. */
  | { type: 'recover' };

/** How long a majority waits for the others, so that the first placement has them all. */
const lateWorkersMs = 3_000;

export class FirstRing {
  private majoritySince: number | null = null;

  constructor(
    private readonly shape: ClusterShape,
    private readonly limits: Limits,
  ) {}

  /** Called while the ring store says that there is no document. */
  step(workers: WorkerDirectory, seen: HighestSeen, now: number): BootstrapStep {
    const expected = workers.all().filter((facts) => facts.expected !== null);
    const known = expected.filter((facts) => facts.complete && facts.liveness === 'alive');
    if (workers.all().some(hasData)) return { type: 'recover' };
    // Promises without a ring and without data: an earlier beginning came to nothing, and everyone has to be
    // there to say so.
    const begunBefore = workers.all().some((facts) => facts.replicas.size > 0);
    const majority = Math.floor(expected.length / 2) + 1;
    const needed = Math.max(this.shape.replicationFactor, begunBefore ? expected.length : majority);
    if (known.length < needed) {
      this.majoritySince = null;
      const awaited = `${needed} of ${expected.length} workers to report; ${known.length} did so far`;
      return { type: 'wait', awaited };
    }
    this.majoritySince ??= now;
    const patient = Math.max(lateWorkersMs, this.limits.suspicionMs);
    if (known.length < expected.length && now - this.majoritySince < patient) {
      return {
        type: 'wait',
        awaited: `the last ${expected.length - known.length} of ${expected.length} workers, for a moment`,
      };
    }
    const record = firstRing(this.shape, seen, expected, known);
    const formatVersion = allReadNewestFormat(record, workers) ? newestFormat() : oldestFormat;
    return { type: 'create', record: { ...record, formatVersion } };
  }
}

/** Of a ring, or of a store. */
export function hasData(facts: WorkerFacts): boolean {
  return facts.ringVersion > 0 || [...facts.replicas.values()].some((replica) => replica.lastSeq > 0);
}

/** `known`: those of `expected` that get partitions. */
export function firstRing(
  shape: ClusterShape,
  seen: HighestSeen,
  expected: readonly WorkerFacts[],
  known: readonly WorkerFacts[],
): RingRecord {
  const { clusterId, partitionCount, replicationFactor } = shape;
  const members: Record<WorkerId, Member> = {};
  for (const { id, expected: expectation } of expected) {
    if (expectation !== null) members[id] = memberOf(expectation);
  }
  const stores = new Map(known.map((facts) => [facts.id, facts.storeId]));
  const placement = planPlacement({
    members: known.map((facts) => ({ id: facts.id, zone: facts.expected?.zone ?? '' })),
    partitionCount,
    replicationFactor,
  });
  const partitions = placement.map(({ voters, primary }): PartitionRecord => {
    const ordered = [primary, ...voters.filter((id) => id !== primary)];
    return {
      epoch: 0,
      attempt: 0,
      primary: { id: '', storeId: '', bootCount: 0 },
      voters: ordered.map((id) => ({ id, storeId: stores.get(id) ?? '' })),
      learners: [],
    };
  });
  return {
    formatVersion: oldestFormat,
    clusterId,
    version: seen.version,
    epochCounter: seen.epoch,
    partitionCount,
    replicationFactor,
    members,
    partitions,
  };
}

/**
 * What was synced in no later epoch is of an earlier cluster. In the ring of a new store no partition has
 * been served yet, whether it begins empty or from a backup; 0 for one that is rebuilt.
 */
export function epochsBefore({ epochCounter, partitions }: RingRecord): number {
  const isNew = partitions.every(({ attempt }) => attempt === 0);
  const isRestored = partitions.every(
    ({ epoch, primary }) => epoch === epochCounter && primary.bootCount === 0,
  );
  return isNew ? epochCounter : isRestored ? epochCounter - 1 : 0;
}

/**
 * Decides which workers host the replicas of each partition, using consistent hashing with bounded loads. It
 * spreads primaries evenly and moves as few replicas as possible. The result is deterministic, and does not
 * depend on the order of the members.
 *
 * - A worker never hosts two replicas of the same partition.
 * - A worker never hosts more replicas than the load limit.
 * - The numbers of primaries per worker differ by at most one, unless uneven zones leave too little choice.
 * - Every partition tolerates the loss of a zone, and of a node, whenever any placement could.
 *
 * Fault tolerance takes priority over an even load: the load limit is raised as far as the workers in small
 * zones or on small nodes require (see `placement-limits.ts`).
 *
 * See "Consistent Hashing with Bounded Loads" (Mirrokni, Thorup, Zadimoghaddam 2016).
 */
import { assert } from '../assert.js';
import { isPartitionCount } from './hash.js';
import { HashRing } from './hash-ring.js';
import { placementLimits } from './placement-limits.js';
import { PrimaryAssignment } from './primary-assignment.js';
import { noWorkerIndex, ReplicaAssignment } from './replica-assignment.js';
import type { WorkerId, WorkerLocation } from './ring-record.js';

/** The member fields that placement uses. Omit any worker that must not host replicas. */
export interface PlacementMember extends WorkerLocation {
  readonly id: WorkerId;
}

export interface PartitionPlacement {
  /**
   * The workers that host the partition. A new voter takes the list position of the one that it replaces; the
   * order has no other meaning.
   */
  readonly voters: readonly WorkerId[];
  /** The worker that should be the partition's primary. It is one of the voters. */
  readonly primary: WorkerId;
}

export interface PlacementRequest {
  /** The workers that may host replicas. There must be at least one, and their IDs must be distinct. */
  readonly members: readonly PlacementMember[];
  readonly partitionCount: number;
  readonly replicationFactor: number;
  /** The current voters of each partition, primary first. They may include former members. */
  readonly current?: readonly (readonly WorkerId[])[];
}

/**
 * Rebalancing threshold, in tenths of the average number of replicas per worker: 7 means 70%. A worker with
 * fewer replicas takes some over from other workers. Smaller imbalances are tolerated to avoid copying data.
 */
const loadFloorTenths = 7;
const roundsMax = 5;

/**
 * Computes the placement. With fewer members than the replication factor, each member hosts every partition.
 */
export function planPlacement(request: PlacementRequest): PartitionPlacement[] {
  assert(request.members.length > 0, 'a placement requires at least one worker');
  assert(request.replicationFactor >= 1, 'the replication factor must be at least 1');
  assert(isPartitionCount(request.partitionCount), 'the partition count must be valid');
  const plan = new PlacementPlan(request);
  plan.fillSlots();
  // A move in one step can enable a move in another. In practice this converges after two rounds.
  for (let round = 0; round < roundsMax && plan.improve(); round += 1);
  return plan.withPrimaries();
}

function loadFloor(total: number, workers: number): number {
  return Math.max(1, Math.floor((loadFloorTenths * total) / (10 * workers)));
}

class PlacementPlan {
  readonly #isFresh: boolean;
  readonly #ids: readonly WorkerId[];
  readonly #replicaCount: number;
  readonly #currentVoters: readonly (readonly number[])[];
  /** The current primary of each partition, or `noWorkerIndex` if it is no longer a member. */
  readonly #currentPrimaries: readonly number[];
  readonly #loadMax: number;
  readonly #assignment: ReplicaAssignment;

  constructor(request: PlacementRequest) {
    this.#isFresh = request.current === undefined;
    const members = [...request.members].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.#ids = members.map((member) => member.id);
    const voterCount = Math.min(request.replicationFactor, members.length);
    this.#replicaCount = voterCount * request.partitionCount;
    const limits = placementLimits(members, request.partitionCount, voterCount);
    this.#loadMax = limits.loadMax;

    const indexes = new Map(this.#ids.map((id, index) => [id, index]));
    assert(indexes.size === members.length, 'member IDs must be distinct');
    const partitions = [...Array(request.partitionCount).keys()];
    this.#currentVoters = partitions.map((partition) =>
      [...new Set(request.current?.[partition])].map((id) => indexes.get(id) ?? noWorkerIndex),
    );
    this.#currentPrimaries = this.#currentVoters.map((voters) => voters[0] ?? noWorkerIndex);

    const ring = new HashRing(this.#ids);
    this.#assignment = new ReplicaAssignment(
      partitions.map(() => Array<number>(voterCount).fill(noWorkerIndex)),
      members,
      partitions.map((partition) => ring.preference(partition, request.partitionCount)),
      { ...limits, loadTarget: Math.ceil(this.#replicaCount / members.length) },
    );
  }

  /** Keeps the current replicas that are within the zone and node limits, and places the missing ones. */
  fillSlots(): void {
    const assignment = this.#assignment;
    this.#currentVoters.forEach((voters, partition) => assignment.keep(partition, voters));
    assignment.slots.forEach((slots, partition) => {
      // Each iteration fills one slot.
      while (slots.includes(noWorkerIndex)) {
        const isPlaced = assignment.place(partition, noWorkerIndex);
        assert(isPlaced, 'the limits must allow placing every replica', { partition });
      }
    });
  }

  /** Runs one pass that evens out the number of replicas per worker. Returns whether any replica was moved. */
  improve(): boolean {
    const before = this.#assignment.changeCount;
    this.#fillWorkers();
    this.#shedExcess();
    return this.#assignment.changeCount > before;
  }

  /** Moves replicas from the most loaded workers to those far below the mean. */
  #fillWorkers(): void {
    const target = Math.floor(this.#replicaCount / this.#ids.length);
    const floor = this.#isFresh ? target : loadFloor(this.#replicaCount, this.#ids.length);
    for (const worker of this.#byLoad()) {
      if (this.#assignment.load(worker) >= floor) continue;
      while (this.#assignment.load(worker) < target && this.#takeOver(worker));
    }
  }

  /**
   * Moves one replica to the worker `taker`. The replica comes from the most loaded worker that has a replica
   * which `taker` may host. Returns false if no such move would improve the balance.
   */
  #takeOver(taker: number): boolean {
    for (const giver of this.#byLoad().reverse()) {
      if (this.#assignment.load(giver) <= this.#assignment.load(taker) + 1) return false;
      const fitting = (partition: number) => this.#assignment.mayHold(taker, partition, giver);
      const partition = this.#movablePartitions(giver).find(fitting);
      if (partition === undefined) continue;
      this.#assignment.replace(partition, giver, taker);
      return true;
    }
    return false;
  }

  /** Gives each worker one more replica if that improves the balance. Returns whether any replica was moved. */
  #evenOut(): boolean {
    const before = this.#assignment.changeCount;
    for (const worker of this.#byLoad()) this.#takeOver(worker);
    return this.#assignment.changeCount > before;
  }

  /** Moves replicas away from workers that exceed the load bound. */
  #shedExcess(): void {
    const assignment = this.#assignment;
    for (const worker of this.#byLoad().reverse()) {
      assignment.forgetExhausted();
      while (assignment.load(worker) > this.#loadMax) {
        const isMoved = this.#movablePartitions(worker).some((partition) =>
          assignment.place(partition, worker),
        );
        assert(isMoved, 'the limits must allow relieving every worker', { worker });
      }
    }
  }

  /**
   * Returns the partitions that have a replica on the worker `giver`, in the order in which to move them
   * away. Partitions for which it is the primary come last, because moving them also requires a change of
   * primary.
   */
  #movablePartitions(giver: number): number[] {
    const held = this.#assignment.held(giver).sort((a, b) => a - b);
    const leads = (partition: number) => this.#currentPrimaries[partition] === giver;
    return [...held.filter((partition) => !leads(partition)), ...held.filter(leads)];
  }

  #byLoad(): number[] {
    const load = (worker: number) => this.#assignment.load(worker);
    return this.#ids.map((_, worker) => worker).sort((a, b) => load(a) - load(b) || a - b);
  }

  withPrimaries(): PartitionPlacement[] {
    const voters = this.#assignment.slots;
    const assign = () => new PrimaryAssignment(voters, this.#currentVoters, this.#ids.length);
    let primaries = assign();
    // With few replicas per partition or per worker, balancing the primaries can require moving replicas.
    while (!primaries.isBalanced && this.#evenOut()) primaries = assign();
    return voters.map((workers, partition) => ({
      voters: workers.map((worker) => this.#idOf(worker)),
      primary: this.#idOf(primaries.primaries[partition] ?? noWorkerIndex),
    }));
  }

  #idOf(worker: number): WorkerId {
    const id = this.#ids[worker];
    assert(id !== undefined, 'every slot must have a worker');
    return id;
  }
}

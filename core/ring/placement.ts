/**
 * Decides which workers host the replicas of each partition, using consistent hashing with bounded loads. It
 * spreads primaries evenly and moves as few replicas as possible. The result is deterministic, and does not
 * depend on the order of the members.
 *
 * - A worker never hosts two replicas of the same partition.
 * - A worker never hosts more replicas than the load limit.
 * - The replicas of a partition are in different zones where possible.
 *
 * If zones differ in size, the load limit is raised so that the workers in small zones can host more
 * replicas. Replicas share a zone only if even the raised limit is not enough.
 *
 * See "Consistent Hashing with Bounded Loads" (Mirrokni, Thorup, Zadimoghaddam 2016).
 */
import { assert } from '../assert.js';
import { isPartitionCount } from './hash.js';
import { HashRing } from './hash-ring.js';
import { PrimaryAssignment } from './primary-assignment.js';
import { noWorkerIndex, ReplicaAssignment } from './replica-assignment.js';
import type { WorkerId } from './ring-record.js';

/** The member fields that placement uses. Omit any worker that must not host replicas. */
export interface PlacementMember {
  readonly id: WorkerId;
  readonly zone: string;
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
 * Maximum number of replicas (or primaries) per worker, in tenths of the average: 11 means 110%. The
 * resulting limit is rounded up.
 */
const loadBoundTenths = 11;
/**
 * Higher limit on a worker's replica count, in tenths of the mean (20 is twice the mean). It applies only if
 * the normal limit, `loadBoundTenths`, is too low to keep replicas in different zones.
 */
const zonesBoundTenths = 20;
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

/**
 * Returns the maximum number of replicas (or primaries) per worker, when `total` of them are spread over
 * `workers` workers.
 */
export function maxLoadPerWorker(total: number, workers: number): number {
  return Math.ceil((loadBoundTenths * total) / (10 * workers));
}

/**
 * Returns the maximum number of replicas per worker: the load bound, raised as far as needed to keep each
 * partition's replicas in different zones, but not beyond `zonesBoundTenths`.
 *
 * @param zoneSizes - The number of workers in each zone.
 */
export function maxReplicasPerWorker(
  partitionCount: number,
  voterCount: number,
  zoneSizes: readonly number[],
): number {
  const total = partitionCount * voterCount;
  const workers = zoneSizes.reduce((sum, size) => sum + size, 0);
  const baseBound = maxLoadPerWorker(total, workers);
  if (zoneSizes.length < voterCount) return baseBound;
  const capacityAt = (load: number) =>
    zoneSizes.reduce((sum, size) => sum + Math.min(size * load, partitionCount), 0);
  const most = Math.min(partitionCount, Math.ceil((zonesBoundTenths * total) / (10 * workers)));
  let bound = baseBound;
  while (bound < most && capacityAt(bound) < total) bound += 1;
  return bound;
}

function loadFloor(total: number, workers: number): number {
  return Math.max(1, Math.floor((loadFloorTenths * total) / (10 * workers)));
}

class PlacementPlan {
  readonly #isFresh: boolean;
  readonly #ids: readonly WorkerId[];
  readonly #zones: readonly number[];
  readonly #partitionCount: number;
  readonly #replicaCount: number;
  readonly #replicasPerZone: number;
  readonly #currentVoters: readonly (readonly number[])[];
  /** The current primary of each partition, or `noWorkerIndex` if it is no longer a member. */
  readonly #currentPrimaries: readonly number[];
  readonly #loadMax: number;
  readonly #assignment: ReplicaAssignment;

  constructor(request: PlacementRequest) {
    this.#isFresh = request.current === undefined;
    const members = [...request.members].sort((a, b) => (a.id < b.id ? -1 : 1));
    const zoneNames = [...new Set(members.map((member) => member.zone))];
    this.#ids = members.map((member) => member.id);
    this.#zones = members.map((member) => zoneNames.indexOf(member.zone));
    this.#partitionCount = request.partitionCount;
    const voterCount = Math.min(request.replicationFactor, members.length);
    this.#replicaCount = voterCount * request.partitionCount;
    this.#replicasPerZone = Math.ceil(voterCount / zoneNames.length);
    const zoneSizes = zoneNames.map((_, zone) => this.#zones.filter((other) => other === zone).length);
    this.#loadMax = maxReplicasPerWorker(request.partitionCount, voterCount, zoneSizes);

    const indexes = new Map(this.#ids.map((id, index) => [id, index]));
    assert(indexes.size === members.length, 'member IDs must be distinct');
    const partitions = [...Array(request.partitionCount).keys()];
    this.#currentVoters = partitions.map((partition) =>
      [...new Set(request.current?.[partition])].map((id) => indexes.get(id) ?? noWorkerIndex),
    );
    this.#currentPrimaries = this.#currentVoters.map((voters) => voters[0] ?? noWorkerIndex);

    const ring = new HashRing(this.#ids);
    this.#assignment = new ReplicaAssignment(
      this.#currentVoters.map((voters) => this.#slotsFor(voters, voterCount)),
      this.#zones,
      partitions.map((partition) => ring.preference(partition, request.partitionCount)),
      {
        loadTarget: Math.ceil(this.#replicaCount / members.length),
        loadMax: this.#loadMax,
        replicasPerZone: this.#replicasPerZone,
      },
    );
  }

  /**
   * Adjusts a partition's list of workers to the length `voterCount`. A short list is padded with `noWorkerIndex`.
   * A long list first loses its `noWorkerIndex` entries, then workers that share a zone, then its last entries.
   */
  #slotsFor(current: readonly number[], voterCount: number): number[] {
    const slots = [...current];
    while (slots.length < voterCount) slots.push(noWorkerIndex);
    while (slots.length > voterCount) slots.splice(this.#leastWorthKeeping(slots), 1);
    return slots;
  }

  #leastWorthKeeping(slots: readonly number[]): number {
    const vacant = slots.indexOf(noWorkerIndex);
    if (vacant !== -1) return vacant;
    const sharesZone = (worker: number) =>
      slots.filter((other) => this.#zones[other] === this.#zones[worker]).length > 1;
    // The first slot is the primary, which is kept as long as another slot can be removed.
    const candidates = slots.slice(1).filter(sharesZone);
    return slots.lastIndexOf(candidates.at(-1) ?? slots.at(-1) ?? noWorkerIndex);
  }

  /**
   * Assigns a worker to every replica that has none. Replicas that can be placed within the limit of replicas
   * per zone are placed first.
   */
  fillSlots(): void {
    const assignment = this.#assignment;
    assignment.slots.forEach((slots, partition) => {
      // Each iteration fills one slot.
      while (slots.includes(noWorkerIndex) && assignment.placeStrictly(partition, noWorkerIndex));
    });
    assignment.slots.forEach((slots, partition) => {
      while (slots.includes(noWorkerIndex)) assignment.place(partition, noWorkerIndex);
    });
  }

  /**
   * Runs one rebalancing pass after all replicas have been placed. It separates replicas that share a zone,
   * and evens out the number of replicas per worker. Returns whether any replica was moved.
   */
  improve(): boolean {
    const before = this.#assignment.changeCount;
    this.#repairZones();
    this.#fillWorkers();
    this.#shedExcess();
    return this.#assignment.changeCount > before;
  }

  /**
   * Moves replicas that share a zone with another replica of their partition to a zone that has capacity. It
   * never displaces other replicas to make room, because that would transfer too much data.
   */
  #repairZones(): void {
    const assignment = this.#assignment;
    assignment.slots.forEach((slots, partition) => {
      const primary = this.#currentPrimaries[partition];
      for (const worker of [...slots].sort((a, b) => Number(a === primary) - Number(b === primary))) {
        if (assignment.inZoneOf(worker, partition, worker) < this.#replicasPerZone) continue;
        assignment.placeDirectly(partition, worker);
      }
    });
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

  /** Moves replicas away from workers that exceed the load bound. */
  #shedExcess(): void {
    const assignment = this.#assignment;
    const loadMax = this.#loadMax;
    assignment.forgetExhausted();
    for (const worker of this.#byLoad().reverse()) {
      let zonesHaveCapacity = true;
      while (assignment.load(worker) > loadMax) {
        const givable = this.#movablePartitions(worker);
        zonesHaveCapacity &&= givable.some((partition) => assignment.placeStrictly(partition, worker));
        if (!zonesHaveCapacity) assignment.place(givable[0] ?? 0, worker);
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
    const kept = voters.map((workers, partition) => {
      const primary = this.#currentPrimaries[partition] ?? noWorkerIndex;
      return workers.includes(primary) ? primary : noWorkerIndex;
    });
    const primaries = new PrimaryAssignment(voters, kept, this.#ids.length, {
      loadMax: maxLoadPerWorker(this.#partitionCount, this.#ids.length),
      loadMin: loadFloor(this.#partitionCount, this.#ids.length),
      loadTarget: Math.floor(this.#partitionCount / this.#ids.length),
    });
    voters.forEach((_, partition) => {
      if (primaries.primaries[partition] !== noWorkerIndex) return;
      primaries.choose(partition, this.#currentVoters[partition] ?? []);
    });
    primaries.even();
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

/**
 * Tracks which worker hosts each replica while a placement is being computed, and finds workers for replicas
 * that need one.
 *
 * The search tries three strategies in order:
 *
 * - Use a worker that has spare capacity.
 * - Make room on a full worker by moving one of its other replicas elsewhere, which may displace further
 *   replicas. This augmenting path search finds a solution whenever one exists.
 * - Repeat both strategies, ignoring the limit on a partition's replicas per zone.
 */
import { assert } from '../assert.js';
import type { WorkerPreferenceOrder } from './hash-ring.js';

/**
 * Worker index that means "no worker": for a replica that is not placed yet, or a move in which no worker
 * leaves.
 */
export const noWorkerIndex = -1;

export interface ReplicasPerWorkerLimits {
  /**
   * Preferred maximum number of replicas per worker. A replica goes to a worker that has reached this number
   * only if no eligible worker has fewer.
   */
  readonly loadTarget: number;
  /** Maximum number of replicas per worker. */
  readonly loadMax: number;
  /** Maximum number of replicas of one partition per zone, as long as the zones have capacity. */
  readonly replicasPerZone: number;
}

/**
 * Placing a replica on a full worker displaces other replicas in a chain of moves. This type specifies which
 * of those moves must respect the limit of replicas per zone:
 * - `strict`: all moves.
 * - `first-free`: all moves but the first.
 * - `free`: no move.
 */
type ZoneRule = 'strict' | 'first-free' | 'free';

interface Search {
  /**
   * Parent pointers of the breadth-first search for a chain of replica moves. `from[w]` is the worker that
   * would give a replica to worker `w`, or `notReached` if the search has not visited `w`.
   */
  readonly from: Int32Array;
  readonly partition: Int32Array;
}

const notReached = -2;

export class ReplicaAssignment {
  readonly #held: Set<number>[];
  /**
   * Marks the full workers on which an earlier search failed to make room, so that later searches skip them.
   * Indexed by worker; 1 means marked. The marks must be cleared when any worker's replica count decreases.
   */
  readonly #exhausted: Uint8Array;
  /** Number of replica moves so far, counting every move of a chain. */
  changeCount = 0;

  constructor(
    /** The replica slots of each partition: one entry per replica, holding a worker or {@link noWorkerIndex}. */
    readonly slots: number[][],
    private readonly zones: readonly number[],
    /** The hash ring's preference order of workers for each partition. */
    private readonly preferences: readonly WorkerPreferenceOrder[],
    private readonly limits: ReplicasPerWorkerLimits,
  ) {
    this.#held = zones.map(() => new Set<number>());
    this.#exhausted = new Uint8Array(zones.length);
    slots.forEach((workers, partition) => {
      for (const worker of workers) if (worker !== noWorkerIndex) this.#heldBy(worker).add(partition);
    });
  }

  load(worker: number): number {
    return this.#heldBy(worker).size;
  }

  /** Returns the partitions that have a replica on the worker, in a deterministic order. */
  held(worker: number): number[] {
    return [...this.#heldBy(worker)];
  }

  /**
   * Counts the partition's replicas that are in the same zone as `worker`, except the one on worker
   * `leaving`.
   */
  inZoneOf(worker: number, partition: number, leaving: number): number {
    const zone = this.zones[worker];
    let count = 0;
    for (const other of this.#slotsOf(partition)) {
      if (other !== noWorkerIndex && other !== leaving && this.zones[other] === zone) count += 1;
    }
    return count;
  }

  /**
   * Returns whether `worker` may take over the partition's replica from worker `leaving`. It must not have a
   * replica already, and its zone must stay within the limit of replicas per zone. Its load is ignored.
   */
  mayHold(worker: number, partition: number, leaving: number): boolean {
    if (this.#slotsOf(partition).includes(worker)) return false;
    return this.inZoneOf(worker, partition, leaving) < this.limits.replicasPerZone;
  }

  /**
   * Moves the partition's replica from worker `from` to worker `to`. If `from` is {@link noWorkerIndex}, a replica
   * that had no worker is placed.
   */
  replace(partition: number, from: number, to: number): void {
    const workers = this.#slotsOf(partition);
    const slot = workers.indexOf(from);
    assert(slot !== -1 && !workers.includes(to), 'a replica must move to a worker that does not have one');
    workers[slot] = to;
    if (from !== noWorkerIndex) this.#heldBy(from).delete(partition);
    this.#heldBy(to).add(partition);
    this.changeCount += 1;
  }

  /**
   * Clears the record of failed searches for a worker with capacity. Call it after a worker's load has
   * decreased.
   */
  forgetExhausted(): void {
    this.#exhausted.fill(0);
  }

  /**
   * Moves the partition's replica from worker `leaving` to a worker that has capacity, within the limit of
   * replicas per zone. Returns false if there is no such worker.
   */
  placeDirectly(partition: number, leaving: number): boolean {
    const direct = this.#findWorker(partition, leaving);
    if (direct === undefined) return false;
    this.replace(partition, leaving, direct);
    return true;
  }

  /** Like {@link placeDirectly}, but may make room on a full worker by moving other replicas. */
  placeStrictly(partition: number, leaving: number): boolean {
    if (this.placeDirectly(partition, leaving)) return true;
    return this.#placeByChain(partition, leaving, 'strict');
  }

  /**
   * Assigns a replica of `partition` to a worker, moving it away from the worker `leaving` if it has one. If
   * necessary, the limit on a partition's replicas per zone is exceeded. The limit on replicas per worker is
   * never exceeded.
   */
  place(partition: number, leaving: number): void {
    if (this.placeStrictly(partition, leaving)) return;
    const direct = this.#findWorkerIgnoringZones(partition, leaving);
    if (direct !== undefined) return this.replace(partition, leaving, direct);
    const placed =
      this.#placeByChain(partition, leaving, 'first-free') || this.#placeByChain(partition, leaving, 'free');
    assert(placed, 'the load limit must allow placing every replica', { partition });
  }

  /**
   * Selects a worker to host a replica of `partition`, in hash ring order. Returns the first eligible worker
   * with fewer than `loadTarget` replicas. If there is none, returns the first with fewer than `loadMax`, or
   * undefined.
   */
  #findWorker(partition: number, leaving: number): number | undefined {
    let fallback: number | undefined;
    const order = this.#preferenceOf(partition);
    for (let place = 0, worker = order.at(0); worker !== undefined; worker = order.at((place += 1))) {
      const load = this.load(worker);
      if (load >= this.limits.loadMax || !this.mayHold(worker, partition, leaving)) continue;
      if (load < this.limits.loadTarget) return worker;
      fallback ??= worker;
    }
    return fallback;
  }

  /**
   * Selects a worker regardless of the zone limit. It prefers the zone with the fewest replicas of the
   * partition, then workers below `loadTarget`, then the ring's order.
   */
  #findWorkerIgnoringZones(partition: number, leaving: number): number | undefined {
    let best: number | undefined;
    let bestRank = Infinity;
    const order = this.#preferenceOf(partition);
    for (let place = 0, worker = order.at(0); worker !== undefined; worker = order.at((place += 1))) {
      if (this.load(worker) >= this.limits.loadMax || this.#slotsOf(partition).includes(worker)) continue;
      const aboveTarget = this.load(worker) >= this.limits.loadTarget ? 0.5 : 0;
      const rank = this.inZoneOf(worker, partition, leaving) + aboveTarget;
      if (rank < bestRank) [best, bestRank] = [worker, rank];
    }
    return best;
  }

  #placeByChain(partition: number, leaving: number, rule: ZoneRule): boolean {
    const search: Search = {
      from: new Int32Array(this.zones.length).fill(notReached),
      partition: new Int32Array(this.zones.length),
    };
    const queue: number[] = [];
    const order = this.#preferenceOf(partition);
    for (let place = 0, worker = order.at(0); worker !== undefined; worker = order.at((place += 1))) {
      if (!this.#mayEnter(worker, partition, leaving, rule === 'strict')) continue;
      if (worker === leaving || (rule === 'strict' && this.#exhausted[worker] === 1)) continue;
      search.from[worker] = noWorkerIndex;
      search.partition[worker] = partition;
      queue.push(worker);
    }
    // Each worker is enqueued at most once.
    for (const worker of queue) {
      const end = this.#spread(worker, leaving, search, queue, rule !== 'free');
      if (end === undefined) continue;
      this.#applyChain(end, leaving, search);
      return true;
    }
    if (rule === 'strict') for (const worker of queue) this.#exhausted[worker] = 1;
    return false;
  }

  /**
   * Performs one step of the search for a chain of moves. Enqueues the workers that could take over a replica
   * from `worker`, and returns the first one that has capacity.
   */
  #spread(
    worker: number,
    leaving: number,
    search: Search,
    queue: number[],
    strict: boolean,
  ): number | undefined {
    for (const partition of this.#heldBy(worker)) {
      if (strict && this.#isOnPath(worker, partition, search)) continue;
      const order = this.#preferenceOf(partition);
      for (let place = 0, next = order.at(0); next !== undefined; next = order.at((place += 1))) {
        if (next === leaving || search.from[next] !== notReached) continue;
        if (!this.#mayEnter(next, partition, worker, strict)) continue;
        if (strict && this.#exhausted[next] === 1) continue;
        search.from[next] = worker;
        search.partition[next] = partition;
        if (this.load(next) < this.limits.loadMax) return next;
        queue.push(next);
      }
    }
    return undefined;
  }

  #mayEnter(worker: number, partition: number, leaving: number, strict: boolean): boolean {
    return strict ? this.mayHold(worker, partition, leaving) : !this.#slotsOf(partition).includes(worker);
  }

  /**
   * Returns whether the chain of moves that leads to `worker` already moves a replica of this partition. Two
   * such moves would be checked independently, and together could exceed the limit of replicas per zone.
   */
  #isOnPath(worker: number, partition: number, search: Search): boolean {
    let at = worker;
    while (at !== noWorkerIndex) {
      if (search.partition[at] === partition) return true;
      at = search.from[at] ?? noWorkerIndex;
    }
    return false;
  }

  /**
   * Performs the chain of moves that a search has found. It starts with the last move, so that no worker ever
   * exceeds its load limit.
   */
  #applyChain(end: number, leaving: number, search: Search): void {
    let to = end;
    for (;;) {
      const from = search.from[to] ?? noWorkerIndex;
      const partition = search.partition[to] ?? 0;
      this.replace(partition, from === noWorkerIndex ? leaving : from, to);
      if (from === noWorkerIndex) return;
      to = from;
    }
  }

  #slotsOf(partition: number): number[] {
    const workers = this.slots[partition];
    assert(workers !== undefined, 'unknown partition');
    return workers;
  }

  #heldBy(worker: number): Set<number> {
    const partitions = this.#held[worker];
    assert(partitions !== undefined, 'unknown worker');
    return partitions;
  }

  #preferenceOf(partition: number): WorkerPreferenceOrder {
    const order = this.preferences[partition];
    assert(order !== undefined, 'unknown partition');
    return order;
  }
}

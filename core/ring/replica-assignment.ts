/**
 * Tracks which worker hosts each replica while a placement is being computed, and finds workers for replicas
 * that need one.
 *
 * The search tries two strategies in order:
 *
 * - Use a worker that has spare capacity.
 * - Make room on a full worker by moving one of its other replicas elsewhere, which may displace further
 *   replicas. This augmenting path search finds a solution whenever one exists.
 */
import { assert } from '../assert.js';
import type { WorkerPreferenceOrder } from './hash-ring.js';
import type { PlacementLimits } from './placement-limits.js';
import type { WorkerLocation } from './ring-record.js';

/**
 * Worker index that means "no worker": for a replica that is not placed yet, or a move in which no worker
 * leaves.
 */
export const noWorkerIndex = -1;

export interface ReplicasPerWorkerLimits extends PlacementLimits {
  /**
   * Preferred maximum number of replicas per worker. A replica goes to a worker that has reached this number
   * only if no eligible worker has fewer.
   */
  readonly loadTarget: number;
}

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
    /** The replica slots of each partition: one entry per replica, each initially {@link noWorkerIndex}. */
    readonly slots: number[][],
    private readonly locations: readonly WorkerLocation[],
    /** The hash ring's preference order of workers for each partition. */
    private readonly preferences: readonly WorkerPreferenceOrder[],
    private readonly limits: ReplicasPerWorkerLimits,
  ) {
    this.#held = locations.map(() => new Set<number>());
    this.#exhausted = new Uint8Array(locations.length);
  }

  /**
   * Fills the empty slots of a partition with its current voters, in order, skipping those that would exceed
   * the zone or node limit. Voters keep their positions unless the replication factor has decreased.
   */
  keep(partition: number, voters: readonly number[]): void {
    const slots = this.#slotsOf(partition);
    voters.forEach((worker, position) => {
      const slot = position < slots.length ? position : slots.indexOf(noWorkerIndex);
      if (slot === -1 || worker === noWorkerIndex || !this.mayHold(worker, partition, noWorkerIndex)) return;
      slots[slot] = worker;
      this.#heldBy(worker).add(partition);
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
   * Returns whether `worker` may take over the partition's replica from worker `leaving`. It must not have a
   * replica already, and its zone and node must stay within their limits. Its load is ignored.
   */
  mayHold(worker: number, partition: number, leaving: number): boolean {
    const location = this.locations[worker];
    let [inZone, onNode] = [0, 0];
    for (const other of this.#slotsOf(partition)) {
      if (other === worker) return false;
      if (other === noWorkerIndex || other === leaving) continue;
      if (this.locations[other]?.zone !== location?.zone) continue;
      inZone += 1;
      if (this.locations[other]?.node === location?.node) onNode += 1;
    }
    return inZone < this.limits.perZone && onNode < this.limits.perNode;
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
   * Assigns a replica of `partition` to a worker, moving it away from the worker `leaving` if it has one. Other
   * replicas may move to make room. Returns false if the limits do not allow it.
   */
  place(partition: number, leaving: number): boolean {
    const direct = this.#findWorker(partition, leaving);
    if (direct === undefined) return this.#placeByChain(partition, leaving);
    this.replace(partition, leaving, direct);
    return true;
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
   * Makes room with the shortest chain of moves. Each move is checked on its own, even if two belong to the same
   * partition: if they exceeded a limit together, a shorter chain would exist.
   */
  #placeByChain(partition: number, leaving: number): boolean {
    const search: Search = {
      from: new Int32Array(this.locations.length).fill(notReached),
      partition: new Int32Array(this.locations.length),
    };
    const queue: number[] = [];
    const order = this.#preferenceOf(partition);
    for (let place = 0, worker = order.at(0); worker !== undefined; worker = order.at((place += 1))) {
      if (!this.mayHold(worker, partition, leaving)) continue;
      if (worker === leaving || this.#exhausted[worker] === 1) continue;
      search.from[worker] = noWorkerIndex;
      search.partition[worker] = partition;
      queue.push(worker);
    }
    // Each worker is enqueued at most once.
    for (const worker of queue) {
      const end = this.#spread(worker, leaving, search, queue);
      if (end === undefined) continue;
      this.#applyChain(end, leaving, search);
      return true;
    }
    for (const worker of queue) this.#exhausted[worker] = 1;
    return false;
  }

  /**
   * Performs one step of the search for a chain of moves. Enqueues the workers that could take over a replica
   * from `worker`, and returns the first one that has capacity.
   */
  #spread(worker: number, leaving: number, search: Search, queue: number[]): number | undefined {
    for (const partition of this.#heldBy(worker)) {
      const order = this.#preferenceOf(partition);
      for (let place = 0, next = order.at(0); next !== undefined; next = order.at((place += 1))) {
        if (next === leaving || search.from[next] !== notReached) continue;
        if (!this.mayHold(next, partition, worker)) continue;
        if (this.#exhausted[next] === 1) continue;
        search.from[next] = worker;
        search.partition[next] = partition;
        if (this.load(next) < this.limits.loadMax) return next;
        queue.push(next);
      }
    }
    return undefined;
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

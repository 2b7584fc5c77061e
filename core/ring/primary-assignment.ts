/**
 * Selects which replica of each partition is its primary, so that the numbers of primaries per worker differ by
 * at most one. Changing a primary copies no data but briefly pauses writes, so current primaries are preferred.
 *
 * Balancing may take a chain of changes (an augmenting path): worker A hands a primary role to worker B, and
 * B hands a different one to C. This finds a balanced assignment whenever the replica placement permits one.
 */
import { noWorkerIndex } from './replica-assignment.js';

export class PrimaryAssignment {
  /** The primary of each partition. */
  readonly primaries: number[];
  /** The partitions of which each worker is the primary. */
  readonly #led: Set<number>[];

  /**
   * @param voters - The planned voters of each partition.
   * @param current - The current voters of each partition, primary first.
   */
  constructor(
    private readonly voters: readonly (readonly number[])[],
    current: readonly (readonly number[])[],
    workerCount: number,
  ) {
    this.primaries = voters.map(() => noWorkerIndex);
    this.#led = Array.from({ length: workerCount }, () => new Set());
    const mean = voters.length / workerCount;
    const [min, max] = [Math.floor(mean), Math.ceil(mean)];
    current.forEach(([primary = noWorkerIndex], partition) => {
      if (voters[partition]?.includes(primary)) this.#assign(partition, primary);
    });
    voters.forEach((workers, partition) => {
      if (this.primaries[partition] !== noWorkerIndex) return;
      // Prefer voters that already have the data.
      const settled = workers.filter((worker) => current[partition]?.includes(worker));
      const candidates = settled.length > 0 ? settled : workers;
      this.#assign(
        partition,
        candidates.reduce((best, worker) => (this.#load(worker) < this.#load(best) ? worker : best)),
      );
    });
    // Moves that correct two workers at once come first.
    while (this.#moveOne(max, min));
    while (this.#moveOne(max, max));
    while (this.#moveOne(min, min));
  }

  /** Whether the numbers of primaries per worker differ by at most one. */
  get isBalanced(): boolean {
    const loads = this.#led.map(({ size }) => size);
    return Math.max(...loads) - Math.min(...loads) <= 1;
  }

  /**
   * Shifts one primary from a worker with more than `above` to a worker with fewer than `below`, along the
   * shortest chain of changes. Returns false if there is no such chain.
   */
  #moveOne(above: number, below: number): boolean {
    // For each worker that the breadth-first search has reached, the partition that it would take over.
    const reached = new Map<number, number | undefined>();
    for (const worker of this.#led.keys()) if (this.#load(worker) > above) reached.set(worker, undefined);
    for (const giver of reached.keys()) {
      for (const partition of this.#led[giver] ?? []) {
        const takers = this.voters[partition]?.filter((worker) => !reached.has(worker)) ?? [];
        for (const taker of takers) reached.set(taker, partition);
        let taker = takers.find((worker) => this.#load(worker) < below);
        if (taker === undefined) continue;
        for (let moved = reached.get(taker); moved !== undefined; moved = reached.get(taker))
          taker = this.#assign(moved, taker);
        return true;
      }
    }
    return false;
  }

  /** Makes `worker` the primary of a partition, and returns the previous primary. */
  #assign(partition: number, worker: number): number {
    const previous = this.primaries[partition] ?? noWorkerIndex;
    this.#led[previous]?.delete(partition);
    this.#led[worker]?.add(partition);
    this.primaries[partition] = worker;
    return previous;
  }

  #load(worker: number): number {
    return this.#led[worker]?.size ?? 0;
  }
}

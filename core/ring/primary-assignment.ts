/**
 * Selects which replica of each partition is its primary, so that primaries are spread evenly over the
 * workers. Changing a primary copies no data but briefly pauses writes. It is therefore done only if a worker
 * has too many primaries or far too few.
 *
 * Balancing may take a chain of changes (an augmenting path): worker A hands a primary role to worker B, and
 * B hands a different one to C. By Hall's theorem, the limit on primaries per worker can always be met,
 * because the number of replicas per worker is limited too.
 */
import { assert } from '../assert.js';
import { noWorkerIndex } from './replica-assignment.js';

export interface PrimariesPerWorkerLimits {
  readonly loadMax: number;
  /**
   * Minimum number of primaries per worker. A worker below it takes over primaries until it has `loadTarget`.
   */
  readonly loadMin: number;
  readonly loadTarget: number;
}

export class PrimaryAssignment {
  readonly #loads: number[];
  readonly #heldBy: number[][];

  constructor(
    private readonly voters: readonly (readonly number[])[],
    /** The primary of each partition, or {@link noWorkerIndex} until one is chosen. */
    readonly primaries: number[],
    workerCount: number,
    private readonly limits: PrimariesPerWorkerLimits,
  ) {
    this.#loads = new Array<number>(workerCount).fill(0);
    this.#heldBy = Array.from({ length: workerCount }, () => []);
    voters.forEach((workers, partition) => {
      for (const worker of workers) this.#heldBy[worker]?.push(partition);
      const primary = primaries[partition] ?? noWorkerIndex;
      if (primary !== noWorkerIndex) this.#add(primary, 1);
    });
  }

  /**
   * Chooses the partition's primary: the voter that has the fewest primaries so far. Voters that already have
   * the partition's data (`alreadyVoters`) are preferred.
   */
  choose(partition: number, alreadyVoters: readonly number[]): void {
    const voters = this.#votersOf(partition);
    const settled = voters.filter((worker) => alreadyVoters.includes(worker) && this.#hasCapacity(worker));
    const candidates = settled.length > 0 ? settled : voters;
    const chosen = candidates.reduce((best, worker) => (this.load(worker) < this.load(best) ? worker : best));
    this.primaries[partition] = chosen;
    this.#add(chosen, 1);
  }

  /** Moves primaries away from workers above `loadMax`, then to workers below `loadMin`. */
  even(): void {
    this.#loads.forEach((_, worker) => {
      while (this.load(worker) > this.limits.loadMax) this.#shed(worker);
    });
    this.#loads.forEach((load, worker) => {
      if (load >= this.limits.loadMin) return;
      while (this.load(worker) < this.limits.loadTarget && this.#take(worker));
    });
  }

  load(worker: number): number {
    return this.#loads[worker] ?? 0;
  }

  #hasCapacity(worker: number): boolean {
    return this.load(worker) < this.limits.loadMax;
  }

  #shed(worker: number): void {
    const changesFrom = (from: number) =>
      this.#partitionsLedBy(from).flatMap((partition) => this.#toOtherVoters(partition, from));
    const shed = this.#movePath(worker, changesFrom, (other) => this.#hasCapacity(other));
    assert(shed, 'the replica placement must allow balancing the primaries', { worker });
  }

  #take(worker: number): boolean {
    const hasSurplus = (other: number) => this.load(other) > this.limits.loadTarget;
    return this.#movePath(worker, (taker) => this.#partitionsFollowedBy(taker), hasSurplus);
  }

  /**
   * Searches breadth-first from `start` for a worker that satisfies `isEnd`, and moves the primary of every
   * partition on that path. Returns false if there is no path.
   */
  #movePath(
    start: number,
    neighbours: (worker: number) => readonly Change[],
    isEnd: (worker: number) => boolean,
  ): boolean {
    const reachedBy = new Map<number, Change | undefined>([[start, undefined]]);
    const queue = [start];
    for (const worker of queue) {
      for (const change of neighbours(worker)) {
        const other = change.from === worker ? change.to : change.from;
        if (reachedBy.has(other)) continue;
        reachedBy.set(other, change);
        if (isEnd(other)) {
          this.#applyPath(other, reachedBy);
          return true;
        }
        queue.push(other);
      }
    }
    return false;
  }

  #applyPath(end: number, reachedBy: ReadonlyMap<number, Change | undefined>): void {
    let worker = end;
    for (let change = reachedBy.get(worker); change !== undefined; change = reachedBy.get(worker)) {
      this.primaries[change.partition] = change.to;
      this.#add(change.from, -1);
      this.#add(change.to, 1);
      worker = change.from === worker ? change.to : change.from;
    }
  }

  #partitionsLedBy(worker: number): number[] {
    return this.#held(worker).filter((partition) => this.primaries[partition] === worker);
  }

  #toOtherVoters(partition: number, from: number): Change[] {
    return this.#votersOf(partition).flatMap((to) => (to === from ? [] : [{ partition, from, to }]));
  }

  #partitionsFollowedBy(worker: number): Change[] {
    return this.#held(worker).flatMap((partition) => {
      const from = this.primaries[partition] ?? noWorkerIndex;
      return from === worker || from === noWorkerIndex ? [] : [{ partition, from, to: worker }];
    });
  }

  #held(worker: number): readonly number[] {
    return this.#heldBy[worker] ?? [];
  }

  #votersOf(partition: number): readonly number[] {
    const voters = this.voters[partition];
    assert(voters !== undefined, 'unknown partition');
    return voters;
  }

  #add(worker: number, count: number): void {
    this.#loads[worker] = this.load(worker) + count;
  }
}

interface Change {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
}

/**
 * Consistent hash ring of the workers. Each worker has many points (virtual nodes) on it, so every partition
 * gets its own preference order, and adding or removing a worker affects only the partitions in whose order
 * it ranks near the top.
 */
import { hashBytes } from './hash.js';
import type { WorkerId } from './ring-record.js';

/**
 * Number of virtual nodes per worker on the consistent hash ring. More points spread the partitions more
 * evenly.
 */
const pointsPerWorker = 64;

/**
 * Number of workers that are computed initially for a partition's ranking of preferred workers. If a search
 * needs more, the number is multiplied by `lengthGrowth`.
 */
const firstLength = 16;
const lengthGrowth = 4;

/** A consistent hash ring, which gives each partition the order in which workers are preferred to host it. */
export class HashRing {
  readonly #workerCount: number;
  /** Positions of the points in ascending order. `#workers` has the worker index of each point. */
  readonly #positions: Float64Array;
  readonly #workers: Uint32Array;
  /**
   * Marks the workers that the current walk around the ring has already visited, so that none is listed
   * twice. Indexed by worker. Each element is the sequence number of the last `#walk` call that visited the
   * worker.
   */
  readonly #lastWalk: Uint32Array;
  #walks = 0;

  /** @param ids - Distinct worker IDs. Results identify workers by their index in this list. */
  constructor(ids: readonly WorkerId[]) {
    this.#workerCount = ids.length;
    const positions = new Float64Array(ids.length * pointsPerWorker);
    ids.forEach((id, worker) => {
      for (let point = 0; point < pointsPerWorker; point += 1) {
        positions[worker * pointsPerWorker + point] = positionOf(id, point);
      }
    });
    const positionAt = (point: number) => positions[point] ?? 0;
    const points = Uint32Array.from(positions, (_, point) => point);
    points.sort((a, b) => positionAt(a) - positionAt(b) || a - b);
    this.#positions = Float64Array.from(points, positionAt);
    this.#workers = points.map((point) => Math.floor(point / pointsPerWorker));
    this.#lastWalk = new Uint32Array(ids.length);
  }

  /** Returns all workers in clockwise order from the start of the partition's hash range. */
  preference(partition: number, partitionCount: number): WorkerPreferenceOrder {
    return new WorkerPreferenceOrder((length) => this.#walk(partition / partitionCount, length));
  }

  /** Returns up to `length` distinct workers, walking clockwise from `start`. */
  #walk(start: number, length: number): number[] {
    this.#walks += 1;
    const order: number[] = [];
    const most = Math.min(length, this.#workerCount);
    const count = this.#positions.length;
    let index = this.#firstAtOrAfter(start);
    for (let step = 0; step < count && order.length < most; step += 1) {
      const worker = this.#workers[index] ?? 0;
      if (this.#lastWalk[worker] !== this.#walks) {
        this.#lastWalk[worker] = this.#walks;
        order.push(worker);
      }
      index = index + 1 === count ? 0 : index + 1;
    }
    return order;
  }

  #firstAtOrAfter(position: number): number {
    let low = 0;
    let high = this.#positions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#positions[middle] ?? 0) < position) low = middle + 1;
      else high = middle;
    }
    return low === this.#positions.length ? 0 : low;
  }
}

/**
 * A ranking of all workers by how strongly they are preferred as hosts of one partition. It is computed
 * lazily, because most searches need only the first few workers. In a large cluster, computing the full
 * ranking for every partition would take most of the planning time.
 */
export class WorkerPreferenceOrder {
  #known: number[] = [];
  #requested = 0;

  /**
   * Creates a preference order that is computed on demand.
   *
   * @param first - Returns the first `length` workers of the order, or all if there are fewer.
   */
  constructor(private readonly first: (length: number) => number[]) {}

  /** Returns the worker at this zero-based position, or undefined beyond the end. */
  at(index: number): number | undefined {
    if (index >= this.#requested) {
      // The last computation returned fewer workers than requested, so the order is complete.
      if (this.#known.length < this.#requested) return undefined;
      while (this.#requested <= index)
        this.#requested = Math.max(firstLength, this.#requested * lengthGrowth);
      this.#known = this.first(this.#requested);
    }
    return this.#known[index];
  }
}

/** Returns the position of a virtual node in [0, 1), using 53 bits of the hash. */
function positionOf(id: WorkerId, point: number): number {
  const { high, low } = hashBytes(bytesOf(`${point}#${id}`));
  return high / 2 ** 32 + (low >>> 11) / 2 ** 53;
}

/** Encodes text as UTF-16LE for hashing. `TextEncoder` is not available in `core`. */
function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length * 2);
  for (let index = 0; index < text.length; index += 1) {
    const unit = text.charCodeAt(index);
    bytes[index * 2] = unit & 0xff;
    bytes[index * 2 + 1] = unit >>> 8;
  }
  return bytes;
}

/** Runs many independent operations with bounded concurrency. Operations on the same key run in order. */
import { thresholds } from '../../../core/performance-thresholds.js';

/**
 * Number of concurrency slots that one read in a batch request occupies. A write occupies one slot. A read
 * takes more because the size of its value is not known in advance and may be large.
 */
export const readConcurrencyWeight = 8;

export interface BatchItemExecutor<Item> {
  keyOf(item: Item): string;
  /** Returns the item's weight against the concurrency limit, `thresholds.batchWritesInFlight`. */
  weightOf(item: Item): number;
  /**
   * Starts the operation for one item of the batch. It must call `onItemDone` exactly once, and may do so
   * synchronously.
   */
  run(item: Item, index: number, onItemDone: () => void): void;
  /** Called once, after all items were performed. */
  done(): void;
}

export class KeyOrderedBatchExecutor<Item> {
  /** For each key that has an item in flight, the indexes of the items that wait for it. */
  private readonly waiting = new Map<string, number[]>();
  private readonly ready: number[] = [];
  private readonly keys: string[];
  private next = 0;
  private inFlight = 0;
  private remaining: number;
  private isDispatching = false;

  constructor(
    private readonly items: readonly Item[],
    private readonly runner: BatchItemExecutor<Item>,
  ) {
    this.keys = items.map((item) => runner.keyOf(item));
    this.remaining = items.length;
  }

  start(): void {
    if (this.remaining === 0) return this.runner.done();
    this.dispatch();
  }

  /**
   * Starts the next operations of the batch until the concurrency limit is reached. A nested call, caused by
   * an operation that completes synchronously, returns immediately so that the stack does not grow.
   */
  private dispatch(): void {
    if (this.isDispatching) return;
    this.isDispatching = true;
    while (this.inFlight < thresholds.batchWritesInFlight) {
      const index = this.ready.shift() ?? this.takeNext();
      if (index === null) break;
      const item = this.items[index] as Item;
      const weight = this.runner.weightOf(item);
      this.inFlight += weight;
      this.runner.run(item, index, () => this.onItemDone(index, weight));
    }
    this.isDispatching = false;
  }

  /** Returns the index of the next item whose key has no operation in flight, or null if there is none. */
  private takeNext(): number | null {
    while (this.next < this.items.length) {
      const index = this.next;
      this.next += 1;
      const key = this.keys[index] ?? '';
      const waiting = this.waiting.get(key);
      if (waiting === undefined) {
        this.waiting.set(key, []);
        return index;
      }
      waiting.push(index);
    }
    return null;
  }

  private onItemDone(index: number, weight: number): void {
    this.inFlight -= weight;
    this.remaining -= 1;
    const key = this.keys[index] ?? '';
    const nextIndex = this.waiting.get(key)?.shift();
    if (nextIndex === undefined) this.waiting.delete(key);
    else this.ready.push(nextIndex);
    if (this.remaining === 0) this.runner.done();
    else this.dispatch();
  }
}

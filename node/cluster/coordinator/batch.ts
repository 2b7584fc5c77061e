/** Runs many independent operations with bounded concurrency. Operations on the same key run in order. */
import { thresholds } from '../../../core/performance-thresholds.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';

/**
 * Number of concurrency slots that one read in a batch request occupies. A write occupies one slot. A read
 * takes more because the size of its value is not known in advance and may be large.
 */
export const readConcurrencyWeight = 8;

export interface BatchItemExecutor<Item> {
  keyOf(item: Item): Uint8Array;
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

/** Runs all items, and then calls `executor.done`. */
export function runInKeyOrder<Item>(items: readonly Item[], executor: BatchItemExecutor<Item>): void {
  const tasks = items.map((item, index) => ({ item, index, key: toKeyString(executor.keyOf(item)) }));
  const unvisited = tasks.values();
  /** For each key that has an item in flight, the tasks that wait for it. */
  const waiting = new Map<string, typeof tasks>();
  const ready: typeof tasks = [];
  let inFlight = 0;
  let remaining = items.length;
  let isDispatching = false;

  /**
   * Starts the next operations of the batch until the concurrency limit is reached. A nested call, caused by
   * an operation that completes synchronously, returns immediately so that the stack does not grow.
   */
  function dispatch(): void {
    if (remaining === 0) return executor.done();
    if (isDispatching) return;
    isDispatching = true;
    while (inFlight < thresholds.batchWritesInFlight) {
      const task = ready.shift() ?? takeNext();
      if (task === null) break;
      const weight = executor.weightOf(task.item);
      inFlight += weight;
      executor.run(task.item, task.index, () => onItemDone(task.key, weight));
    }
    isDispatching = false;
  }

  /** Returns the next task whose key has no operation in flight, or null if there is none. */
  function takeNext() {
    for (const task of unvisited) {
      const queue = waiting.get(task.key);
      if (queue === undefined) {
        waiting.set(task.key, []);
        return task;
      }
      queue.push(task);
    }
    return null;
  }

  function onItemDone(key: string, weight: number): void {
    inFlight -= weight;
    remaining -= 1;
    const next = waiting.get(key)?.shift();
    if (next === undefined) waiting.delete(key);
    else ready.push(next);
    dispatch();
  }

  dispatch();
}

/**
 * A primary's cache of the last job number of each queue, which lets an append sort behind imported jobs
 * without reading the table. A new primary starts with an empty cache.
 */
import { parseJobKey } from '../../protocol/model/queue.js';

/** Number of cached queues per partition that triggers an eviction. */
const maxQueues = 256;

export class QueueTails {
  private readonly numbers = new Map<string, number>();

  /** Returns an upper bound for the job numbers in a queue, or undefined if the queue is not cached. */
  of(queue: string): number | undefined {
    return this.numbers.get(queue);
  }

  /** Empties the cache if it is full. Call this before loading a request's queues, so that they all stay. */
  evictIfFull(): void {
    if (this.numbers.size >= maxQueues) this.numbers.clear();
  }

  /** Caches queues, given all of their job keys that can have a number above the current log position. */
  load(queues: readonly string[], keys: Iterable<string>): void {
    for (const queue of queues) this.numbers.set(queue, 0);
    for (const key of keys) this.observe(key);
  }

  /** Raises the cached number if `key` is a job of a cached queue. */
  observe(key: string): void {
    const job = this.numbers.size === 0 ? null : parseJobKey(key);
    if (job !== null && job.number > (this.numbers.get(job.queue) ?? Infinity))
      this.numbers.set(job.queue, job.number);
  }
}

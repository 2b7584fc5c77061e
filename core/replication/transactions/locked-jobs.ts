/**
 * The jobs that cross-partition transactions have locked in order to create, overwrite or delete them.
 *
 * They are indexed by queue when they are locked, so that a queue operation does not visit every locked key.
 */
import { lowerBound } from '../../protocol/model/key-range.js';
import { jobNumberOf, parseJobKey } from '../../protocol/model/queue.js';

export class LockedJobs<Holder> {
  /** The sorted job IDs of each holder, by queue. */
  private readonly queues = new Map<string, Map<Holder, string[]>>();

  /** Adds the jobs among the exclusively locked `keys` of a holder. */
  add(holder: Holder, keys: readonly string[]): void {
    for (const [queue, ids] of groupByQueue(keys))
      this.queues.getOrInsert(queue, new Map()).set(holder, ids.sort());
  }

  /** Removes a holder. `keys` must be the keys with which it was added. */
  remove(holder: Holder, keys: readonly string[]): void {
    for (const queue of groupByQueue(keys).keys()) {
      const holders = this.queues.get(queue);
      holders?.delete(holder);
      if (holders?.size === 0) this.queues.delete(queue);
    }
  }

  holdersOf(queue: string): Holder[] {
    return [...(this.queues.get(queue)?.keys() ?? [])];
  }

  /** Returns the highest {@link jobNumberOf} of the locked jobs, or 0. It may ignore jobs that the table contains. */
  lastNumber(queue: string): number {
    let last = 0;
    for (const ids of this.queues.get(queue)?.values() ?? [])
      last = Math.max(last, jobNumberOf(ids[lowerBound(ids, '1') - 1] ?? ''));
    return last;
  }

  /**
   * Returns the ID of a locked job that sorts before the ID `before` and does not exist yet.
   *
   * @param locate - Returns where the latest state of a job is. A job that is in the table exists for as long as it
   *   is locked, so it is not located again.
   */
  findPrepared(
    queue: string,
    before: string,
    locate: (id: string) => 'table' | 'log' | 'nowhere',
  ): string | undefined {
    for (const ids of this.queues.get(queue)?.values() ?? []) {
      for (let at = lowerBound(ids, before) - 1; at >= 0; at -= 1) {
        const location = locate(ids[at] ?? '');
        if (location === 'nowhere') return ids[at];
        if (location === 'table') ids.splice(at, 1);
      }
    }
    return undefined;
  }
}

function groupByQueue(keys: readonly string[]): Map<string, string[]> {
  const byQueue = new Map<string, string[]>();
  for (const key of keys) {
    const name = parseJobKey(key);
    if (name !== null) byQueue.getOrInsert(name.queue, []).push(name.id);
  }
  return byQueue;
}

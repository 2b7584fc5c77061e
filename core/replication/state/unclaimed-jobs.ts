/**
 * The primary's cache of queue jobs that no consumer has claimed. It lets the primary find the next job to
 * deliver without scanning the queue. The cache reflects all log entries, including uncommitted ones.
 *
 * Only the oldest unclaimed jobs of each queue are cached. More are read from the table when those run out. A
 * new leader starts with an empty cache.
 */
import { belongsToQueue, skipDeadLetters, parseJobKey } from '../../protocol/model/queue.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { isJobUnavailable } from '../../protocol/model/job-records.js';
import type { Change } from '../../protocol/wire/log-entry-changes.js';

/** Maximum number of cached jobs per queue. Beyond it, the later half is evicted. */
const cachedJobsMax = 512;
const queuesMax = 16;

/** The cached unclaimed jobs of one queue. */
export class UnclaimedJobs {
  /** The keys of the jobs, as sorted `toKeyString` strings. */
  private free: string[] = [];

  /**
   * Creates an empty cache of the unclaimed jobs in `queue`.
   *
   * @param unread - The key at which the uncached part of the queue begins, or null if the whole queue is
   *   cached. Defaults to the start of the queue.
   */
  constructor(
    private readonly queue: string,
    private unread: string | null = queue,
  ) {}

  get first(): string | undefined {
    return this.free[0];
  }

  /**
   * The key from which the table must be read to find the queue's first unclaimed job, or null if the cache
   * suffices.
   */
  get readFrom(): string | null {
    return this.free.length === 0 ? this.unread : null;
  }

  /**
   * Refills the cache with jobs that were read from the table, starting at {@link readFrom}.
   *
   * @param jobs - The keys of all unclaimed jobs that were found, in order.
   * @param unread - The key at which the read stopped, or null if it reached the end of the queue.
   */
  found(jobs: string[], unread: string | null): void {
    this.free = jobs;
    this.unread = unread === null ? null : skipDeadLetters(this.queue, unread);
    this.evictExcess();
  }

  /** Updates the cache after a change of a key. */
  wrote(job: string, { kind, metadata }: Pick<Change, 'kind' | 'metadata'>): void {
    if (!belongsToQueue(this.queue, job) || (this.unread !== null && job >= this.unread)) return;
    const at = this.indexOf(job);
    const isKnown = this.free[at] === job;
    const isFree = kind !== 'delete' && (!isJobUnavailable(metadata) || !isRuleEnabled('one-claim-per-job'));
    if (isFree && !isKnown) this.free.splice(at, 0, job);
    if (!isFree && isKnown) this.free.splice(at, 1);
    this.evictExcess();
  }

  private evictExcess(): void {
    if (this.free.length <= cachedJobsMax) return;
    this.unread = this.free[cachedJobsMax / 2] ?? null;
    this.free.length = cachedJobsMax / 2;
  }

  /** Returns the index of the first cached job that is not less than `job`. */
  private indexOf(job: string): number {
    const { free } = this;
    const last = free.at(-1);
    if (last === undefined || last < job) return free.length;
    let [from, to] = [0, free.length];
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((free[middle] ?? '') < job) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}

/** LRU cache of the recently used queues of one partition. */
export class QueueCache {
  readonly tails = new QueueTails();
  private readonly byName = new Map<string, UnclaimedJobs>();

  of(queue: string): UnclaimedJobs {
    const found = this.byName.get(queue) ?? new UnclaimedJobs(queue);
    // Reinsert to mark the queue as most recently used.
    this.byName.delete(queue);
    this.byName.set(queue, found);
    const [oldest = ''] = this.byName.keys();
    if (this.byName.size > queuesMax) this.byName.delete(oldest);
    return found;
  }

  wrote(key: string, change: Pick<Change, 'kind' | 'metadata'>): void {
    if (change.kind === 'put') this.tails.observe(key);
    for (const jobs of this.byName.values()) jobs.wrote(key, change);
  }
}

/** Number of cached queues per partition that triggers an eviction. */
const maxQueues = 256;

/**
 * A primary's cache of the highest job number in each queue. It lets a new job be numbered after all existing
 * ones, including imported jobs, without reading the table. A new primary starts with an empty cache.
 */
class QueueTails {
  private readonly numbers = new Map<string, number>();

  /** Returns a number that no job number in the queue exceeds, or undefined if the queue is not cached. */
  of(queue: string): number | undefined {
    return this.numbers.get(queue);
  }

  /**
   * Empties the cache if it holds `maxQueues` queues or more. Call this before loading the queues for a
   * request, so that none of them is evicted while the request needs it.
   */
  evictIfFull(): void {
    if (this.numbers.size >= maxQueues) this.numbers.clear();
  }

  /**
   * Caches the highest job number of each of `queues`, as found in `keys`.
   *
   * @param keys - Job keys of these queues. Jobs whose number does not exceed the last log position may be
   *   omitted, because a new job's number is always above that position.
   */
  load(queues: readonly string[], keys: Iterable<string>): void {
    for (const queue of queues) this.numbers.set(queue, 0);
    for (const key of keys) this.observe(key);
  }

  /**
   * Raises the cached highest job number of a queue if `key` is a job with a higher number. Ignores keys that
   * are not jobs, and queues that are not cached.
   */
  observe(key: string): void {
    const job = this.numbers.size === 0 ? null : parseJobKey(key);
    if (job !== null && job.number > (this.numbers.get(job.queue) ?? Infinity))
      this.numbers.set(job.queue, job.number);
  }
}

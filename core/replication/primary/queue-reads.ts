/**
 * Job queue reads on the primary. When no unclaimed job is cached, finds more by merging the rows on disk
 * with the log entries that have not been applied to those rows yet.
 */
import { findKeyChange } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { prefixUpperBound, type KeyRange } from '../../protocol/model/key-range.js';
import { keyStringToBytes, belongsToQueue, jobKeyRangeFromNumber } from '../../protocol/model/queue.js';
import type { TableRangeResult } from '../../protocol/messages/range-read.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { QueueCache, type UnclaimedJobs } from '../state/unclaimed-jobs.js';
import type { LeaderState } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import { isJobUnavailable } from '../../protocol/model/job-records.js';

/** Fills and queries the primary's cache of unclaimed jobs and last job numbers. */
export class QueueReader {
  constructor(private readonly context: ReplicaContext) {}

  /**
   * Returns the key range of a queue that must be read from the table to find its first unclaimed job, or
   * null if the cache suffices.
   */
  unread(partition: number, queue: Uint8Array): KeyRange | null {
    const from = this.jobsOf(partition, queue)?.readFrom ?? null;
    return from === null ? null : { start: keyStringToBytes(from), end: prefixUpperBound(queue) };
  }

  /**
   * Caches the unclaimed jobs among the table rows in `stored`. The rows must cover the range that {@link
   * unread} returned, and must have been read in the same event loop iteration.
   */
  found(partition: number, queue: Uint8Array, stored: TableRangeResult): void {
    const replica = this.context.replicas.get(partition);
    const jobs = this.jobsOf(partition, queue);
    const start = jobs?.readFrom ?? null;
    if (jobs === null || start === null || replica === undefined || replica.leader === null) return;
    const end = stored.next && toKeyString(stored.next);
    const name = toKeyString(queue);
    const isInPart = (job: string) =>
      job >= start && belongsToQueue(name, job) && (end === null || job < end);
    jobs.found(freeIn(replica, replica.leader, stored, isInPart), end);
  }

  /** Returns the oldest unclaimed job, or null if none is cached. */
  first(partition: number, queue: Uint8Array): Uint8Array | null {
    const first = this.jobsOf(partition, queue)?.first;
    return first === undefined ? null : keyStringToBytes(first);
  }

  /**
   * Loads the highest job number of each of `queues` into the primary's cache. Call this before enqueuing
   * jobs, so that the new jobs get higher numbers.
   *
   * @param lastKeys - Reads the last keys of a key range from the table. Called only for uncached queues.
   */
  loadTails(partition: number, queues: readonly Uint8Array[], lastKeys: (range: KeyRange) => string[]): void {
    const replica = this.context.replicas.get(partition);
    if (replica?.leader?.active !== true) return;
    const { leader, log } = replica;
    const { tails } = (leader.queues ??= new QueueCache());
    const uncached = () => queues.filter((queue) => tails.of(toKeyString(queue)) === undefined);
    if (uncached().length === 0) return;
    tails.evictIfFull();
    const missing = uncached();
    const stored = missing.flatMap((queue) => lastKeys(jobKeyRangeFromNumber(queue, log.lastSeq + 1)));
    tails.load(missing.map(toKeyString), [...stored, ...leader.unapplied.keys()]);
  }

  private jobsOf(partition: number, queue: Uint8Array): UnclaimedJobs | null {
    const leader = this.context.replicas.get(partition)?.leader ?? null;
    // Until a leader is active, `unapplied` lacks the entries of earlier epochs, so nothing may be cached.
    if (leader?.active !== true) return null;
    leader.queues ??= new QueueCache();
    return leader.queues.of(toKeyString(queue));
  }
}

/** Returns the sorted keys of the unclaimed jobs, as `toKeyString` strings. */
function freeIn(
  { log }: Replica,
  leader: LeaderState,
  { rows }: TableRangeResult,
  isInPart: (job: string) => boolean,
): string[] {
  const jobs = new Map(rows.map(({ key, metadata }) => [toKeyString(key), metadata]));
  for (const [key, { seq, metadata }] of leader.unapplied) {
    if (!isInPart(key)) continue;
    if (findKeyChange(log.unappliedAt(seq), key).kind === 'delete') jobs.delete(key);
    else jobs.set(key, metadata);
  }
  return [...jobs]
    .filter(
      ([job, metadata]) =>
        isInPart(job) && (!isJobUnavailable(metadata) || !isRuleEnabled('one-claim-per-job')),
    )
    .map(([job]) => job)
    .sort();
}

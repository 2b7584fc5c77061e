/**
 * Job queue reads on the primary. When no unclaimed job is cached, finds more by merging the rows on disk
 * with the log entries that have not been applied to those rows yet.
 */
import { findKeyChange } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { parseExpiryRecord } from '../../protocol/model/expiry.js';
import { prefixUpperBound, type KeyRange } from '../../protocol/model/key-range.js';
import { isSameVersion, type Version } from '../../protocol/model/operation.js';
import {
  keyStringToBytes,
  claimRecordPrefix,
  belongsToQueue,
  jobKeyRangeFromNumber,
} from '../../protocol/model/queue.js';
import type { TableRangeResult } from '../../protocol/messages/range-read.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { QueueCache, type UnclaimedJobs } from '../state/unclaimed-jobs.js';
import type { LeaderState } from '../state/leader.js';
import type { Replica } from '../state/replica.js';

/** The table rows for one key range of a queue. */
export interface StoredJobRows {
  jobs: TableRangeResult;
  /** The records of the consumers' claims on the jobs in the same key range, including their values. */
  claims: TableRangeResult;
}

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
  found(partition: number, queue: Uint8Array, stored: StoredJobRows): void {
    const replica = this.context.replicas.get(partition);
    const jobs = this.jobsOf(partition, queue);
    const start = jobs?.readFrom ?? null;
    if (jobs === null || start === null || replica === undefined || replica.leader === null) return;
    const end = endOf(stored);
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

/**
 * Returns the job key at which a partial read of a queue ends, or null if the whole queue was read. Jobs and
 * their claims are read in two separate scans, so this is where the shorter scan stopped.
 */
function endOf({ jobs, claims }: StoredJobRows): string | null {
  const ends = [
    ...(jobs.next === null ? [] : [toKeyString(jobs.next)]),
    ...(claims.next === null ? [] : [toKeyString(claims.next).slice(claimRecordPrefix.length)]),
  ];
  return ends.sort()[0] ?? null;
}

/** Returns the sorted keys of the unclaimed jobs, as `toKeyString` strings. */
function freeIn(
  { log }: Replica,
  leader: LeaderState,
  { jobs, claims }: StoredJobRows,
  isInPart: (job: string) => boolean,
): string[] {
  const versions = new Map(jobs.rows.map(({ key, version }) => [toKeyString(key), version]));
  const held = new Map<string, Version>();
  for (const { key, value } of claims.rows)
    held.set(toKeyString(key).slice(claimRecordPrefix.length), parseExpiryRecord(value).version);
  for (const [key, { seq }] of leader.unapplied) {
    const isClaim = key.startsWith(claimRecordPrefix);
    const job = isClaim ? key.slice(claimRecordPrefix.length) : key;
    if (!isInPart(job)) continue;
    const entry = log.unappliedAt(seq);
    const { kind, version, value } = findKeyChange(entry, key);
    const known = isClaim ? held : versions;
    if (kind === 'delete') known.delete(job);
    else known.set(job, isClaim ? parseExpiryRecord(value).version : version);
  }
  const isFree = (job: string, version: Version | null) =>
    version === null || !isSameVersion(held.get(job), version) || !isRuleEnabled('one-claim-per-job');
  return [...versions]
    .filter(([job, version]) => isInPart(job) && isFree(job, version))
    .map(([job]) => job)
    .sort();
}

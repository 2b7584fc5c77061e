/**
 * Finds unclaimed jobs when the primary has none cached, by combining the table with the unapplied entries.
 */
import { changeOf } from '../../protocol/entry-changes.js';
import { keyText } from '../../protocol/entry.js';
import { parseDeadline } from '../../protocol/expiry.js';
import { endOfPrefix } from '../../protocol/key-range.js';
import type { KeyRange } from '../../protocol/key-range.js';
import type { Version } from '../../protocol/operation.js';
import { bytesOfKeyText, claimMark, isJobOf, jobsFrom } from '../../protocol/queue.js';
import type { TableRange } from '../../protocol/range-read.js';
import { assert } from '../../assert.js';
import { holds } from '../../rules.js';
import type { Context } from '../state/context.js';
import { Queues } from '../state/free-jobs.js';
import type { FreeJobs } from '../state/free-jobs.js';
import type { Leader } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import { isSameVersion } from './expiring.js';

/** The table rows for one key range of a queue. */
export interface StoredJobs {
  jobs: TableRange;
  /** The claim records, with values, for the same range of jobs. */
  claims: TableRange;
}

/** Fills and queries the primary's cache of unclaimed jobs and last job numbers. */
export class QueueReads {
  constructor(private readonly context: Context) {}

  /** Returns the key range that must be read before a job can be delivered, or null if no read is needed. */
  unread(partition: number, queue: Uint8Array): KeyRange | null {
    const from = this.jobsOf(partition, queue)?.readFrom ?? null;
    return from === null ? null : { start: bytesOfKeyText(from), end: endOfPrefix(queue) };
  }

  /**
   * Caches the unclaimed jobs in `stored`, which must have been read from the range returned by {@link
   * unread} in the same event loop iteration.
   */
  found(partition: number, queue: Uint8Array, stored: StoredJobs): void {
    const replica = this.context.replicas.get(partition);
    const jobs = this.jobsOf(partition, queue);
    const start = jobs?.readFrom ?? null;
    if (jobs === null || start === null || replica === undefined || replica.leader === null) return;
    const end = endOf(stored);
    const name = keyText(queue);
    const isInPart = (job: string) => job >= start && isJobOf(name, job) && (end === null || job < end);
    jobs.found(freeIn(replica, replica.leader, stored, isInPart), end);
  }

  /** Returns the oldest unclaimed job, or null if none is cached. */
  first(partition: number, queue: Uint8Array): Uint8Array | null {
    const first = this.jobsOf(partition, queue)?.first;
    return first === undefined ? null : bytesOfKeyText(first);
  }

  /**
   * Ensures that the primary has the last job number of each queue, before it evaluates appends to them.
   *
   * @param lastKeys - Returns the last keys of a range of the table. Called only for uncached queues.
   */
  loadTails(partition: number, queues: readonly Uint8Array[], lastKeys: (range: KeyRange) => string[]): void {
    const replica = this.context.replicas.get(partition);
    if (replica?.leader?.active !== true) return;
    const { leader, log } = replica;
    const { tails } = (leader.queues ??= new Queues());
    const uncached = () => queues.filter((queue) => tails.of(keyText(queue)) === undefined);
    if (uncached().length === 0) return;
    tails.evictIfFull();
    const missing = uncached();
    const stored = missing.flatMap((queue) => lastKeys(jobsFrom(queue, log.lastSeq + 1)));
    tails.load(missing.map(keyText), [...stored, ...leader.unapplied.keys()]);
  }

  private jobsOf(partition: number, queue: Uint8Array): FreeJobs | null {
    const leader = this.context.replicas.get(partition)?.leader ?? null;
    // Until a leader is active, `unapplied` lacks the entries of earlier epochs, so nothing may be cached.
    if (leader?.active !== true) return null;
    leader.queues ??= new Queues();
    return leader.queues.of(keyText(queue));
  }
}

/** Returns the key up to which both jobs and claims were read, or null if both reads reached the end. */
function endOf({ jobs, claims }: StoredJobs): string | null {
  const ends = [
    ...(jobs.next === null ? [] : [keyText(jobs.next)]),
    ...(claims.next === null ? [] : [keyText(claims.next).slice(claimMark.length)]),
  ];
  return ends.sort()[0] ?? null;
}

/** Returns the sorted keys of the unclaimed jobs, as `keyText` strings. */
function freeIn(
  { log }: Replica,
  leader: Leader,
  { jobs, claims }: StoredJobs,
  isInPart: (job: string) => boolean,
): string[] {
  const versions = new Map(jobs.rows.map(({ key, version }) => [keyText(key), version]));
  const held = new Map<string, Version>();
  for (const { key, value } of claims.rows)
    held.set(keyText(key).slice(claimMark.length), parseDeadline(value).version);
  for (const [key, { seq }] of leader.unapplied) {
    const isClaim = key.startsWith(claimMark);
    const job = isClaim ? key.slice(claimMark.length) : key;
    if (!isInPart(job)) continue;
    const entry = log.entryAt(seq);
    assert(entry !== undefined, 'what the table does not show is in memory');
    const { kind, version, value } = changeOf(entry, key);
    const known = isClaim ? held : versions;
    if (kind === 'delete') known.delete(job);
    else known.set(job, isClaim ? parseDeadline(value).version : version);
  }
  const isFree = (job: string, version: Version | null) =>
    version === null || !isSameVersion(held.get(job), version) || !holds('one-claim-per-job');
  return [...versions]
    .filter(([job, version]) => isInPart(job) && isFree(job, version))
    .map(([job]) => job)
    .sort();
}

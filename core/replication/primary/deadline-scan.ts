/** Finds the keys of a partition that are due to expire or to be released, in the table and in the log. */
import { releasedBytesMax } from '../../protocol/model/queue.js';
import { thresholds } from '../../performance-thresholds.js';
import { earliestDeadline } from '../../protocol/model/row-metadata.js';
import { keyStringToBytes, toKeyString, readEntryTimestamp } from '../../protocol/wire/log-entry.js';
import { latestEntryIn, type LeaderState, type UnappliedEntry } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import { nextLogTime } from '../state/partition-clock.js';
import type { ReplicaContext } from '../state/replica-context.js';

/** The earliest deadline of a key. Times are log times in milliseconds. */
export interface Deadline {
  at: number;
  key: Uint8Array;
  /** See `RowMetadata.expiresAt`. */
  expiresAt: number;
}

/** A read of the table's deadlines, ordered by time and then by key. */
export interface DeadlineRead {
  after: Pick<Deadline, 'at' | 'key'>;
  /** The read ends with the first deadline that is later than this time. */
  through: number;
  limit: number;
}

interface DueBatch {
  due: Deadline[];
  /** Total size of the values of the jobs, which a release reads and writes again. */
  jobBytes: number;
}

/** The stored data of the scanned partition. */
interface DeadlineSource {
  readTable(read: DeadlineRead): Deadline[] | 'corrupt';
  valueBytes(key: Uint8Array): number;
}

/**
 * Yields batches of due keys, which may be empty, and can be paused between them. Returns the earliest deadline
 * that it has seen, due or not, or infinity if there was none.
 */
export type DeadlineScan = Generator<DueBatch, number, undefined>;

/**
 * Number of rows after which a scan proceeds only while the table keeps up. A deletion is cheaper to log than to
 * apply, so a backlog of them would otherwise grow until the writes of clients are rejected.
 */
const unthrottledRows = 2_000;

/**
 * Scans the committed deadlines up to the time `through`. It may miss a key that is changed during the scan.
 *
 * @param from - A lower bound for all deadlines. Earlier rows are not read, because the log has replaced them.
 */
export function* scanDeadlines(
  context: ReplicaContext,
  replica: Replica,
  leader: LeaderState,
  from: number,
  through: number,
  source: DeadlineSource,
): DeadlineScan {
  const { log } = replica;
  const limit = thresholds.expiredKeysPerWrite;
  // The log is read first. Otherwise an entry could be applied to a part of the table that was already read.
  const logged = unappliedDeadlines(leader, log.commitSeq, through);
  let { earliest } = logged;
  while (logged.due.length > 0) yield* splitBySize(logged.due.splice(0, limit), source);
  let after: DeadlineRead['after'] = { at: from, key: new Uint8Array(0) };
  for (let rowsRead = 0; ; rowsRead += limit) {
    while (rowsRead >= unthrottledRows && isTableBehind(context, replica)) yield { due: [], jobBytes: 0 };
    const rows = source.readTable({ after, through, limit });
    if (rows === 'corrupt') return from;
    const current = rows.filter(
      ({ at, key }) => at > through || latestChange(leader, toKeyString(key), log.commitSeq) === null,
    );
    earliest = Math.min(earliest, current[0]?.at ?? Infinity);
    const due = current.filter(({ at }) => at <= through);
    yield* splitBySize(due, source);
    const last = rows[limit - 1];
    if (last === undefined || last.at > through) return earliest;
    after = last;
  }
}

/** Yields at least one batch. The jobs of each batch fit into one log entry. */
function* splitBySize(due: readonly Deadline[], source: DeadlineSource): Generator<DueBatch> {
  let batch: DueBatch = { due: [], jobBytes: 0 };
  for (const deadline of due) {
    const bytes = deadline.at === deadline.expiresAt ? 0 : source.valueBytes(deadline.key);
    if (batch.jobBytes > 0 && batch.jobBytes + bytes > releasedBytesMax) {
      yield batch;
      batch = { due: [], jobBytes: 0 };
    }
    batch.due.push(deadline);
    batch.jobBytes += bytes;
  }
  yield batch;
}

/** Returns whether the oldest unapplied entry has waited clearly longer than batching explains. */
function isTableBehind(context: ReplicaContext, replica: Replica): boolean {
  const oldest = replica.log.entryAt(replica.log.appliedSeq + 1);
  const waitedMs = oldest === undefined ? 0 : nextLogTime(context, replica) - readEntryTimestamp(oldest);
  return waitedMs > context.limits.applyDelayMs + 1_000;
}

function unappliedDeadlines(leader: LeaderState, commitSeq: number, through: number) {
  const due: Deadline[] = [];
  let earliest = Infinity;
  const add = (key: string) => {
    const metadata = latestChange(leader, key, commitSeq)?.metadata;
    const at = earliestDeadline(metadata);
    earliest = Math.min(earliest, at);
    if (at <= through) due.push({ at, key: keyStringToBytes(key), expiresAt: metadata?.expiresAt ?? 0 });
  };
  for (const key of leader.unapplied.keys()) add(key);
  for (const key of leader.renewals.keys()) if (!leader.unapplied.has(key)) add(key);
  return { due, earliest };
}

function latestChange(leader: LeaderState, key: string, commitSeq: number): UnappliedEntry | null {
  const write = latestEntryIn(leader.unapplied, key, commitSeq);
  const renewal = latestEntryIn(leader.renewals, key, commitSeq);
  return (renewal?.seq ?? 0) > (write?.seq ?? 0) ? renewal : write;
}

/** What a transaction does to the jobs of a queue: appends one, hands one out, gives one back. */
import type { EntryChange } from '../../protocol/entry-changes.js';
import { keyText } from '../../protocol/entry.js';
import { deadlineKey, dueKey, parseDeadline } from '../../protocol/expiry.js';
import type { Row } from '../../protocol/operation.js';
import { claimKey, claimName, jobKey } from '../../protocol/queue.js';
import type { TransactionOperation, TransactionRow } from '../../protocol/transaction.js';
import { assert } from '../../assert.js';
import { holds } from '../../rules.js';
import { expireAfter, isSameVersion, keepDeadline, remove } from './expiring.js';
import type { Moment } from './expiring.js';

type Change = Omit<EntryChange, 'version'>;

export interface JobChanges {
  changes: Change[];
  /** The job, where it was not named by whoever asked. */
  row?: TransactionRow;
}

/** Each key as the newest entry of the log leaves it. */
export interface KeyState {
  of(key: Uint8Array): Row | null;
}

const noValue = new Uint8Array(0);
/** Of jobs that are free again, in one entry; but one of them, however large it is. */
const freedBytesMax = 1024 * 1024;

/**
 * Returns the changes that add a job behind job number `lastNumber`, the last of its queue.
 *
 * @param isTaken - Returns whether another operation of the transaction names a key. Job keys are
 * predictable, and a log entry must change each key at most once.
 */
export function append(
  { key: queue, contentType, value }: TransactionOperation,
  lastNumber: number,
  { version }: Moment,
  isTaken: (key: string) => boolean,
): JobChanges {
  let key = jobKey(queue, version, lastNumber);
  for (let last = Math.max(lastNumber, version.seq); isTaken(keyText(key)); last += 1)
    key = jobKey(queue, version, last);
  return {
    changes: [{ kind: 'put', created: true, key, contentType, value }],
    row: { key, version, contentType: '', value: noValue },
  };
}

/** `job`: the oldest that nobody holds. */
export function claim(job: Uint8Array, ttlMs: number, state: KeyState, moment: Moment): JobChanges {
  const current = state.of(job);
  assert(current !== null, 'a job that is free is there');
  const isWritten = holds('claims-are-versions');
  const version = isWritten ? moment.version : current.version;
  const claimed = expireAfter(claimName(job), ttlMs, version, state.of(claimKey(job)), moment);
  return {
    changes: [...(isWritten ? writtenAnew(job, current, state, moment) : []), ...claimed],
    row: { key: job, ...current, version },
  };
}

/** More time for whoever holds this version of a job; null if nobody does. */
export function renewClaim(
  job: Uint8Array,
  ttlMs: number,
  current: Row | null,
  state: KeyState,
  moment: Moment,
): Change[] | null {
  const hidden = state.of(claimKey(job));
  if (hidden === null || current === null) return null;
  if (!isSameVersion(parseDeadline(hidden.value).version, current.version)) return null;
  return expireAfter(claimName(job), ttlMs, current.version, hidden, moment);
}

/**
 * The claim ends that was due at this time; 0: whichever there is. What is left of one whose job was written
 * or deleted since goes without a trace.
 */
export function release(job: Uint8Array, at: number, state: KeyState, moment: Moment): Change[] {
  const hidden = state.of(claimKey(job));
  const held = hidden === null ? null : parseDeadline(hidden.value);
  const wasRenewed = at !== 0 && held?.at !== at && holds('more-time-is-heard');
  if (held === null || wasRenewed) return at === 0 ? [] : [remove(dueKey(at, claimName(job)))];
  if (at > moment.logTime) return [];
  const current = state.of(job);
  const ended = [remove(claimKey(job)), remove(dueKey(held.at, claimName(job)))];
  if (current === null || !isSameVersion(current.version, held.version)) return ended;
  return [...ended, ...writtenAnew(job, current, state, moment)];
}

export function isTooMuch(before: readonly Change[], more: readonly Change[]): boolean {
  if (before.length === 0) return false;
  return [...before, ...more].reduce((sum, { value }) => sum + value.length, 0) > freedBytesMax;
}

/** The same value in a new version: whoever has the old one holds nothing any more. */
function writtenAnew(job: Uint8Array, current: Row, state: KeyState, moment: Moment): Change[] {
  const { contentType, value } = current;
  return [
    { kind: 'put', created: false, key: job, contentType, value },
    ...keepDeadline(job, current, state.of(deadlineKey(job)), moment),
  ];
}

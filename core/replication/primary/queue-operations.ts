/**
 * The state transitions of a job. Each returns the changes for one log entry, so each is atomic.
 *
 *   append ──▶ available ──claim──▶ claimed ──release, expiry──▶ available
 *      │           ▲                   ├──────defer────────────▶ delayed
 *      └─▶ delayed ┘                   └──last attempt failed──▶ dead-lettered ──redrive──▶ available
 *
 * Every transition writes the job in a new version. That invalidates the previous claim and wakes watchers.
 */
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { expiryRecordKey, expiryIndexKey, expiringKeyBytesMax } from '../../protocol/model/expiry.js';
import {
  jobAttemptCountKey,
  jobAttemptsExpiryName,
  jobAttemptCountRetentionMs,
  isJobDelayRecord,
  parseJobRecord,
  toExpiryRecord,
  type JobRecord,
} from '../../protocol/model/job-records.js';
import type { Row, Version } from '../../protocol/model/operation.js';
import {
  jobClaimRecordKey,
  jobClaimExpiryName,
  deadLetterKey,
  deadLetterToJobKey,
} from '../../protocol/model/queue.js';
import { backoffMs, decodeRetryPolicy, defaultRetryPolicy } from '../../protocol/model/retry-policy.js';
import type { TransactionOperation, TransactionRow } from '../../protocol/model/transaction.js';
import { assert } from '../../assert.js';
import { keyBytesUpperBound } from '../../limits.js';
import { isRuleEnabled } from '../../safety-rules.js';
import {
  isSameVersion,
  preserveExpiry,
  buildDeleteChange,
  replaceExpiry,
  type TransactionContext,
  type KeyState,
  getCurrentExpiryRecord,
  getStoredExpiryRecord,
  emptyValueBytes,
  type Change,
} from './ttl-operations.js';

export interface JobChanges {
  changes: Change[];
  /**
   * The job to return to the client. Set when a job is enqueued, claimed or moved, because the client does
   * not know the job's key in those cases.
   */
  row?: TransactionRow;
  /** For a claim, the number of times that the job has been delivered, including this time. */
  number?: number;
  isDeadLettered?: boolean;
}

/** The state against which an operation on a job is evaluated. */
interface JobState extends KeyState {
  /**
   * Returns whether a key is locked, or an operation of the transaction has it. A log entry may change each key
   * only once.
   */
  isReserved(key: string): boolean;
}

/**
 * An existing queue job with its current row, and the context in which an operation on the job is evaluated.
 */
interface Target {
  job: Uint8Array;
  current: Row;
  state: JobState;
}

type Progress = Pick<JobRecord, 'attempts' | 'delivery'>;

const undelivered: Progress = { attempts: 0, delivery: null };

/**
 * Size limit, in bytes, for a log entry that returns several jobs to their queues. It applies to the total
 * size of the values written. An entry with only one job may be larger.
 */
const freedBytesMax = 1024 * 1024;

/**
 * Returns the changes that add a job to a queue, under the key `job`. If `operation.by` is positive, the job
 * is hidden from consumers for that many milliseconds.
 */
export function enqueueJob(operation: TransactionOperation, job: Uint8Array, state: JobState): JobChanges {
  const { contentType, value, by } = operation;
  const { evaluation } = state;
  const isDelayed = by > 0 && isRuleEnabled('delayed-job-not-early');
  const delay = isDelayed ? writeRecord(jobClaimExpiryName(job), null, by, undelivered, evaluation) : [];
  return {
    changes: [{ kind: 'put', created: true, key: job, contentType, value }, ...delay],
    row: keyRow(job, evaluation),
  };
}

/**
 * Claims `job`, the first available job of a queue, for a consumer. The claim lasts for the operation's `by`
 * milliseconds.
 */
export function claimJob(operation: TransactionOperation, job: Uint8Array, state: JobState): JobChanges {
  const { key: queue, by, value } = operation;
  const current = state.of(job);
  assert(current !== null, 'an available job must exist');
  const target = { job, current, state };
  const attempts = attemptsOf(target) + 1;
  const delivery = { queueBytes: queue.length, policy: decodeRetryPolicy(value) };
  const isRewritten = isRuleEnabled('claim-changes-version');
  const version = isRewritten ? state.evaluation.version : current.version;
  const held = hold(target, by, { attempts, delivery }, version);
  return {
    changes: [...(isRewritten ? rewrite(target) : []), ...held],
    row: { key: job, ...current, version },
    number: attempts,
  };
}

/** Extends the claim on the current version of a job, but never shortens it. Returns null if there is none. */
export function renewClaim(job: Uint8Array, ttlMs: number, state: KeyState): Change[] | null {
  const held = getCurrentExpiryRecord(job, state, jobClaimExpiryName(job));
  if (held === null || isJobDelayRecord(held)) return null;
  const at = Math.max(held.at, Math.ceil(state.evaluation.logTime) + ttlMs);
  return replaceExpiry(jobClaimExpiryName(job), held, { ...held, at, ttlMs });
}

/**
 * Returns the changes that make a claimed or delayed job available to consumers again. A job that has used
 * all of its delivery attempts is moved to the dead-letter queue instead.
 *
 * The fields of the operation mean:
 *
 * - `by`: 0 to release the job immediately. Otherwise, the expected expiry time of the claim or delay. The
 *   job is then released only if that expiry time is still current and has passed.
 * - `value`: if not empty, the current delivery does not count as an attempt.
 */
export function releaseJob({ key: job, by: at, value }: TransactionOperation, state: JobState): JobChanges {
  const stored = state.of(jobClaimRecordKey(job));
  const held = stored === null ? null : parseJobRecord(stored.value);
  const wasRenewed = at !== 0 && held?.at !== at && isRuleEnabled('expiry-rechecks-ttl');
  if (held === null || wasRenewed)
    return { changes: at === 0 ? [] : [buildDeleteChange(expiryIndexKey(at, jobClaimExpiryName(job)))] };
  if (at > state.evaluation.logTime) return { changes: [] };
  const current = state.of(job);
  // Only expiry removes an obsolete record. A client would take that entry's version for the job's.
  if (current === null || !isSameVersion(current.version, held.version))
    return { changes: at === 0 ? [] : removeRecord(jobClaimExpiryName(job), state) };
  const target = { job, current, state };
  if (value.length > 0 && held.delivery !== null) return makeAvailable(target, held.attempts - 1);
  return deadLetterIfExhausted(target, held) ?? makeAvailable(target, held.attempts);
}

/**
 * Returns the changes that end a consumer's claim on a job and delay the job's next delivery. A job that has
 * used all of its delivery attempts is moved to the dead-letter queue instead.
 *
 * The fields of the operation mean:
 *
 * - `by`: the delay in milliseconds.
 * - `value`: if not empty, the delay is the backoff of the retry policy, and `by` is ignored.
 * - `min`: a lower bound for the job's count of delivery attempts.
 */
export function deferJob({ key: job, by, value, min }: TransactionOperation, state: JobState): JobChanges {
  const current = state.of(job);
  if (current === null) return { changes: [] };
  const target = { job, current, state };
  const held = recordFor(current, state.of(jobClaimRecordKey(job)));
  const attempts = Math.max(attemptsOf(target), min ?? 0);
  const delayMs = value.length > 0 ? backoffMs(held?.delivery?.policy ?? defaultRetryPolicy, attempts) : by;
  return deadLetterIfExhausted(target, held && { ...held, attempts }) ?? delay(target, delayMs, attempts);
}

/** Delays a job that an earlier operation of the transaction has written, by `by` milliseconds. */
export function delayWrittenJob({ key: job, by }: TransactionOperation, state: JobState): JobChanges {
  const stored = state.of(jobClaimRecordKey(job));
  return { changes: writeRecord(jobClaimExpiryName(job), stored, by, undelivered, state.evaluation) };
}

/** Moves a dead-lettered job back to its original key. Returns null if it cannot, or if that key exists. */
export function redriveJob(job: Uint8Array, state: JobState): JobChanges | null {
  const [current, original] = [state.of(job), deadLetterToJobKey(job)];
  if (current === null || original === null || state.of(original) !== null) return null;
  const changes = move({ job, current, state }, original);
  return changes === null ? null : { changes, row: keyRow(original, state.evaluation) };
}

/**
 * Returns whether a log entry that releases queue jobs would exceed its size limit if one more job were
 * added. The first job always fits.
 *
 * @param before - The changes that are already in the entry.
 * @param more - The changes for the additional job.
 */
export function exceedsEntrySize(before: readonly Change[], more: readonly Change[]): boolean {
  if (before.length === 0) return false;
  return [...before, ...more].reduce((sum, { value }) => sum + value.length, 0) > freedBytesMax;
}

/** Dead-letters a job whose last permitted attempt has failed. Returns null if it has attempts left. */
function deadLetterIfExhausted(target: Target, held: JobRecord | null): JobChanges | null {
  const { attempts = 0, delivery = null } = held ?? {};
  if (delivery === null || !isRuleEnabled('attempts-are-limited')) return null;
  const { queueBytes, policy } = delivery;
  if (policy.maxAttempts === 0 || attempts < policy.maxAttempts) return null;
  const { job, state } = target;
  const key = deadLetterKey(job, queueBytes, state.evaluation.version);
  const moved = move(target, key);
  // A job that cannot be moved stays in the queue, and must not block it.
  if (moved === null) return delay(target, policy.maxRetryAfterMs, attempts);
  const changes = [...moved, ...removeRecord(jobClaimExpiryName(job), state)];
  return { changes, row: keyRow(key, state.evaluation), isDeadLettered: true };
}

/**
 * Returns the changes that rename a queue job to `key`, preserving its TTL. `key` must not exist yet.
 *
 * Returns null if `key` is too long or locked, or if another operation of the transaction uses it.
 */
function move({ job, current, state }: Target, key: Uint8Array): Change[] | null {
  const expiry = getCurrentExpiryRecord(job, state);
  if (key.length > (expiry === null ? keyBytesUpperBound : expiringKeyBytesMax)) return null;
  if (state.isReserved(toKeyString(key))) return null;
  const { contentType, value } = current;
  const created: Change = { kind: 'put', created: true, key, contentType, value };
  const changes = isRuleEnabled('dead-letter-keeps-job')
    ? [buildDeleteChange(job), created]
    : [buildDeleteChange(job)];
  if (expiry === null) return changes;
  const moved = { ...expiry, version: state.evaluation.version };
  return [...changes, ...replaceExpiry(key, getStoredExpiryRecord(key, state), moved)];
}

function delay(target: Target, delayMs: number, attempts: number): JobChanges {
  if (delayMs === 0) return makeAvailable(target, attempts);
  const held = hold(target, delayMs, { attempts, delivery: null }, target.state.evaluation.version);
  return { changes: [...rewrite(target), ...held] };
}

/**
 * Returns the changes that hide a queue job from consumers for `ttlMs` milliseconds. They write the job's
 * claim record, an internal row that also stores the number of delivery attempts. Any separate row with that
 * number is therefore deleted.
 */
function hold({ job, state }: Target, ttlMs: number, progress: Progress, version: Version): Change[] {
  const evaluation = { ...state.evaluation, version };
  return [
    ...writeRecord(jobClaimExpiryName(job), state.of(jobClaimRecordKey(job)), ttlMs, progress, evaluation),
    ...removeRecord(jobAttemptsExpiryName(job), state),
  ];
}

function makeAvailable(target: Target, attempts: number): JobChanges {
  const { job, state } = target;
  const changes = [...removeRecord(jobClaimExpiryName(job), state), ...rewrite(target)];
  if (attempts === 0 || !isRuleEnabled('attempts-are-counted')) return { changes };
  const [stored, progress] = [state.of(jobAttemptCountKey(job)), { attempts, delivery: null }];
  const count = writeRecord(
    jobAttemptsExpiryName(job),
    stored,
    jobAttemptCountRetentionMs,
    progress,
    state.evaluation,
  );
  return { changes: [...changes, ...count] };
}

/**
 * Returns the changes that give a queue job a new version without changing its value. The job's TTL is
 * preserved.
 */
function rewrite({ job, current, state }: Target): Change[] {
  const { contentType, value } = current;
  return [{ kind: 'put', created: false, key: job, contentType, value }, ...preserveExpiry(job, state)];
}

function attemptsOf({ job, current, state }: Target): number {
  const record =
    recordFor(current, state.of(jobClaimRecordKey(job))) ??
    recordFor(current, state.of(jobAttemptCountKey(job)));
  return record?.attempts ?? 0;
}

/**
 * Parses an internal row that stores the claim or the delivery count of a queue job. Returns null if the row
 * is missing or belongs to a different version of the job.
 *
 * @param current - The current row of the job itself.
 * @param stored - The internal row to parse.
 */
function recordFor(current: Row | null, stored: Row | null): JobRecord | null {
  const record = stored === null ? null : parseJobRecord(stored.value);
  return record !== null && isSameVersion(current?.version, record.version) ? record : null;
}

function writeRecord(
  name: Uint8Array,
  stored: Row | null,
  ttlMs: number,
  progress: Progress,
  { logTime, version }: TransactionContext,
): Change[] {
  const record = { at: Math.ceil(logTime) + ttlMs, ttlMs, version, ...progress };
  return replaceExpiry(name, stored === null ? null : parseJobRecord(stored.value), toExpiryRecord(record));
}

function removeRecord(name: Uint8Array, state: KeyState): Change[] {
  const record = getStoredExpiryRecord(name, state);
  if (record === null) return [];
  return [buildDeleteChange(expiryRecordKey(name)), buildDeleteChange(expiryIndexKey(record.at, name))];
}

function keyRow(key: Uint8Array, { version }: TransactionContext): TransactionRow {
  return { key, version, contentType: '', value: emptyValueBytes };
}

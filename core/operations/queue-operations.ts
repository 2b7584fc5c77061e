/**
 * The state transitions of a job. Each returns the changes for one log entry, so each is atomic.
 *
 *  enqueue ──▶ available ──claim──▶ claimed ──release, expiry──▶ available
 *      │           ▲                   ├──release with a delay─▶ delayed
 *      └─▶ delayed ┘                   └──last attempt failed──▶ dead-lettered ──redrive──▶ available
 *
 * Every transition writes the job in a new version. That invalidates the previous claim and wakes watchers.
 */
import { rangeOfPrefix } from '../protocol/model/key-range.js';
import { buildDeleteChange, emptyValueBytes, type Change } from '../protocol/wire/log-entry-changes.js';
import { toKeyString } from '../protocol/wire/log-entry.js';
import { expiryRecordKey, expiryIndexKey, expiringKeyBytesMax } from '../protocol/model/expiry.js';
import {
  jobAttemptCountKey,
  jobAttemptsExpiryName,
  jobAttemptCountRetentionMs,
  isJobDelayRecord,
  parseJobRecord,
  toExpiryRecord,
  type JobRecord,
} from '../protocol/model/job-records.js';
import { isSameVersion, type Row, type Version } from '../protocol/model/operation.js';
import {
  jobClaimRecordKey,
  jobClaimExpiryName,
  deadLetterKey,
  deadLetterToJobKey,
  jobKey,
  keyStringToBytes,
  maxQueueNameBytes,
} from '../protocol/model/queue.js';
import { backoffMs, defaultRetryPolicy } from '../protocol/model/retry-policy.js';
import { assert } from '../assert.js';
import { keyBytesUpperBound } from '../limits.js';
import { hasHashTag } from '../ring/hash.js';
import { isRuleEnabled } from '../safety-rules.js';
import { KeyView, lockKey, readValue, type KeyRead, type OperationDefinition } from './definition.js';
import {
  preserveExpiry,
  replaceExpiry,
  getCurrentExpiryRecord,
  getStoredExpiryRecord,
  readExpiry,
} from './ttl-operations.js';

interface JobChanges {
  changes: Change[];
  /** The job's new key, if it was moved to the dead-letter queue. */
  deadLetter?: Uint8Array;
}

/**
 * An existing queue job with its current row, and the context in which an operation on the job is evaluated.
 */
interface Target {
  job: Uint8Array;
  current: Row;
  view: KeyView;
}

type Progress = Pick<JobRecord, 'attempts' | 'delivery'>;

const undelivered: Progress = { attempts: 0, delivery: null };

/**
 * Size limit, in bytes, for a log entry that returns several jobs to their queues. It applies to the total
 * size of the values written. An entry with only one job may be larger.
 */
const freedBytesMax = 1024 * 1024;

/** Adds a job to the end of a queue. */
export const enqueueJob: OperationDefinition<'enqueue'> = {
  readSet: () => [],
  // The name of the queue is locked, so that jobs are numbered in commit order.
  locks: lockKey,
  isValidAcrossPartitions: ({ key }) => hasHashTag(key) && key.length <= maxQueueNameBytes,

  evaluate({ type, key: queue, contentType, value, delayMs }, view) {
    const job = nextJobKey(queue, view);
    const changes: Change[] = [{ kind: 'put', created: true, key: job, contentType, value }];
    if (delayMs > 0 && isRuleEnabled('delayed-job-not-early'))
      changes.push(...writeRecord(jobClaimExpiryName(job), null, delayMs, undelivered, view));
    return { changes, result: { type, job } };
  },
};

/** Delivers the first available job of a queue. */
export const claimJob: OperationDefinition<'claim'> = {
  readSet: () => [],
  // Any key with the prefix may be or become the first job. The range includes the name of the queue.
  locks: ({ key }) => ({ ranges: [rangeOfPrefix(key)] }),
  // A retry reads the value from the job's key.
  toStoredResult: ({ type, job }) => ({ type, job: job && { ...job, value: emptyValueBytes } }),

  evaluate({ type, key: queue, durationMs, policy }, view) {
    const first = view.partition.queues.firstJob(toKeyString(queue));
    if (first === undefined) return { changes: [], result: { type, job: null } };
    const job = keyStringToBytes(first);
    const current = view.get(job);
    assert(current !== null, 'an available job must exist');
    const target = { job, current, view };
    const attempts = attemptsOf(target) + 1;
    const delivery = { queueBytes: queue.length, policy };
    const isRewritten = isRuleEnabled('claim-changes-version');
    const version = isRewritten ? view.version : current.version;
    const held = hold(target, durationMs, { attempts, delivery }, version);
    return {
      changes: [...(isRewritten ? rewrite(target) : []), ...held],
      result: { type, job: { ...current, key: job, version, attempt: attempts } },
    };
  },
};

/** Ends the claim on a job. A job that has used all of its attempts is moved to the dead-letter queue. */
export const releaseJob: OperationDefinition<'release'> = {
  readSet: readJob,
  locks: lockKey,

  evaluate({ type, key, retry, minAttempt }, view) {
    const { changes, deadLetter = null } =
      retry === 0 || retry === 'cancel'
        ? endClaim(key, 0, retry === 'cancel', view)
        : deferJob(key, retry, minAttempt, view);
    return { changes, result: { type, deadLetter } };
  },
};

/** Ends the claim or the delay of a job if its expiry time is still `expiresAt` and has passed. */
export const releaseExpiredJob: OperationDefinition<'releaseExpired'> = {
  readSet: readJob,
  locks: lockKey,

  evaluate({ type, key, expiresAt }, view) {
    const { changes, deadLetter = null } = endClaim(key, expiresAt, false, view);
    // A skipped release is still due, and a later entry will perform it.
    if (exceedsEntrySize(view.changes, changes)) return { changes: [], result: { type, deadLetter: null } };
    return { changes, result: { type, deadLetter } };
  },
};

/** Moves a dead-lettered job back to its original key. Fails if that key exists. */
export const redriveJob: OperationDefinition<'redrive'> = {
  readSet: ({ key }) => [...readJob({ key }), ...readExpiry({ key: deadLetterToJobKey(key) ?? key })],
  locks: ({ key }) => ({ exclusive: [key, deadLetterToJobKey(key) ?? key] }),

  evaluate({ type, key: job }, view) {
    const [current, original] = [view.get(job), deadLetterToJobKey(job)];
    if (current === null || original === null || view.get(original) !== null) return 'condition';
    const changes = move({ job, current, view }, original);
    return changes === null ? 'condition' : { changes, result: { type } };
  },
};

function readJob({ key }: { key: Uint8Array }): KeyRead[] {
  return [key, expiryRecordKey(key), jobClaimRecordKey(key), jobAttemptCountKey(key)].map(readValue);
}

/** Generates a key that sorts after all jobs of a queue, including those that the transaction has added. */
function nextJobKey(queue: Uint8Array, view: KeyView): Uint8Array {
  const { version, jobNumbers } = view;
  const name = toKeyString(queue);
  const last = jobNumbers.get(name) ?? view.partition.queues.lastJobNumber(name) ?? 0;
  let number = Math.max(version.seq, last + 1);
  // Job keys are predictable, so another operation or transaction may name this one.
  while (view.isReserved(toKeyString(jobKey(queue, version, number - 1)))) number += 1;
  jobNumbers.set(name, number);
  return jobKey(queue, version, number - 1);
}

/** Extends the claim on the current version of a job, but never shortens it. Returns null if there is none. */
export function renewClaim(job: Uint8Array, ttlMs: number, view: KeyView): Change[] | null {
  const held = getCurrentExpiryRecord(job, view, jobClaimExpiryName(job));
  if (held === null || isJobDelayRecord(held)) return null;
  const at = Math.max(held.at, Math.ceil(view.logTime) + ttlMs);
  return replaceExpiry(jobClaimExpiryName(job), held, { ...held, at, ttlMs });
}

/**
 * Returns the changes that make a claimed or delayed job available to consumers again. A job that has used
 * all of its delivery attempts is moved to the dead-letter queue instead.
 *
 * @param at - The expiry time that must be current and have passed, or 0 to release the job immediately.
 */
function endClaim(job: Uint8Array, at: number, isCanceled: boolean, view: KeyView): JobChanges {
  const stored = view.get(jobClaimRecordKey(job));
  const held = stored === null ? null : parseJobRecord(stored.value);
  const wasRenewed = at !== 0 && held?.at !== at && isRuleEnabled('expiry-rechecks-ttl');
  if (held === null || wasRenewed)
    return { changes: at === 0 ? [] : [buildDeleteChange(expiryIndexKey(at, jobClaimExpiryName(job)))] };
  if (at > view.logTime) return { changes: [] };
  const current = view.get(job);
  // Only expiry removes an obsolete record. A client would take that entry's version for the job's.
  if (current === null || !isSameVersion(current.version, held.version))
    return { changes: at === 0 ? [] : removeRecord(jobClaimExpiryName(job), view) };
  const target = { job, current, view };
  if (isCanceled && held.delivery !== null) return makeAvailable(target, held.attempts - 1);
  return deadLetterIfExhausted(target, held) ?? makeAvailable(target, held.attempts);
}

/**
 * Returns the changes that end a consumer's claim on a job and delay the job's next delivery. A job that has
 * used all of its delivery attempts is moved to the dead-letter queue instead.
 */
function deferJob(job: Uint8Array, retry: number | 'backoff', minAttempt: number, view: KeyView): JobChanges {
  const current = view.get(job);
  if (current === null) return { changes: [] };
  const target = { job, current, view };
  const held = recordFor(current, view.get(jobClaimRecordKey(job)));
  const attempts = Math.max(attemptsOf(target), minAttempt);
  const delayMs =
    retry === 'backoff' ? backoffMs(held?.delivery?.policy ?? defaultRetryPolicy, attempts) : retry;
  return deadLetterIfExhausted(target, held && { ...held, attempts }) ?? delay(target, delayMs, attempts);
}

/** Returns the changes that delay a job that is being written by a put. */
export function delayWrittenJob(job: Uint8Array, delayMs: number, view: KeyView): Change[] {
  return writeRecord(jobClaimExpiryName(job), view.get(jobClaimRecordKey(job)), delayMs, undelivered, view);
}

/**
 * Returns whether a log entry that releases queue jobs would exceed its size limit if one more job were
 * added. The first job always fits.
 *
 * @param before - The changes that are already in the entry.
 * @param more - The changes for the additional job.
 */
function exceedsEntrySize(before: readonly Change[], more: readonly Change[]): boolean {
  if (before.length === 0) return false;
  return [...before, ...more].reduce((sum, { value }) => sum + value.length, 0) > freedBytesMax;
}

/** Dead-letters a job whose last permitted attempt has failed. Returns null if it has attempts left. */
function deadLetterIfExhausted(target: Target, held: JobRecord | null): JobChanges | null {
  const { attempts = 0, delivery = null } = held ?? {};
  if (delivery === null || !isRuleEnabled('attempts-are-limited')) return null;
  const { queueBytes, policy } = delivery;
  if (policy.maxAttempts === 0 || attempts < policy.maxAttempts) return null;
  const { job, view } = target;
  const key = deadLetterKey(job, queueBytes, view.version);
  const moved = move(target, key);
  // A job that cannot be moved stays in the queue, and must not block it.
  if (moved === null) return delay(target, policy.maxRetryAfterMs, attempts);
  const changes = [...moved, ...removeRecord(jobClaimExpiryName(job), view)];
  return { changes, deadLetter: key };
}

/**
 * Returns the changes that rename a queue job to `key`, preserving its TTL. `key` must not exist yet.
 *
 * Returns null if `key` is too long or locked, or if another operation of the transaction uses it.
 */
function move({ job, current, view }: Target, key: Uint8Array): Change[] | null {
  const expiry = getCurrentExpiryRecord(job, view);
  if (key.length > (expiry === null ? keyBytesUpperBound : expiringKeyBytesMax)) return null;
  if (view.isReserved(toKeyString(key))) return null;
  const { contentType, value } = current;
  const created: Change = { kind: 'put', created: true, key, contentType, value };
  const changes = isRuleEnabled('dead-letter-keeps-job')
    ? [buildDeleteChange(job), created]
    : [buildDeleteChange(job)];
  if (expiry === null) return changes;
  const moved = { ...expiry, version: view.version };
  return [...changes, ...replaceExpiry(key, getStoredExpiryRecord(key, view), moved)];
}

function delay(target: Target, delayMs: number, attempts: number): JobChanges {
  if (delayMs === 0) return makeAvailable(target, attempts);
  const held = hold(target, delayMs, { attempts, delivery: null }, target.view.version);
  return { changes: [...rewrite(target), ...held] };
}

/**
 * Returns the changes that hide a queue job from consumers for `ttlMs` milliseconds. They write the job's
 * claim record, an internal row that also stores the number of delivery attempts. Any separate row with that
 * number is therefore deleted.
 */
function hold({ job, view }: Target, ttlMs: number, progress: Progress, version: Version): Change[] {
  const evaluation = { logTime: view.logTime, version };
  return [
    ...writeRecord(jobClaimExpiryName(job), view.get(jobClaimRecordKey(job)), ttlMs, progress, evaluation),
    ...removeRecord(jobAttemptsExpiryName(job), view),
  ];
}

function makeAvailable(target: Target, attempts: number): JobChanges {
  const { job, view } = target;
  const changes = [...removeRecord(jobClaimExpiryName(job), view), ...rewrite(target)];
  if (attempts === 0 || !isRuleEnabled('attempts-are-counted')) return { changes };
  const [stored, progress] = [view.get(jobAttemptCountKey(job)), { attempts, delivery: null }];
  const count = writeRecord(jobAttemptsExpiryName(job), stored, jobAttemptCountRetentionMs, progress, view);
  return { changes: [...changes, ...count] };
}

/**
 * Returns the changes that give a queue job a new version without changing its value. The job's TTL is
 * preserved.
 */
function rewrite({ job, current, view }: Target): Change[] {
  const { contentType, value } = current;
  return [{ kind: 'put', created: false, key: job, contentType, value }, ...preserveExpiry(job, view)];
}

function attemptsOf({ job, current, view }: Target): number {
  const record =
    recordFor(current, view.get(jobClaimRecordKey(job))) ??
    recordFor(current, view.get(jobAttemptCountKey(job)));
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
  { logTime, version }: Pick<KeyView, 'logTime' | 'version'>,
): Change[] {
  const record = { at: Math.ceil(logTime) + ttlMs, ttlMs, version, ...progress };
  return replaceExpiry(name, stored === null ? null : parseJobRecord(stored.value), toExpiryRecord(record));
}

function removeRecord(name: Uint8Array, view: KeyView): Change[] {
  const record = getStoredExpiryRecord(name, view);
  if (record === null) return [];
  return [buildDeleteChange(expiryRecordKey(name)), buildDeleteChange(expiryIndexKey(record.at, name))];
}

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
import {
  type JobRecord,
  encodeJobRecord,
  isJobUnavailable,
  jobRecordOf,
} from '../protocol/model/job-records.js';
import type { Row } from '../protocol/model/operation.js';
import {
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
import {
  KeyView,
  lockKey,
  readValue,
  type KeyRead,
  type OperationDefinition,
  readMetadataOf,
} from './definition.js';
import { createMetadata } from '../protocol/model/row-metadata.js';
import { metadataOfPut } from './key-operations.js';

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
    const put = { key: job, delayMs: isRuleEnabled('delayed-job-not-early') ? delayMs : 0 };
    const metadata = metadataOfPut(put, view.logTime);
    const changes: Change[] = [{ kind: 'put', created: true, key: job, contentType, value, metadata }];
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
    const attempts = jobRecordOf(current.metadata).attempts + 1;
    const delivery = { queueBytes: queue.length, policy };
    const isRewritten = isRuleEnabled('claim-changes-version');
    const version = isRewritten ? view.version : current.version;
    const held = rewrite(target, durationMs, { attempts, delivery });
    return {
      changes: [isRewritten ? held : { ...held, kind: 'renew' }],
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
  readSet: ({ key }) => [...readJob({ key }), ...readMetadataOf({ key: deadLetterToJobKey(key) ?? key })],
  locks: ({ key }) => ({ exclusive: [key, deadLetterToJobKey(key) ?? key] }),

  evaluate({ type, key: job }, view) {
    const [current, original] = [view.get(job), deadLetterToJobKey(job)];
    if (current === null || original === null || view.get(original) !== null) return 'condition';
    const changes = move({ job, current, view }, original);
    return changes === null ? 'condition' : { changes, result: { type } };
  },
};

function readJob({ key }: { key: Uint8Array }): KeyRead[] {
  return [readValue(key)];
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

/**
 * Returns the changes that make a claimed or delayed job available to consumers again. A job that has used
 * all of its delivery attempts is moved to the dead-letter queue instead.
 *
 * @param at - The expiry time that must be current and have passed, or 0 to release the job immediately.
 */
function endClaim(job: Uint8Array, at: number, isCanceled: boolean, view: KeyView): JobChanges {
  const current = view.get(job);
  if (current === null || !isJobUnavailable(current.metadata) || at > view.logTime) return { changes: [] };
  if (at !== 0 && current.metadata.releaseAt !== at && isRuleEnabled('expiry-rechecks-ttl'))
    return { changes: [] };
  const held = jobRecordOf(current.metadata);
  const target = { job, current, view };
  if (isCanceled && held.delivery !== null) return delay(target, 0, held.attempts - 1);
  return deadLetterIfExhausted(target, held) ?? delay(target, 0, held.attempts);
}

/**
 * Returns the changes that end a consumer's claim on a job and delay the job's next delivery. A job that has
 * used all of its delivery attempts is moved to the dead-letter queue instead.
 */
function deferJob(job: Uint8Array, retry: number | 'backoff', minAttempt: number, view: KeyView): JobChanges {
  const current = view.get(job);
  if (current === null) return { changes: [] };
  const target = { job, current, view };
  const held = jobRecordOf(current.metadata);
  const attempts = Math.max(jobRecordOf(current.metadata).attempts, minAttempt);
  const delayMs =
    retry === 'backoff' ? backoffMs(held.delivery?.policy ?? defaultRetryPolicy, attempts) : retry;
  return deadLetterIfExhausted(target, { ...held, attempts }) ?? delay(target, delayMs, attempts);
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
  return { changes: moved, deadLetter: key };
}

/**
 * Returns the changes that rename a queue job to `key`, preserving its TTL. `key` must not exist yet.
 *
 * Returns null if `key` is too long or locked, or if another operation of the transaction uses it.
 */
function move({ job, current, view }: Target, key: Uint8Array): Change[] | null {
  if (key.length > keyBytesUpperBound || view.isReserved(toKeyString(key))) return null;
  const { contentType, value } = current;
  const metadata = metadataOfPut({ key, ttlMs: 'keep' }, view.logTime, current.metadata);
  const created: Change = { kind: 'put', created: true, key, contentType, value, metadata };
  return isRuleEnabled('dead-letter-keeps-job')
    ? [buildDeleteChange(job), created]
    : [buildDeleteChange(job)];
}

function delay(target: Target, delayMs: number, attempts: number): JobChanges {
  const isCounted = delayMs > 0 || isRuleEnabled('attempts-are-counted');
  return { changes: [rewrite(target, delayMs, { attempts: isCounted ? attempts : 0, delivery: null })] };
}

/** Returns the change that gives a job a new version and state, and hides it from consumers for `holdMs`. */
function rewrite({ job, current, view }: Target, holdMs: number, record: JobRecord): Change {
  const { contentType, value } = current;
  const releaseAt = holdMs > 0 ? view.logTime + holdMs : 0;
  const metadata = createMetadata(current.metadata?.expiresAt, releaseAt, encodeJobRecord(record));
  return { kind: 'put', created: false, key: job, contentType, value, metadata };
}

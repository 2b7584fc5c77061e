/**
 * The state transitions of a job. Each returns the changes for one log entry, so each is atomic.
 *
 *  enqueue ──▶ ready ──claim──▶ claimed ──release, expiry──▶ ready
 *      │         ▲                 ├──release with a delay─▶ delayed
 *      └─▶ delayed                 └──last attempt failed──▶ dead-lettered ──redrive──▶ ready
 *
 * Every transition writes the job in a new version. That invalidates the previous claim and wakes watchers.
 */
import type { OperationOf } from '../protocol/model/transaction-operations.js';
import { buildDeleteChange, emptyValueBytes, type Change } from '../protocol/wire/log-entry-changes.js';
import { toKeyString, keyStringToBytes } from '../protocol/wire/log-entry.js';
import {
  encodeJobRecord,
  isJobUnavailable,
  jobRecordOf,
  type JobRecord,
} from '../protocol/model/job-records.js';
import type { Row } from '../protocol/model/operation.js';
import {
  deadLetterKey,
  deadLetterToJobKey,
  jobKey,
  maxQueueNameBytes,
  deadLetterQueueOf,
  releasedBytesMax,
} from '../protocol/model/queue.js';
import { backoffMs, defaultRetryPolicy } from '../protocol/model/retry-policy.js';
import { assert } from '../assert.js';
import { keyBytesUpperBound } from '../limits.js';
import { hasHashTag } from '../ring/hash.js';
import { isRuleEnabled } from '../safety-rules.js';
import {
  lockKey,
  readValue,
  readMetadataOf,
  type KeyRead,
  type KeyView,
  type OperationDefinition,
} from './definition.js';
import { createMetadata } from '../protocol/model/row-metadata.js';
import { metadataOfPut } from './key-operations.js';

/** The effect of a release. `deadLetter` is the job's new key if it has moved to the dead-letter queue. */
interface Release {
  changes: Change[];
  deadLetter: Uint8Array | null;
}

const unchanged: Release = { changes: [], deadLetter: null };

/**
 * An existing queue job with its current row, and the context in which an operation on the job is evaluated.
 */
interface Target {
  job: Uint8Array;
  current: Row;
  view: KeyView;
}

/** Adds a job to the end of a queue. */
export const enqueueJob: OperationDefinition<'enqueue'> = {
  readSet: () => [],
  indexRead: 'tail',
  // Enqueues commute. A transaction locks only the keys that it generates.
  locks: () => ({}),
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
  indexRead: 'head',
  writeClass: 'update',
  // A prepared job may be committed already, so a claim must neither overtake it nor report an empty queue.
  // Jobs that are prepared later sort behind the first one, so they cannot starve the claim.
  locks({ key }, heads) {
    const head = heads?.get(toKeyString(key));
    if (head === undefined) return { queues: [toKeyString(key)] };
    return { exclusive: [keyStringToBytes(head.preparedAhead ?? head.job)] };
  },
  // A retry reads the value from the job's key.
  toStoredResult: ({ type, job }) => ({ type, job: job && { ...job, value: emptyValueBytes } }),

  evaluate({ type, key: queue, durationMs, policy }, view) {
    const first = view.partition.index?.head.get(toKeyString(queue))?.job;
    if (first === undefined) return { changes: [], result: { type, job: null } };
    const job = keyStringToBytes(first);
    const current = view.get(job);
    assert(current !== null, 'an available job must exist');
    const target = { job, current, view };
    const attempts = (jobRecordOf(current.metadata)?.attempts ?? 0) + 1;
    const isRewritten = isRuleEnabled('claim-changes-version');
    const version = isRewritten ? view.version : current.version;
    const held = rewrite(target, durationMs, { attempts, policy });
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
  writeClass: 'update',

  evaluate({ type, key, retry, minAttempt }, view) {
    const { changes, deadLetter } = release(key, retry, minAttempt, view);
    return { changes, result: { type, deadLetter } };
  },
};

/** Ends the claim or the delay of a job if its expiry time is still `expiresAt` and has passed. */
export const releaseExpiredJob: OperationDefinition<'releaseExpired'> = {
  readSet: readJob,
  locks: lockKey,
  // It frees the space that the claim has used.
  writeClass: 'delete',

  evaluate({ type, key, expiresAt }, view) {
    const isCurrent =
      view.get(key)?.metadata?.releaseAt === expiresAt || !isRuleEnabled('expiry-rechecks-ttl');
    const { changes, deadLetter } =
      isCurrent && expiresAt <= view.logTime ? release(key, 0, 0, view) : unchanged;
    // A skipped release is still due, and a later entry will perform it.
    if (exceedsEntrySize(view.changes, changes)) return { changes: [], result: { type, deadLetter: null } };
    return { changes, result: { type, deadLetter } };
  },
};

/** Moves a dead-lettered job back to its original key. Fails if that key exists. */
export const redriveJob: OperationDefinition<'redrive'> = {
  readSet: ({ key }) => [...readJob({ key }), ...readMetadataOf({ key: deadLetterToJobKey(key) ?? key })],
  locks: ({ key }) => ({ exclusive: [key, deadLetterToJobKey(key) ?? key] }),
  writeClass: 'update',

  evaluate({ type, key: job }, view) {
    const [current, original] = [view.get(job), deadLetterToJobKey(job)];
    if (current === null || original === null || view.get(original) !== null) return 'condition';
    const changes = move({ job, current, view }, original);
    return changes === null ? 'condition' : { changes, result: { type } };
  },
};

/** Counts the jobs of a queue by state. */
export const queueStats: OperationDefinition<'queueStats'> = {
  readSet: () => [],
  indexRead: 'summary',
  locks: ({ key }) => ({ queues: [toKeyString(key), deadLetterQueueOf(toKeyString(key))] }),
  writeClass: 'read',

  evaluate({ type, key }, { partition, logTime }) {
    const queue = toKeyString(key);
    const [live, letters] = [queue, deadLetterQueueOf(queue)].map((name) =>
      partition.index?.summary.get(name),
    );
    assert(live !== undefined && letters !== undefined, 'the index must have been read');
    const { oldestReadyAt, ...counts } = live;
    const dead = letters.ready + letters.delayed + letters.claimed;
    const oldestReadyAgeMs = Math.max(0, logTime - oldestReadyAt);
    return { changes: [], result: { type, ...counts, dead, oldestReadyAgeMs } };
  },
};

function readJob({ key }: { key: Uint8Array }): KeyRead[] {
  return [readValue(key)];
}

/** Generates a key that sorts after all jobs of a queue, including those that the transaction has added. */
function nextJobKey(queue: Uint8Array, view: KeyView): Uint8Array {
  const { version, jobNumbers } = view;
  const name = toKeyString(queue);
  const last = jobNumbers.get(name) ?? view.partition.index?.tail.get(name) ?? 0;
  let number = Math.max(version.seq, last + 1);
  // Job keys are predictable, so another operation or transaction may name this one.
  while (view.isReserved(jobKey(name, version, number))) number += 1;
  jobNumbers.set(name, number);
  return keyStringToBytes(jobKey(name, version, number));
}

/** Ends the claim or the delay of a job, and schedules its next delivery unless its attempts are used up. */
function release(
  job: Uint8Array,
  retry: OperationOf<'release'>['retry'],
  minAttempt: number,
  view: KeyView,
): Release {
  const current = view.get(job);
  const record = jobRecordOf(current?.metadata);
  if (current === null || record === null) return unchanged;
  if ((retry === 0 || retry === 'cancel') && !isJobUnavailable(current.metadata)) return unchanged;
  const target = { job, current, view };
  const { policy } = record;
  const attempts = Math.max(record.attempts, minAttempt);
  if (retry === 'cancel') return delay(target, 0, policy === null ? attempts : attempts - 1);
  const isExhausted = policy !== null && policy.maxAttempts > 0 && attempts >= policy.maxAttempts;
  if (!isExhausted || !isRuleEnabled('attempts-are-limited'))
    return delay(
      target,
      retry === 'backoff' ? backoffMs(policy ?? defaultRetryPolicy, attempts) : retry,
      attempts,
    );
  const deadLetter = deadLetterKey(job, view.version);
  const changes = move(target, deadLetter);
  // A job that cannot be moved stays in the queue, and must not block it.
  return changes === null ? delay(target, policy.maxRetryAfterMs, attempts) : { changes, deadLetter };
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
  return [...before, ...more].reduce((sum, { value }) => sum + value.length, 0) > releasedBytesMax;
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

function delay(target: Target, delayMs: number, attempts: number): Release {
  const isCounted = delayMs > 0 || isRuleEnabled('attempts-are-counted');
  return {
    changes: [rewrite(target, delayMs, { attempts: isCounted ? attempts : 0, policy: null })],
    deadLetter: null,
  };
}

/** Returns the change that gives a job a new version and state, and hides it from consumers for `holdMs`. */
function rewrite({ job, current, view }: Target, holdMs: number, record: Omit<JobRecord, 'since'>): Change {
  const { contentType, value } = current;
  const releaseAt = holdMs > 0 ? view.logTime + holdMs : 0;
  const metadata = createMetadata(
    current.metadata?.expiresAt,
    releaseAt,
    encodeJobRecord({ ...record, since: view.logTime }),
  );
  return { kind: 'put', created: false, key: job, contentType, value, metadata };
}

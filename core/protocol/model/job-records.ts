/**
 * The internal records that track the deliveries of a job. Both have the form of an expiry record
 * (`expiry.ts`), with extra fields at the end. Snapshots and backups therefore carry them.
 *
 *   \0k \0c JOB -> "DEADLINE TTL EPOCH-SEQ ATTEMPTS [QUEUE-BYTES MAX-ATTEMPTS RETRY-MS MAX-RETRY-MS]"
 *                  The job is unavailable until DEADLINE: claimed (with the fields in brackets) or delayed.
 *   \0k \0a JOB -> "DEADLINE TTL EPOCH-SEQ ATTEMPTS"
 *                  The job is available again after ATTEMPTS deliveries.
 *
 * A record applies only to the version of the job that it names. A plain PUT or DELETE therefore needs no
 * knowledge of queues: it makes the record obsolete, and the record is removed at its deadline.
 */
import { buildInternalKey, expiryRecordKey, parseExpiryRecord, type ExpiryRecord } from './expiry.js';
import type { RetryPolicy } from './retry-policy.js';

export interface JobRecord extends Omit<ExpiryRecord, 'extra'> {
  /** Number of deliveries so far, including the current one. */
  attempts: number;
  /**
   * The queue name length and retry policy that were recorded when a consumer claimed the job. Null if the
   * job is not claimed.
   */
  delivery: JobDelivery | null;
}

/** The parameters of the claim that delivered a job. They decide what happens if the attempt fails. */
export interface JobDelivery {
  /** Length of the queue name, which is a prefix of the job's key. */
  queueBytes: number;
  policy: RetryPolicy;
}

/**
 * How long a job queue keeps the number of delivery attempts of a job that no consumer claims again, in
 * milliseconds (14 days).
 */
export const jobAttemptCountRetentionMs = 14 * 86_400_000;
const attemptsKind = 0x61;

/**
 * Returns the internal key name under which a job queue tracks the delivery attempts of an unclaimed job. No
 * value is stored under this name. The attempt count is stored in the name's expiry record, so that it
 * expires like a TTL.
 */
export function jobAttemptsExpiryName(job: Uint8Array): Uint8Array {
  return buildInternalKey(attemptsKind, '', job);
}

/** Returns the internal key that stores the attempt count of an available job. */
export function jobAttemptCountKey(job: Uint8Array): Uint8Array {
  return expiryRecordKey(jobAttemptsExpiryName(job));
}

/** Parses the value of a claim record or an attempt count. */
export function parseJobRecord(value: Uint8Array): JobRecord {
  const { extra = '0', ...deadline } = parseExpiryRecord(value);
  const [attempts = 0, queueBytes, maxAttempts = 0, retryAfterMs = 0, maxRetryAfterMs = 0] = extra
    .split(' ')
    .map(Number);
  const policy = { maxAttempts, retryAfterMs, maxRetryAfterMs };
  return { ...deadline, attempts, delivery: queueBytes === undefined ? null : { queueBytes, policy } };
}

/**
 * Converts a job's claim or attempt count to the format in which it is stored, a TTL expiry record. The
 * job-specific fields are joined with spaces and put in the record's `extra` field.
 */
export function toExpiryRecord({ attempts, delivery, ...deadline }: JobRecord): ExpiryRecord {
  if (delivery === null) return { ...deadline, extra: String(attempts) };
  const { maxAttempts, retryAfterMs, maxRetryAfterMs } = delivery.policy;
  const fields = [attempts, delivery.queueBytes, maxAttempts, retryAfterMs, maxRetryAfterMs];
  return { ...deadline, extra: fields.join(' ') };
}

/**
 * Returns true if a job is unavailable because it is delayed, and false if a consumer has claimed it. The
 * argument is the expiry record that makes the job unavailable.
 */
export function isJobDelayRecord({ extra }: ExpiryRecord): boolean {
  return extra?.includes(' ') === false;
}

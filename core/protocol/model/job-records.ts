/**
 * The internal records that track the deliveries of a job. Both have the form of an expiry record
 * (`expiry.ts`), with extra fields where a dependent key has its owner. Snapshots and backups therefore carry
 * them, and release 0.2.0 reads and cleans them up, ignoring the extra fields.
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

export interface JobRecord extends Omit<ExpiryRecord, 'owner'> {
  /** Number of deliveries so far, including the current one. */
  attempts: number;
  /**
   * The parameters of the job's current claim. Null if the job is not claimed, or was claimed through a
   * worker of release 0.2.0.
   */
  delivery: JobDelivery | null;
}

/** The parameters of the claim that delivered a job. They decide what happens if the attempt fails. */
export interface JobDelivery {
  /** Length of the queue name, which is a prefix of the job's key. */
  queueBytes: number;
  policy: RetryPolicy;
}

/** How long the attempt count of an available job is kept if no consumer claims the job: 14 days. */
export const jobAttemptCountRetentionMs = 14 * 86_400_000;
const attemptsKind = 0x61;

/**
 * Returns the placeholder key whose expiry record stores the attempt count of an unclaimed job. The
 * placeholder key itself is never written.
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
  const { owner: extra = '0', ...deadline } = parseExpiryRecord(value);
  const [attempts = 0, queueBytes, maxAttempts = 0, retryAfterMs = 0, maxRetryAfterMs = 0] = extra
    .split(' ')
    .map(Number);
  const policy = { maxAttempts, retryAfterMs, maxRetryAfterMs };
  return { ...deadline, attempts, delivery: queueBytes === undefined ? null : { queueBytes, policy } };
}

/** Converts a job record to the expiry record that stores it. */
export function toExpiryRecord({ attempts, delivery, ...deadline }: JobRecord): ExpiryRecord {
  if (delivery === null) return { ...deadline, owner: String(attempts) };
  const { maxAttempts, retryAfterMs, maxRetryAfterMs } = delivery.policy;
  const fields = [attempts, delivery.queueBytes, maxAttempts, retryAfterMs, maxRetryAfterMs];
  return { ...deadline, owner: fields.join(' ') };
}

/**
 * Returns whether a job's record marks it as delayed, as opposed to claimed by a consumer. Returns false for
 * records of release 0.2.0, which does not distinguish the two.
 */
export function isJobDelayRecord({ owner: extra }: ExpiryRecord): boolean {
  return extra?.includes(' ') === false;
}

/**
 * The names of the limits at which requests are rejected. They label `kvorum_rejections_total`.
 *
 * The message of an `overloaded` error ends with the name, as in `(limit: lock_queue)`. The name thus reaches
 * both the client and the worker that counts the response, even if another worker rejected the request.
 */
import { errorKinds, KvorumError, type ErrorCode } from './errors.js';
import { notAppliedOutcome, type NotAppliedOutcome, type WriteOutcome } from './protocol/model/operation.js';

/** The limits that indicate overload, and the message for each. */
const limitDescriptions = {
  uncommitted_writes: 'the partition has too many uncommitted writes',
  uncommitted_bytes: 'the partition has too many uncommitted bytes',
  apply_lag: 'the table of the primary lags behind its log',
  idempotency_records: 'the results stored for idempotent retries have reached their share of the disk',
  log_reads: 'too many concurrent history reads',
  lock_queue: 'too many requests are waiting for locked keys',
  prepared_transactions: 'too many transactions are being prepared',
  transaction_reads: 'too many transactions are reading values',
  large_reads: 'too many requests are reading large values',
  slow_requests: 'the partition has too many requests that are slow to evaluate',
  quorum_reads: 'too many reads are waiting for a quorum',
  request_memory: 'the requests in progress have used up the memory that this client may use',
  peer_send_queue: 'the send queue to another worker is full',
  peer_requests: 'another worker has too many requests from its peers in flight',
  bulk_queue: 'this client sends more large requests than can run next to small ones',
  large_writes: 'large values are arriving faster than the disks can store them',
  status_viewers: 'the status page has too many viewers',
  connections: 'this worker has too many connections',
  streams: 'this worker has too many open streams',
  audit_log: 'the audit log is full',
  token_verifications: 'too many new tokens are being verified',
  other: 'a queue is full',
} as const;

/** The limits that have their own error codes. Reaching them does not indicate overload. */
const limitByCode = {
  'rate-limited': 'rate_limit',
  'disk-full': 'disk_space',
  'request-timeout': 'request_time',
  'value-too-large': 'request_size',
  'body-too-large': 'request_size',
  'uri-too-long': 'request_size',
  'headers-too-large': 'request_size',
  'too-many-partitions': 'request_size',
} as const;

/** The limits at which a misbehaving caller is disconnected. They do not indicate overload either. */
const connectionLimits = ['unauthenticated', 'pipelining', 'unread_status'] as const;

export type OverloadLimit = keyof typeof limitDescriptions;
export type LimitName = OverloadLimit | (typeof nonOverloadLimits)[number];

export const overloadLimits = Object.keys(limitDescriptions) as OverloadLimit[];
export const nonOverloadLimits = [...new Set(Object.values(limitByCode)), ...connectionLimits];

/**
 * Returns the outcome of an operation that was rejected at `limit`.
 * @param reason - With `unavailable`, the coordinator retries until the request's deadline.
 */
export function overloadedOutcome(
  limit: OverloadLimit,
  reason: 'overloaded' | 'unavailable' = 'overloaded',
): NotAppliedOutcome {
  return notAppliedOutcome(reason, `${limitDescriptions[limit]} (limit: ${limit})`);
}

/** Returns the error for a request that was rejected at `limit` before it changed any data. */
export function overloadedError(limit: OverloadLimit): KvorumError {
  return new KvorumError('overloaded', `Nothing was applied: ${overloadedOutcome(limit).detail}.`);
}

/** Returns the limit that caused an error, if any. A name that only a newer worker knows becomes `other`. */
export function limitOf(code: ErrorCode, detail: string): LimitName | undefined {
  const byCode = (limitByCode as Partial<Record<ErrorCode, LimitName>>)[code];
  // The message of a caller's error can quote its input.
  if (byCode !== undefined || errorKinds[code].fault !== 'world') return byCode;
  const name = /\(limit: (\w+)\)/.exec(detail)?.[1];
  return overloadLimits.find((limit) => limit === name) ?? (code === 'overloaded' ? 'other' : undefined);
}

/** Returns a failure in place of an outcome whose result cannot be kept. */
export function withoutResult({ type }: WriteOutcome, cause: NotAppliedOutcome): WriteOutcome {
  return type === 'applied' ? { type: 'unknown', reason: cause.detail } : cause;
}

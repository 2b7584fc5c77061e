/**
 * Job queues with at-least-once delivery. A queue is a key prefix that contains a `{tag}`, and each job is an
 * ordinary key. A consumer claims a job for a limited time and completes it by deleting it.
 */
import { callOptionTypes, checkArguments, rejectArgument } from '../arguments.js';
import { acquireOrReleaseOnAbort } from '../recipes/cancellable-lock-request.js';
import type { Collection, Entry, WriteResult } from '../collection.js';
import { invalidRequestError } from '../errors.js';
import { earliestTtlStart, type ClockReading } from '../recipes/keepalive-timing.js';
import {
  asHttpCollection,
  buildRequestTarget,
  decodeRowValue,
  getJson,
  type JsonRow,
} from '../transport/json-request.js';
import { readClocks } from '../recipes/keepalive.js';
import type { ParsedResponse } from '../transport/response.js';
import type { CallOptions } from '../transport/transport.js';
import { lenientDecoder } from '../utf8.js';

/** Options for {@link enqueue}. */
export interface EnqueueOptions extends CallOptions {
  /** Seconds before the job can be claimed, at most 365 days. @defaultValue 0 */
  delay?: number | undefined;
}

/**
 * The retry policy for a job whose attempt fails. The server enforces the policy, so it also applies if the
 * consumer crashes.
 */
export interface RetryOptions {
  /** Failed attempts after which a job moves to the dead-letter queue; 0 for no limit. @defaultValue 5 */
  maxAttempts?: number | undefined;
  /** Seconds before the first retry. The delay doubles with each further attempt. @defaultValue 1 */
  retryAfter?: number | undefined;
  /** Maximum delay before a retry, in seconds. @defaultValue 900 */
  maxRetryAfter?: number | undefined;
}

/** Options for {@link claim}. */
export interface ClaimOptions extends CallOptions, RetryOptions {
  /** Seconds until the claim expires unless it is renewed. @defaultValue 30 */
  ttl?: number | undefined;
  /** Milliseconds to wait for a job, at most 20,000. @defaultValue 0 */
  waitMs?: number | undefined;
}

/**
 * A job that {@link claim} has reserved for this consumer. Pass its `version` to complete the job, or to
 * renew or release the reservation.
 */
export interface ClaimedJob<Value> extends Entry<Value> {
  /**
   * How many times this job has been delivered to a consumer, including this time. It is 1 for the first
   * attempt.
   */
  readonly attempt: number;
}

/** Options for {@link release}. */
export interface ReleaseOptions extends CallOptions {
  /** Seconds before the job can be claimed again, at most one day. Defaults to the exponential backoff. */
  delay?: number | undefined;
  /** Makes the job available immediately, and does not count this delivery as an attempt. */
  cancel?: boolean | undefined;
  /**
   * Raises the number of attempts that the server has counted for the job to at least this value.
   *
   * Overwriting a job with `put` resets its attempt count. Pass the earlier count here, so that the retry
   * limit still applies. Cannot be combined with `delay` or `cancel`.
   */
  minAttempt?: number | undefined;
}

/** The result of {@link release}. */
export interface Released extends WriteResult {
  /**
   * Whether the job has used up its attempts and was moved to the dead-letter queue. If so, `key` is the
   * job's new key in that queue.
   */
  readonly deadLettered: boolean;
}

/** The result of {@link queueStats}. */
export interface QueueStats {
  /** Number of jobs that can be claimed. */
  readonly ready: number;
  /** Number of jobs that are waiting for a delay or a retry backoff to end. */
  readonly delayed: number;
  /** Number of jobs that consumers are processing. */
  readonly claimed: number;
  /** Number of jobs in the dead-letter queue. */
  readonly dead: number;
  /** Seconds for which the oldest ready job has been ready, or 0 if there is none. */
  readonly oldestReadyAge: number;
}

/** A claimed job whose value has not been decoded yet. */
export interface RawClaimedJob {
  job: Omit<ClaimedJob<unknown>, 'value'>;
  row: JsonRow;
  /**
   * The earliest time at which the server could have assigned the job to this consumer. The client measures
   * the claim's TTL from this time, so that it never overestimates the time left.
   */
  since: ClockReading;
}

export const defaultClaimTtl = 30;
export const maxClaimWaitMs = 20_000;
export const claimOptionTypes = {
  ttl: 'number',
  maxAttempts: 'number',
  retryAfter: 'number',
  maxRetryAfter: 'number',
} as const;

/**
 * The claims whose `consume` handler is running, with full keys. The server reports the same conflict for a
 * released job as for an overwritten one, so {@link release} marks the claims that it ends.
 */
export const runningClaims = new Set<WriteResult & { isReleased: boolean }>();

/**
 * Adds a job to the end of a queue.
 *
 * @param collection - The collection that contains the queue.
 * @param queue - The queue's prefix. It must contain a `{tag}`.
 * @param value - The job, which is encoded with the collection's codec.
 * @param options - `delay` in seconds (default 0), abort signal and timeout.
 * @returns The generated key of the job, and its version.
 * @throws {@link InvalidRequestError} if the queue has no tag, or `delay` is out of range.
 * @throws {@link UnknownOutcomeError} if the job may or may not have been added.
 * @example
 * await enqueue(kv, '{mails}/', 'reminder for ada', { delay: 3600 });
 */
export async function enqueue<Value>(
  collection: Collection<Value>,
  queue: string,
  value: Value,
  options: EnqueueOptions = {},
): Promise<WriteResult> {
  checkArguments(arguments, {
    collection: 'Collection',
    queue: 'string',
    value: 'any',
    options: { ...callOptionTypes, delay: 'number' },
  });
  const { delay = 0, ...callOptions } = options;
  const store = asHttpCollection(collection);
  const target = `${store.keyTarget(queue)}&enqueue${delay === 0 ? '' : `&delay=${encodeURIComponent(delay)}`}`;
  const headers = { 'Content-Type': store.codec.contentType };
  const body = await store.encodeValue(value);
  const response = await store.send({ ...callOptions, method: 'POST', target, headers, body });
  const { key, version } = parseJob(response);
  return { key: key.slice(store.prefix.length), version };
}

/**
 * Claims the first available job of a queue for `ttl` seconds. With the job's version, `delete` completes the
 * job, `renew` extends the claim, and {@link release} reports a failed attempt.
 *
 * If `signal` aborts the call, a job that was already in transit is released, and no attempt is counted.
 *
 * @param collection - The collection that contains the queue.
 * @param queue - The queue's prefix. It must contain a `{tag}`.
 * @param options - `ttl` in seconds (default 30), `waitMs` (default 0), retry policy, abort signal and
 *   timeout.
 * @returns The job, or undefined if none is available.
 * @throws {@link InvalidValueError} if the job cannot be decoded. That counts as a failed attempt.
 * @throws {@link InvalidRequestError} if the queue has no tag, or an option is out of range.
 * @example
 * const job = await claim(kv, '{mails}/');
 * if (job) await kv.delete(job.key, { ifMatch: job.version });
 */
export async function claim<Value>(
  collection: Collection<Value>,
  queue: string,
  options: ClaimOptions = {},
): Promise<ClaimedJob<Value> | undefined> {
  checkArguments(arguments, {
    collection: 'Collection',
    queue: 'string',
    options: { ...callOptionTypes, ...claimOptionTypes, waitMs: 'number' },
  });
  const delivery = await sendClaimRequest(collection, queue, options);
  if (delivery === undefined) return undefined;
  try {
    return { ...delivery.job, value: await decodeRowValue(asHttpCollection(collection), delivery.row) };
  } catch (error) {
    await release(collection, delivery.job, { timeoutMs: options.timeoutMs }).catch(() => undefined);
    throw error;
  }
}

/**
 * Ends a claim without completing the job. The job is retried after its backoff, or moves to the dead-letter
 * queue if this was its last attempt.
 *
 * @param collection - The collection from which the job was claimed.
 * @param job - The key and version that {@link claim} returned.
 * @param options - `delay` in seconds or `cancel` instead of the default backoff, abort signal and timeout.
 * @returns The job's key and version, and whether it was dead-lettered.
 * @throws {@link ConflictError} if the claim has already ended.
 * @throws {@link InvalidRequestError} if `delay`, `cancel` and `minAttempt` are combined.
 * @example
 * const job = await claim(kv, '{mails}/');
 * if (job) await release(kv, job, { delay: 60 });
 */
export async function release(
  collection: Collection<unknown>,
  job: WriteResult,
  options: ReleaseOptions = {},
): Promise<Released> {
  checkArguments(arguments, {
    collection: 'Collection',
    job: 'WriteResult',
    options: { ...callOptionTypes, delay: 'number', cancel: 'boolean', minAttempt: 'number' },
  });
  const { delay, cancel = false, minAttempt, ...callOptions } = options;
  if (cancel && delay !== undefined) throw invalidRequestError('Specify either cancel or delay, not both');
  const store = asHttpCollection(collection);
  for (const running of runningClaims)
    running.isReleased ||= running.version === job.version && running.key === store.prefix + job.key;
  const mode = encodeURIComponent(cancel ? 'cancel' : (delay ?? 'backoff'));
  const count = minAttempt === undefined ? '' : `&minAttempt=${encodeURIComponent(minAttempt)}`;
  const target = `${store.keyTarget(job.key)}&release=${mode}${count}`;
  const headers = { 'If-Match': `"${job.version}"` };
  const call = { ...callOptions, method: 'POST', target, headers, hasVersionCondition: true } as const;
  const { key, version, deadLettered = false } = parseJob(await store.send(call));
  return { key: key.slice(store.prefix.length), version, deadLettered };
}

/**
 * Counts the jobs of a queue by state. All numbers are exact and from the same moment.
 *
 * @param collection - The collection that contains the queue.
 * @param queue - The queue's prefix. It must contain a `{tag}`.
 * @param options - Abort signal and timeout.
 * @returns The counts, and the age of the oldest ready job in seconds. All are 0 for an unused queue.
 * @throws {@link InvalidRequestError} if the queue has no tag.
 * @example
 * const { ready, oldestReadyAge } = await queueStats(kv, '{mails}/');
 */
export async function queueStats(
  collection: Collection<unknown>,
  queue: string,
  options: CallOptions = {},
): Promise<QueueStats> {
  checkArguments(arguments, { collection: 'Collection', queue: 'string', options: callOptionTypes });
  const store = asHttpCollection(collection);
  return getJson(store, '/v1/queue', { prefix: store.prefix + queue }, 'ready', options);
}

/**
 * Requests the next available job of a queue, and returns it without decoding its value. If the caller aborts
 * but the server has already assigned a job, that job is returned to the queue.
 */
export function sendClaimRequest(
  collection: Collection<unknown>,
  queue: string,
  { signal, waitMs = 0, timeoutMs, ...options }: ClaimOptions,
): Promise<RawClaimedJob | undefined> {
  const store = asHttpCollection(collection);
  const { prefix, transport } = store;
  if (waitMs < 0 || waitMs > maxClaimWaitMs) rejectArgument(`waitMs must be from 0 to ${maxClaimWaitMs}`);
  const seconds = Math.ceil(waitMs / 1_000);
  const target = buildRequestTarget('/v1/claim', {
    prefix: prefix + queue,
    ttl: String(options.ttl ?? defaultClaimTtl),
    wait: seconds > 0 ? String(seconds) : undefined,
    maxAttempts: options.maxAttempts?.toString(),
    retryAfter: options.retryAfter?.toString(),
    maxRetryAfter: options.maxRetryAfter?.toString(),
  });
  const callOptions = {
    timeoutMs: (timeoutMs ?? transport.options.timeoutMs) + 1_000 * seconds,
    waitMs: 1_000 * seconds,
  };
  const send = async (signal: AbortSignal | undefined): Promise<RawClaimedJob | undefined> => {
    const sentAt = readClocks();
    const response = await store.send({ ...callOptions, method: 'POST', target, signal, read });
    if (response.status === 204) return undefined;
    const { attempt = 1, ...row } = parseJob(response);
    const job = { key: row.key.slice(prefix.length), version: row.version, attempt };
    return { job, row, since: earliestTtlStart(sentAt, response.waitedMs) };
  };
  return acquireOrReleaseOnAbort(signal, send, async (unwanted, releaseLimits) => {
    if (unwanted !== undefined) await release(collection, unwanted.job, { ...releaseLimits, cancel: true });
  });
}

/** Marks a 204 response (no job is available) as a success, although it has no version header. */
function read(response: ParsedResponse): ParsedResponse {
  return response.status === 204 ? { ...response, code: 'done' } : response;
}

type JobBody = JsonRow & { version: string; attempt?: number; deadLettered?: true };

function parseJob({ body }: ParsedResponse): JobBody {
  return JSON.parse(lenientDecoder.decode(body)) as JobBody;
}

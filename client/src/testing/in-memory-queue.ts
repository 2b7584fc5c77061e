/**
 * Job queue operations of the in-memory fake of a cluster. A job's attempt count and current claim are stored
 * in the same table row as its value.
 */
import type { FetchInit } from '../transport/fetch.js';
import {
  okResponse,
  toBytes,
  problemResponse,
  rowToJsonFields,
  type FakeHttpResponse,
} from './in-memory-responses.js';
import type { FakeStoreRow, FakeStoreTable } from './in-memory-table.js';
import { deadLetterSegment, originalJobKey } from '../operations/queue-keys.js';

const numberDigits = 16;
const jobId = /(?:0\d|10)\d{14}(?:[.~][\w~-]+)?$/;
const maxClaimSeconds = 86_400;
const maxDelaySeconds = 365 * 86_400;
const tag = /\{[^}]+\}/;
const none: FakeHttpResponse = { status: 204 };

/** Returns whether `seconds` is a valid delay for a new job. */
export function isValidDelay(seconds: number): boolean {
  return seconds >= 0 && seconds <= maxDelaySeconds;
}

/** Returns the queue of a job, or undefined for any other key. */
export function queueOf(key: string): string | undefined {
  const queue = key.replace(jobId, '');
  return queue !== key && tag.test(queue) ? queue : undefined;
}

function jobKeys(table: FakeStoreTable, queue: string): string[] {
  return table.keys(queue).filter((key) => queueOf(key) === queue);
}

/** Stores a job under a unique key that sorts behind the queue's other jobs, and returns that key. */
export function storeJob(
  table: FakeStoreTable,
  queue: string,
  row: FakeStoreRow,
  delaySeconds: number,
): string {
  const [epoch = 0, seq = 0] = row.version.split('-').map(Number);
  const last = jobKeys(table, queue).at(-1)?.slice(queue.length) ?? '0';
  const number = Math.max(seq, Number.parseInt(last, 10) + 1);
  const suffix = epoch.toString(36) + (number === seq ? '' : `-${seq.toString(36)}`);
  const key = `${queue}${String(number).padStart(numberDigits, '0')}.${suffix}`;
  table.put(key, delaySeconds > 0 ? { ...row, heldUntil: performance.now() + 1_000 * delaySeconds } : row);
  return key;
}

export function enqueueJob(
  table: FakeStoreTable,
  queue: string,
  parameters: URLSearchParams,
  { headers, body = '' }: FetchInit,
): FakeHttpResponse {
  if (!tag.test(queue)) return problemResponse('malformed-key', 'The name of a queue must contain a {tag}.');
  const delay = Number(parameters.get('delay'));
  if (!isValidDelay(delay)) return outOfRange('delay', maxDelaySeconds);
  const version = table.nextVersion();
  const contentType = headers['Content-Type'] ?? '';
  const row = { value: toBytes(body), contentType, version, expiresAtMs: Infinity };
  return { ...okResponse({ key: storeJob(table, queue, row, delay), version }, version), status: 201 };
}

/** Ends a claim. The parameter `release` is `backoff`, `cancel`, or a delay in seconds. */
export function releaseJob(
  table: FakeStoreTable,
  key: string,
  parameters: URLSearchParams,
): FakeHttpResponse {
  const mode = parameters.get('release') ?? '';
  const minAttempt = Number(parameters.get('minAttempt'));
  const isValid = mode === 'backoff' && Number.isInteger(minAttempt) && minAttempt >= 1 && minAttempt <= 1e6;
  if (parameters.has('minAttempt') && !isValid)
    return problemResponse('malformed-query', 'minAttempt requires release=backoff and a positive integer.');
  const row = table.get(key);
  if (row === undefined) return problemResponse('precondition-failed', 'The job does not exist.');
  const { delivery } = row;
  const attempts = Math.max(row.attempts ?? 0, minAttempt);
  const { retryAfter = 1, maxRetryAfter = 900 } = delivery ?? {};
  const backoff = Math.min(maxRetryAfter, retryAfter * 2 ** Math.min(Math.max(attempts - 1, 0), 32));
  const seconds = { backoff, cancel: 0 }[mode] ?? Number(mode);
  if (!(seconds >= 0 && seconds <= maxClaimSeconds)) return outOfRange('release', maxClaimSeconds);
  if (queueOf(key) === undefined || (seconds === 0 && row.heldUntil === undefined))
    return okResponse({ key, version: row.version }, row.version);
  const isCanceled = mode === 'cancel' && delivery !== undefined;
  const ended = isCanceled ? { ...row, attempts: attempts - 1, delivery: undefined } : { ...row, attempts };
  const result = table.endClaim(key, ended, seconds);
  return okResponse(result.key === key ? result : { ...result, deadLettered: true }, result.version);
}

export function redriveJob(table: FakeStoreTable, parameters: URLSearchParams): FakeHttpResponse {
  const deadKey = parameters.get('key') ?? '';
  const [key, row] = [originalJobKey(deadKey), table.get(deadKey)];
  if (key === undefined) return problemResponse('malformed-key', 'The key is not in a dead-letter queue.');
  if (row === undefined) return problemResponse('key-not-found', 'The dead-lettered job does not exist.');
  if (table.get(key) !== undefined)
    return problemResponse('precondition-failed', 'The original key is in use.');
  const version = table.nextVersion();
  table.move(deadKey, key, row, version);
  return okResponse({ key, version }, version);
}

export async function claimJob(
  table: FakeStoreTable,
  parameters: URLSearchParams,
  { signal }: FetchInit,
): Promise<FakeHttpResponse> {
  const queue = parameters.get('prefix') ?? '';
  const number = (name: string, otherwise: number) => Number(parameters.get(name) ?? otherwise);
  const ttl = number('ttl', 30);
  const maxAttempts = number('maxAttempts', 5);
  const retryAfter = number('retryAfter', 1);
  const maxRetryAfter = number('maxRetryAfter', Math.max(900, retryAfter));
  if (!tag.test(queue))
    return problemResponse('malformed-query', 'The name of a queue must contain a {tag}.');
  if (!(ttl > 0 && ttl <= maxClaimSeconds)) return outOfRange('ttl', maxClaimSeconds);
  if (!(Number.isInteger(maxAttempts) && maxAttempts >= 0 && maxAttempts <= 1e6))
    return outOfRange('maxAttempts', 1e6);
  if (![retryAfter, maxRetryAfter].every((seconds) => seconds >= 0 && seconds <= maxClaimSeconds))
    return outOfRange('retryAfter and maxRetryAfter', maxClaimSeconds);
  const delivery = { queue, maxAttempts, retryAfter, maxRetryAfter };
  const startedAt = performance.now();
  for (;;) {
    const now = performance.now();
    const key = jobKeys(table, queue).find((job) => table.get(job)?.heldUntil === undefined);
    const row = key === undefined || signal.aborted ? undefined : table.get(key);
    if (key !== undefined && row !== undefined) {
      const [version, attempt] = [table.nextVersion(), (row.attempts ?? 0) + 1];
      const claimed = { ...row, version, heldUntil: now + 1_000 * ttl, attempts: attempt, delivery };
      table.put(key, claimed);
      const response = okResponse(
        { key, ...rowToJsonFields(claimed), claimExpiresIn: ttl, attempt },
        version,
      );
      const waited = String((now - startedAt) / 1_000);
      return { ...response, headers: { ...response.headers, 'kvorum-waited-seconds': waited } };
    }
    const timeLeftMs = startedAt + 1_000 * number('wait', 0) - now;
    if (timeLeftMs <= 0 || signal.aborted) return none;
    await table.waitForChange(timeLeftMs, signal);
  }
}

export function countJobs(table: FakeStoreTable, parameters: URLSearchParams): FakeHttpResponse {
  const queue = parameters.get('prefix') ?? '';
  if (!tag.test(queue))
    return problemResponse('malformed-query', 'The name of a queue must contain a {tag}.');
  const jobs = jobKeys(table, queue).flatMap((key) => table.get(key) ?? []);
  const ready = jobs.filter(({ heldUntil }) => heldUntil === undefined);
  const claimed = jobs.filter(({ delivery }) => delivery !== undefined).length;
  const now = performance.now();
  const oldest = ready.reduce((time, { writtenAt = now }) => Math.min(time, writtenAt), now);
  return okResponse({
    ready: ready.length,
    delayed: jobs.length - ready.length - claimed,
    claimed,
    dead: jobKeys(table, queue + deadLetterSegment).length,
    oldestReadyAge: Math.round(now - oldest) / 1_000,
  });
}

function outOfRange(name: string, max: number): FakeHttpResponse {
  return problemResponse('malformed-query', `Invalid ${name}: expected a number up to ${max}.`);
}

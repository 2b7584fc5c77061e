/** `/v1/queue`, `/v1/claim` and `/v1/redrive`: the endpoints that only queues use. */
import { Buffer } from 'node:buffer';
import { claimSecondsMax } from '../../../core/protocol/model/queue.js';
import {
  defaultRetryPolicy,
  maxAllowedJobAttempts,
  type RetryPolicy,
} from '../../../core/protocol/model/retry-policy.js';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { ClaimCommand, ClaimResult } from '../../service/operations/claim.js';
import type { QueueStatsCommand, QueueStatsResult } from '../../service/operations/queue-stats.js';
import { checkQueueName, malformedQueryError, toDelayMs, toTtlMs } from '../../service/write.js';
import { bodyTooLargeError, defineCommandEndpoint } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, validateKey, type PathAndQuery } from '../key-path.js';
import { appliedWriteResponse, withWaitedSecondsHeader, etagHeaders } from './kv-response.js';
import {
  checkIdempotencyKey,
  parseDecimal,
  parseWaitMs,
  rejectConditionalHeaders,
} from '../request-fields.js';
import {
  jsonResponse,
  formatTransactionFailure,
  idempotencyHeadersFor,
  transactionRowToJson,
} from './transaction-response.js';
import { keyBytesUpperBound } from '../../../core/limits.js';
import {
  redriveJobsOperation,
  type RedriveCommand,
  type RedriveResult,
} from '../../service/operations/redrive.js';

const parameterNames = ['prefix', 'ttl', 'wait', 'maxAttempts', 'retryAfter', 'maxRetryAfter'];
const claimLostMessage =
  'An earlier attempt with this Idempotency-Key claimed a job, but that claim has ended.';

/** `/v1/queue`: counts the jobs of a queue. */
export const queueEndpoint = defineCommandEndpoint(parseStatsRequest, statsResponse);

function parseStatsRequest(head: RequestHead, { query }: PathAndQuery): QueueStatsCommand {
  return { type: 'queueStats', queue: parseQueue(head, parseQuery(query, ['prefix'])) };
}

function statsResponse(_command: unknown, result: QueueStatsResult): HttpResponse {
  if (result.type === 'notApplied') return formatTransactionFailure(result);
  const { ready, delayed, claimed, dead, oldestReadyAgeMs } = result;
  return jsonResponse(200, { ready, delayed, claimed, dead, oldestReadyAge: oldestReadyAgeMs / 1_000 });
}

function parseQueue(head: RequestHead, parameters: ReturnType<typeof parseQuery>): Uint8Array {
  if (head.isChunked) throw bodyTooLargeError();
  rejectConditionalHeaders(head);
  const queue = Buffer.from(parameters.get('prefix') ?? '');
  checkQueueName(queue, 'prefix', null);
  return queue;
}

/** `/v1/claim`: delivers the first available job of a queue. */
export const claimEndpoint = defineCommandEndpoint(parseClaimRequest, (command, result) =>
  withWaitedSecondsHeader(claimResponse(command, result), result.waitedMs),
);

function parseClaimRequest(head: RequestHead, { query }: PathAndQuery): ClaimCommand {
  const parameters = parseQuery(query, parameterNames);
  const queue = parseQueue(head, parameters);
  const ttl = parseDecimal(parameters.get('ttl') ?? '30');
  if (!(ttl > 0 && ttl <= claimSecondsMax))
    throw malformedQueryError(`ttl must be a number of seconds above 0, up to ${claimSecondsMax}`);
  return {
    type: 'claim',
    queue,
    ttlMs: toTtlMs(ttl, 'ttl'),
    waitMs: parseWaitMs(parameters.get('wait') ?? '0'),
    policy: parsePolicy(parameters),
    idempotencyKey: checkIdempotencyKey(head.idempotencyKey),
  };
}

function parsePolicy(parameters: ReadonlyMap<string, string>): RetryPolicy {
  const delayMs = (name: string) => {
    const text = parameters.get(name);
    return text === undefined ? undefined : toDelayMs(parseDecimal(text), claimSecondsMax, name);
  };
  const attempts = parameters.get('maxAttempts') ?? String(defaultRetryPolicy.maxAttempts);
  if (!/^\d+$/.test(attempts) || Number(attempts) > maxAllowedJobAttempts)
    throw malformedQueryError(`maxAttempts must be an integer from 0 (no limit) to ${maxAllowedJobAttempts}`);
  const retryAfterMs = delayMs('retryAfter') ?? defaultRetryPolicy.retryAfterMs;
  const maxRetryAfterMs =
    delayMs('maxRetryAfter') ?? Math.max(defaultRetryPolicy.maxRetryAfterMs, retryAfterMs);
  return { maxAttempts: Number(attempts), retryAfterMs, maxRetryAfterMs };
}

function claimResponse({ ttlMs }: ClaimCommand, result: ClaimResult): HttpResponse {
  if (result.type === 'empty') return { status: 204, headers: [], body: '' };
  if (result.type === 'claimLost') return problemResponse('ttl-expired', claimLostMessage);
  if (result.type !== 'applied') return formatTransactionFailure(result);
  const { job, attempt, version } = result;
  const headers = [...etagHeaders(version), ...idempotencyHeadersFor(result)];
  return jsonResponse(200, { ...transactionRowToJson(job), claimExpiresIn: ttlMs / 1_000, attempt }, headers);
}

/** `/v1/redrive`: moves a dead-lettered job back to its queue. */
export const redriveEndpoint = defineCommandEndpoint(parseRedriveRequest, redriveResponse);

function parseRedriveRequest(head: RequestHead, { query }: PathAndQuery): RedriveCommand {
  const key = validateKey(Buffer.from(parseQuery(query, ['key']).get('key') ?? ''), keyBytesUpperBound);
  if (head.isChunked) throw bodyTooLargeError();
  rejectConditionalHeaders(head);
  const idempotencyKey = checkIdempotencyKey(head.idempotencyKey);
  const command = { type: 'redrive', key, idempotencyKey } as const;
  // The permissions are checked next, and are defined only for a valid key.
  redriveJobsOperation.validate?.(command, null);
  return command;
}

function redriveResponse(_command: unknown, result: RedriveResult): HttpResponse {
  if (result.type === 'applied') return appliedWriteResponse(result.job, result);
  if (result.type === 'absent')
    return problemResponse('key-not-found', 'Nothing was applied: the dead-lettered job does not exist.');
  if (result.type !== 'blocked') return formatTransactionFailure(result);
  const reason = "the job's original key is in use";
  return problemResponse('precondition-failed', `Nothing was applied: ${reason}.`);
}

/** `/v1/claim`: delivers the first available job of a queue. */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import { claimSecondsMax } from '../../../core/protocol/model/queue.js';
import {
  defaultRetryPolicy,
  maxAttemptsLimit,
  type RetryPolicy,
} from '../../../core/protocol/model/retry-policy.js';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import type { ClaimCommand, ClaimResult } from '../../service/operations/claim.js';
import { checkQueue, toDelayMs } from '../../service/queue-fields.js';
import { formatVersion } from '../../service/versions.js';
import { validationError, toTtlMs } from '../../service/write.js';
import type { Endpoint } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, type SplitTarget } from '../key-path.js';
import { withWaitedHeader } from './kv-response.js';
import { checkIdempotencyKey, parseDecimal, rejectConditions } from '../request-fields.js';
import { jsonResponse, rejectionResponse, replayedHeaders, rowJson } from './transaction-response.js';
import { parseWaitMs } from './watch-request.js';

const parameterNames = ['prefix', 'ttl', 'wait', 'maxAttempts', 'retryAfter', 'maxRetryAfter'];

export class ClaimEndpoint implements Endpoint<ClaimCommand> {
  readonly executesCommands = true;
  readonly bodyBytesMax = 0;

  constructor(private readonly service: KvService) {}

  bodyTooLarge(): KvorumError {
    return new KvorumError('unexpected-body', 'This request must not have a body.');
  }

  accept(head: RequestHead, { query }: SplitTarget): ClaimCommand {
    const parameters = parseQuery(query, parameterNames);
    if (head.isChunked) throw this.bodyTooLarge();
    rejectConditions(head);
    const queue = Buffer.from(parameters.get('prefix') ?? '');
    checkQueue(queue, 'prefix', null);
    const ttl = parseDecimal(parameters.get('ttl') ?? '30');
    if (!(ttl > 0 && ttl <= claimSecondsMax))
      throw validationError(
        'malformed-query',
        null,
        `ttl must be a number of seconds above 0, up to ${claimSecondsMax}`,
      );
    const wait = parameters.get('wait');
    return {
      type: 'claim',
      queue,
      ttlMs: toTtlMs(ttl, 'ttl'),
      waitMs: wait === undefined ? 0 : parseWaitMs(wait),
      policy: parsePolicy(parameters),
      idempotencyKey: checkIdempotencyKey(head.idempotencyKey),
    };
  }

  perform(
    _method: string,
    command: ClaimCommand,
    _body: Uint8Array,
    respond: (response: HttpResponse) => void,
    caller: Caller,
  ): void {
    const format = (_command: ClaimCommand, result: ClaimResult) =>
      withWaitedHeader(claimResponse(command, result), result.waitedMs);
    this.service.execute(caller, command, format, respond);
  }
}

function parsePolicy(parameters: ReadonlyMap<string, string>): RetryPolicy {
  const delayMs = (name: string) => {
    const text = parameters.get(name);
    return text === undefined ? undefined : toDelayMs(parseDecimal(text), claimSecondsMax, name);
  };
  const attempts = parameters.get('maxAttempts') ?? String(defaultRetryPolicy.maxAttempts);
  if (!/^\d+$/.test(attempts) || Number(attempts) > maxAttemptsLimit)
    throw validationError(
      'malformed-query',
      null,
      `maxAttempts must be an integer from 0 (no limit) to ${maxAttemptsLimit}`,
    );
  const retryAfterMs = delayMs('retryAfter') ?? defaultRetryPolicy.retryAfterMs;
  const maxRetryAfterMs =
    delayMs('maxRetryAfter') ?? Math.max(defaultRetryPolicy.maxRetryAfterMs, retryAfterMs);
  return { maxAttempts: Number(attempts), retryAfterMs, maxRetryAfterMs };
}

function claimResponse({ ttlMs }: ClaimCommand, result: ClaimResult): HttpResponse {
  if (result.type === 'empty') return { status: 204, headers: [], body: '' };
  if (result.type === 'claimLost')
    return problemResponse(
      'ttl-expired',
      'An earlier attempt with this Idempotency-Key claimed a job, but that claim has ended.',
    );
  if (result.type !== 'applied') return rejectionResponse(result);
  const { job, attempt, version } = result;
  const headers = ['ETag', `"${formatVersion(version)}"`, ...replayedHeaders(result)];
  return jsonResponse(200, { ...rowJson(job), claimExpiresIn: ttlMs / 1_000, attempt }, headers);
}

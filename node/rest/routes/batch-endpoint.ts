/** `/v1/batch`: up to 1,000 independent operations in one request. */
import { errorKinds, KvorumError, type ErrorCode } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { HttpResponse } from '../../../platform/http/response.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import {
  batchBytesMax,
  type BatchCommand,
  type BatchItemResult,
  type BatchResult,
} from '../../service/operations/batch.js';
import { remainingTtlSeconds } from '../../service/json-fields.js';
import { valueFields } from '../../../platform/value-fields.js';
import { formatVersion } from '../../service/versions.js';
import type { Endpoint } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, type SplitTarget } from '../key-path.js';
import { preconditionFailureMessages, toErrorCode, lockLostMessage } from './kv-response.js';
import { checkIdempotencyKey, rejectConditions } from '../request-fields.js';
import { jsonResponse } from './transaction-response.js';
import { batchKeyLengthMax, parseBatch } from './batch-body.js';

type BatchRequest = BatchCommand & { idempotencyKey: string };

/** The result of one operation. `status` is the one that a single-key request would have. */
type ItemJson = { status: number } & Record<string, unknown>;

export class BatchEndpoint implements Endpoint<BatchRequest> {
  readonly executesCommands = true;
  readonly bodyBytesMax = batchBytesMax;

  constructor(
    private readonly service: KvService,
    private readonly limits: Limits,
  ) {}

  bodyTooLarge(): KvorumError {
    return new KvorumError(
      'body-too-large',
      `Nothing was applied: a batch is at most ${batchBytesMax} bytes long.`,
    );
  }

  /** Returns an empty batch, so that the client is authenticated before the body is read. */
  accept(head: RequestHead, { query }: SplitTarget): BatchRequest {
    parseQuery(query, []);
    rejectConditions(head);
    return {
      type: 'batch',
      items: [],
      idempotencyKey: checkIdempotencyKey(head.idempotencyKey, batchKeyLengthMax),
    };
  }

  complete(request: BatchRequest, body: Uint8Array): BatchRequest {
    return { ...request, items: parseBatch(body, request.idempotencyKey, this.limits) };
  }

  perform(
    _method: string,
    command: BatchRequest,
    _body: Uint8Array,
    respond: (response: HttpResponse) => void,
    caller: Caller,
  ): void {
    this.service.execute(caller, command, batchResponse, respond);
  }
}

function batchResponse(_command: BatchCommand, result: BatchResult): HttpResponse {
  const results = result.results.map(itemJson);
  const status = overallStatus(results);
  return jsonResponse(
    status,
    { results },
    status === 429 || status === 503 || status === 507 ? ['Retry-After', '1'] : [],
  );
}

function itemJson(result: BatchItemResult): ItemJson {
  switch (result.type) {
    case 'found': {
      const { version, contentType, value } = result.row;
      const type = contentType === '' ? {} : { contentType };
      return { status: 200, ...valueFields(value), ...type, version: formatVersion(version) };
    }
    case 'applied':
      return {
        status: result.created ? 201 : 200,
        version: formatVersion(result.version),
        ...remainingTtlSeconds(result.expiresInMs),
        ...(result.claimExpiresInMs === undefined ? {} : { claimExpiresIn: result.claimExpiresInMs / 1_000 }),
        ...(result.replayed ? { replayed: true } : {}),
      };
    case 'notModified':
    case 'preconditionFailed': {
      const cause = 'cause' in result ? result.cause : undefined;
      const item =
        cause === undefined
          ? { status: 412 }
          : failed('precondition-failed', preconditionFailureMessages[cause]);
      return result.current === null ? item : { ...item, version: formatVersion(result.current) };
    }
    case 'missing':
    case 'absent':
      return { status: 404 };
    case 'responseFull':
      return failed('body-too-large', 'other values fill the response: request this key in another batch');
    case 'lockLost':
      return failed('ttl-expired', lockLostMessage);
    case 'notApplied':
      return failed(toErrorCode(result.reason), result.detail);
    case 'unknown':
      return failed('outcome-unknown', result.reason);
  }
}

function failed(code: ErrorCode, detail: string): ItemJson {
  return { status: errorKinds[code].status, code, detail };
}

/**
 * Returns 200 if every operation completed, and otherwise a status that makes the client retry. 504 takes
 * precedence, because that operation may have been applied.
 */
function overallStatus(results: readonly ItemJson[]): number {
  let found = 200;
  for (const { status } of results) {
    if (status === 504) return 504;
    if ((status === 429 || status >= 500) && found === 200) found = status;
  }
  return found;
}

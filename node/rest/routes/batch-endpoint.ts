/** `/v1/batch`: up to 1,000 independent operations in one request. */
import { errorKinds, type KvorumError, type ErrorCode } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { HttpResponse } from '../../../platform/http/response.js';
import type { Caller } from '../../service/operation.js';
import {
  batchBytesMax,
  batchItemsMax,
  type BatchCommand,
  type BatchItem,
  type BatchItemResult,
  type BatchResult,
} from '../../service/operations/batch.js';
import { notAppliedError, storedValueToJson } from '../../service/json-fields.js';
import { formatVersion } from '../../service/key-versions.js';
import type { Endpoint, RespondCallback, EndpointDependencies } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, type PathAndQuery } from '../key-path.js';
import { preconditionFailureMessages, lockLostMessage, errorCodeByReason } from './kv-response.js';
import { checkIdempotencyKey, rejectConditionalHeaders } from '../request-fields.js';
import { jsonResponse } from './transaction-response.js';
import * as z from 'zod';
import { boundedArraySchema, operationUnionSchema, validateJson } from '../../service/json-validation.js';
import { createGetCommand } from '../../service/operations/get.js';
import {
  deleteSchema,
  ifMatchFieldSchema,
  keyFieldSchema,
  putSchema,
  rowToDelete,
  parseKeyField,
  rowToPut,
  ttlFieldSchema,
} from '../../service/write-field-schemas.js';
import { secondsToMs } from '../../service/write.js';
import { parseJson } from '../json-body.js';
import { limitOf } from '../../../core/rejections.js';

type BatchRequest = BatchCommand & { idempotencyKey: string };

/** The result of one operation. `status` is the one that a single-key request would have. */
type ItemJson = { status: number } & Record<string, unknown>;

export class BatchEndpoint implements Endpoint<BatchRequest> {
  readonly executesCommands = true;
  readonly bodyBytesMax = batchBytesMax;

  constructor(private readonly services: EndpointDependencies) {}

  bodyTooLarge(): KvorumError {
    return notAppliedError('body-too-large', `a batch is at most ${batchBytesMax} bytes long`);
  }

  /**
   * Validates the request head and returns an empty batch as a placeholder, so that the client can be
   * authenticated before the body is read.
   */
  accept(head: RequestHead, { query }: PathAndQuery): BatchRequest {
    parseQuery(query, []);
    rejectConditionalHeaders(head);
    const idempotencyKey = checkIdempotencyKey(head.idempotencyKey, batchKeyLengthMax);
    return { type: 'batch', items: [], idempotencyKey };
  }

  complete(request: BatchRequest, body: Uint8Array): BatchRequest {
    return { ...request, items: parseBatch(body, request.idempotencyKey, this.services.limits) };
  }

  perform(command: BatchRequest, caller: Caller, respond: RespondCallback): void {
    this.services.service.execute(caller, command, batchResponse, respond);
  }
}

function batchResponse(_command: BatchCommand, result: BatchResult): HttpResponse {
  const results = result.results.map(itemJson);
  const status = overallStatus(results);
  const isRetryable = status === 429 || status === 503 || status === 507;
  const response = jsonResponse(status, { results }, isRetryable ? ['Retry-After', '1'] : []);
  for (const item of result.results)
    if (item.type === 'notApplied') response.limit ??= limitOf(errorCodeByReason[item.reason], item.detail);
  return response;
}

function itemJson(result: BatchItemResult): ItemJson {
  switch (result.type) {
    case 'found':
      return { status: 200, ...storedValueToJson(result.row, result.row.version) };
    case 'applied':
      return {
        status: result.created ? 201 : 200,
        version: formatVersion(result.version),
        ...(result.expiresInMs === undefined ? {} : { expiresIn: result.expiresInMs / 1_000 }),
        ...(result.claimExpiresInMs === undefined ? {} : { claimExpiresIn: result.claimExpiresInMs / 1_000 }),
        ...(result.replayed ? { replayed: true } : {}),
      };
    case 'notModified':
    case 'preconditionFailed': {
      const cause = 'cause' in result ? result.cause : undefined;
      const message = cause === undefined ? null : preconditionFailureMessages[cause];
      const item = message === null ? { status: 412 } : failed('precondition-failed', message);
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
      return failed(errorCodeByReason[result.reason], result.detail);
    case 'unknown':
      return failed('outcome-unknown', result.reason);
  }
}

function failed(code: ErrorCode, detail: string): ItemJson {
  return { status: errorKinds[code].status, code, detail };
}

/**
 * Returns the HTTP status of a batch: 200 if every operation completed, and otherwise a status that makes the
 * client retry. 504 takes precedence over other errors, because an operation that timed out may have been
 * applied.
 */
function overallStatus(results: readonly ItemJson[]): number {
  if (results.some(({ status }) => status === 504)) return 504;
  return results.find(({ status }) => status === 429 || status >= 500)?.status ?? 200;
}

const operation = operationUnionSchema([
  z.strictObject({ op: z.literal('get'), key: keyFieldSchema }),
  putSchema({ op: z.literal('put') }),
  deleteSchema({ op: z.literal('delete') }),
  z.strictObject({
    op: z.literal('renew'),
    key: keyFieldSchema,
    ttl: ttlFieldSchema,
    ifMatch: ifMatchFieldSchema,
  }),
]);

export const batchSchema = boundedArraySchema(operation, batchItemsMax).describe(
  'The operations are independent. Those on one key are performed in order.',
);

/** The compiled form of `batchSchema`, which validates about three times as fast. */
const compiledSchema = z.compile(batchSchema);

/**
 * Maximum length of a batch's idempotency key. It leaves room for the suffix `#<index>`, which gives each
 * write in the batch its own key.
 */
export const batchKeyLengthMax = 255 - `#${batchItemsMax}`.length;

/**
 * Parses the body of a batch request into commands.
 *
 * @param idempotencyKey - The idempotency key of the whole batch; '' if it has none.
 * @throws KvorumError if the body is malformed.
 */
function parseBatch(body: Uint8Array, idempotencyKey: string, limits: Limits): BatchItem[] {
  return validateJson(compiledSchema, parseJson(body), 'the body', 'operation').map((row, index) =>
    toItem(row, `operation ${index}`, idempotencyKey === '' ? '' : `${idempotencyKey}#${index}`, limits),
  );
}

function toItem(
  row: z.output<typeof operation>,
  where: string,
  idempotencyKey: string,
  limits: Limits,
): BatchItem {
  switch (row.op) {
    case 'get':
      return createGetCommand(parseKeyField(row.key, where));
    case 'put':
      return Object.assign(rowToPut(row, where, limits), { idempotencyKey, waitMs: null });
    case 'delete':
      return Object.assign(rowToDelete(row, where), { idempotencyKey });
    case 'renew': {
      const version = row.ifMatch?.[0] ?? null;
      const key = parseKeyField(row.key, where);
      return { type: 'renew', key, version, ttlMs: secondsToMs(row.ttl), idempotencyKey };
    }
  }
}

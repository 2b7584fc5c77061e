/**
 * Formats transaction results as HTTP responses. Also covers single-key requests that are executed internally
 * as a transaction, such as increments.
 */
import { Buffer } from 'node:buffer';
import type { ErrorCode } from '../../../core/errors.js';
import type { TransactionRow } from '../../../core/protocol/model/transaction.js';
import { problemDetails, problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { EnqueueResult } from '../../service/operations/enqueue.js';
import type { IncrementCommand, IncrementResult } from '../../service/operations/increment.js';
import type { ReleaseCommand, ReleaseResult } from '../../service/operations/release.js';
import type { TransactionResult } from '../../service/operations/transaction.js';
import type { RejectedTransaction, TransactionFailure } from '../../service/store-operations.js';
import { formatVersion } from '../../service/key-versions.js';
import { appliedWriteResponse, errorCodeByReason, etagHeaders } from './kv-response.js';
import { decodeKey, storedValueToJson } from '../../service/json-fields.js';

const rejections: Record<RejectedTransaction['cause'], [ErrorCode, string]> = {
  condition: [
    'precondition-failed',
    'a condition is not met, or a key written with ttl "keep" does not exist',
  ],
  notNumber: ['not-an-integer', 'the value is not an integer'],
  tooLarge: ['body-too-large', 'the values that the transaction reads exceed 8 MiB'],
  outOfBounds: ['out-of-bounds', 'the result would be out of bounds'],
};

/** Returns the JSON form of a row that a transaction has read. */
export function transactionRowToJson(row: TransactionRow): object {
  const key = decodeKey(row.key);
  return row.version === null ? { key, absent: true } : { key, ...storedValueToJson(row, row.version) };
}

/** Returns a response with a JSON body. */
export function jsonResponse(status: number, body: object, headers: readonly string[] = []): HttpResponse {
  const all = ['Content-Type', 'application/json', ...headers];
  return { status, headers: all, body: Buffer.from(`${JSON.stringify(body)}\n`) };
}

/** Returns the error response for a failed transaction. It contains no stored values. */
export function formatTransactionFailure(failure: TransactionFailure): HttpResponse {
  if (failure.type === 'notApplied')
    return problemResponse(errorCodeByReason[failure.reason], `Nothing was applied: ${failure.detail}.`);
  if (failure.type === 'unknown') {
    const detail = `It may or may not have been applied: ${failure.reason}.`;
    return problemResponse('outcome-unknown', `${detail} Retry with the same Idempotency-Key.`);
  }
  return problemResponse(...problemOf(failure));
}

function problemOf({ cause }: RejectedTransaction): [code: ErrorCode, detail: string] {
  const [code, reason] = rejections[cause];
  return [code, `Nothing was applied: ${reason}.`];
}

/** Returns the error response of `/v1/txn`, which includes the rows that caused a rejection. */
function failureWithRows(failure: TransactionFailure): HttpResponse {
  const response = formatTransactionFailure(failure);
  if (failure.type !== 'rejected' || failure.rows === null) return response;
  const body = { ...problemDetails(...problemOf(failure)), rows: failure.rows.map(transactionRowToJson) };
  return { ...response, body: Buffer.from(`${JSON.stringify(body)}\n`) };
}

/**
 * Returns the HTTP error response for a single-key request that was executed as a transaction and failed. If
 * a precondition was not met, the response is a 412 with the key's current version in the `ETag` header.
 */
function keyRejectionResponse(failure: TransactionFailure): HttpResponse {
  if (failure.type !== 'rejected' || failure.cause !== 'condition') return formatTransactionFailure(failure);
  return problemResponse(...problemOf(failure), etagHeaders(failure.rows?.[0]?.version ?? null));
}

/**
 * Returns the header that tells the client that a retry received the stored result of an earlier attempt.
 * Returns no header for other results.
 */
export function idempotencyHeadersFor(result: { type: string; replayed?: boolean }): readonly string[] {
  return result.replayed === true ? ['Idempotency-Replayed', 'true'] : [];
}

export function formatTransactionResponse(_command: unknown, result: TransactionResult): HttpResponse {
  if (result.type !== 'applied' && result.type !== 'unchanged') return failureWithRows(result);
  const { incrementResults, enqueued, rows, isTruncated, commonVersion } = result;
  const versions = result.versions?.map((version) => version && formatVersion(version)) ?? [];
  const body = {
    ...(commonVersion === null ? {} : { version: formatVersion(commonVersion) }),
    ...(versions.length > 0 ? { versions } : {}),
    ...(incrementResults.length > 0 ? { incrementResults } : {}),
    ...(enqueued.length > 0 ? { enqueued: enqueued.map(decodeKey) } : {}),
    rows: rows.map(transactionRowToJson),
    ...(result.type === 'unchanged' && versions.length > 0 ? { unchanged: true } : {}),
    ...(isTruncated ? { truncated: true } : {}),
  };
  return jsonResponse(200, body, idempotencyHeadersFor(result));
}

export function formatIncrementResponse({ key }: IncrementCommand, result: IncrementResult): HttpResponse {
  if (result.type !== 'applied') return keyRejectionResponse(result);
  const version = formatVersion(result.version);
  const body = { key: decodeKey(key), value: result.value, version };
  return jsonResponse(200, body, ['ETag', `"${version}"`, ...idempotencyHeadersFor(result)]);
}

export function formatEnqueueResponse(_command: unknown, result: EnqueueResult): HttpResponse {
  if (result.type !== 'applied') return formatTransactionFailure(result);
  return appliedWriteResponse(result.job, { ...result, created: true });
}

export function formatReleaseResponse({ key, version }: ReleaseCommand, result: ReleaseResult): HttpResponse {
  if (result.type !== 'applied' && result.type !== 'unchanged') return keyRejectionResponse(result);
  const text = formatVersion(result.type === 'applied' ? result.version : version);
  const deadLetter = result.type === 'applied' ? result.deadLetter : null;
  const moved = deadLetter === null ? {} : { deadLettered: true };
  const body = { key: decodeKey(deadLetter ?? key), version: text, ...moved };
  return jsonResponse(200, body, ['ETag', `"${text}"`, ...idempotencyHeadersFor(result)]);
}

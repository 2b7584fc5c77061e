/** Formats the results and errors of range reads as JSON responses. */
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import { formatVersion } from '../../service/key-versions.js';
import { errorCodeByReason } from './kv-response.js';
import { contentTypeToJson, decodeKey, remainingTtlSeconds } from '../../service/json-fields.js';
import { toJsonValueFields } from '../../../platform/json-value-fields.js';
import type { ListCommand, ListResult } from '../../service/operations/list.js';
import { jsonResponse } from './transaction-response.js';
import type { NotAppliedOutcome } from '../../../core/protocol/model/operation.js';
import type { RangeRow } from '../../../core/protocol/messages/range-read.js';

/** Converts a row to its JSON form. Absent fields are undefined, so that all keys have the same object shape. */
export function rangeRowToJson(row: RangeRow, hasValue: boolean, hasTtl = false): object {
  if (row.version === null) return { prefix: decodeKey(row.key) };
  const key = decodeKey(row.key);
  const { contentType } = contentTypeToJson(row.contentType);
  const version = formatVersion(row.version);
  const { expiresIn } = remainingTtlSeconds(hasTtl ? (row.remaining?.ttlMs ?? undefined) : undefined);
  if (hasValue) return { key, ...toJsonValueFields(row.value), contentType, version, expiresIn };
  return { key, contentType, version, expiresIn };
}

/** Formats a page of a listing, or a count. */
export function formatListResponse(
  { query: { wanted }, includeTtl }: ListCommand,
  result: ListResult,
): HttpResponse {
  if (result.type !== 'found') return formatRangeFailure(result);
  const { rows, count, after } = result;
  if (wanted === 'count') return rangeJsonResponse({ count }, count);
  const keys = rows.map((row) => rangeRowToJson(row, wanted === 'values', includeTtl));
  return rangeJsonResponse(after === null ? { keys } : { keys, nextAfter: decodeKey(after) }, keys.length);
}

export function formatRangeFailure(failure: NotAppliedOutcome): HttpResponse {
  return problemResponse(errorCodeByReason[failure.reason], `The keys could not be read: ${failure.detail}`);
}

/** Formats the result of a range request that has processed `keyCount` keys. */
export function rangeJsonResponse(body: object, keyCount = 0): HttpResponse {
  return { ...jsonResponse(200, body, ['Cache-Control', 'no-cache']), keyCount };
}

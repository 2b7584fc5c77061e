/** Formats the results and errors of range reads as JSON responses. */
import type { RangeRow } from '../../../core/protocol/messages/range-read.js';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import { formatVersion } from '../../service/key-versions.js';
import { errorCodeByReason } from './kv-response.js';
import { contentTypeToJson, decodeKey, remainingTtlSeconds } from '../../service/json-fields.js';
import { toJsonValueFields } from '../../../platform/json-value-fields.js';
import type { ListCommand, ListResult } from '../../service/operations/list.js';
import { jsonResponse } from './transaction-response.js';
import type { NotAppliedOutcome } from '../../../core/protocol/model/operation.js';

export function rangeRowToJson({ key, version, contentType, value }: RangeRow, hasValue: boolean): object {
  if (version === null) return { prefix: decodeKey(key) };
  const content = { ...(hasValue ? toJsonValueFields(value) : {}), ...contentTypeToJson(contentType) };
  return { key: decodeKey(key), ...content, version: formatVersion(version) };
}

/** Formats a page of a listing, or a count. */
export function formatListResponse({ query: { wanted } }: ListCommand, result: ListResult): HttpResponse {
  if (result.type !== 'found') return formatRangeFailure(result);
  const { rows, count, after } = result;
  if (wanted === 'count') return rangeJsonResponse({ count });
  const keys = rows.map((row) => ({
    ...rangeRowToJson(row, wanted === 'values'),
    ...remainingTtlSeconds(row.remainingMs),
  }));
  return rangeJsonResponse(after === null ? { keys } : { keys, nextAfter: decodeKey(after) });
}

export function formatRangeFailure(failure: NotAppliedOutcome): HttpResponse {
  return problemResponse(errorCodeByReason[failure.reason], `The keys could not be read: ${failure.detail}`);
}

export function rangeJsonResponse(body: object): HttpResponse {
  return jsonResponse(200, body, ['Cache-Control', 'no-cache']);
}

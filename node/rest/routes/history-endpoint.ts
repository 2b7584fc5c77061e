/** `/v1/history`: lists the retained versions of a key, latest first. */
import { keyBytesUpperBound } from '../../../core/limits.js';
import type { HistoricalVersion, HistoryResult } from '../../../core/protocol/messages/history-message.js';
import type { HttpResponse } from '../../../platform/http/response.js';
import type { HistoryCommand } from '../../service/operations/history.js';
import { defineCommandEndpoint } from '../endpoint.js';
import { formatVersion } from '../../service/key-versions.js';
import type { RequestHead } from '../server/request-head.js';
import { parseRequestKey, parseQuery, type PathAndQuery } from '../key-path.js';
import { formatRangeFailure, rangeJsonResponse } from './range-response.js';
import { toJsonValueFields } from '../../../platform/json-value-fields.js';
import { malformedQueryError } from '../../service/write.js';
import { parseBooleanParameter } from '../request-fields.js';
import { contentTypeToJson, decodeKey } from '../../service/json-fields.js';

const defaultLimit = 100;
const limitMax = 1_000;

export const historyEndpoint = defineCommandEndpoint(parseHistoryRequest, historyResponse);

function parseHistoryRequest(_head: RequestHead, { path, query }: PathAndQuery): HistoryCommand {
  const parameters = parseQuery(query, ['key', 'limit', 'after', 'values', 'includeTtl']);
  const key = parseRequestKey(path, parameters, keyBytesUpperBound, `${path}/`);
  const limit = parsePositiveInteger(parameters, 'limit') ?? defaultLimit;
  if (limit > limitMax) throw malformedQueryError(`limit must be at most ${limitMax}`);
  const throughSeq = parsePositiveInteger(parameters, 'after') ?? 0;
  const hasValues = parseBooleanParameter(parameters, 'values');
  const includeTtl = parseBooleanParameter(parameters, 'includeTtl');
  return { type: 'history', query: { key, version: null, throughSeq, limit, hasValues }, includeTtl };
}

function historyResponse({ query, includeTtl }: HistoryCommand, result: HistoryResult): HttpResponse {
  if (result.type === 'notApplied') return formatRangeFailure(result);
  const { changes, nextSeq } = result.type === 'gone' ? { changes: [], nextSeq: 0 } : result;
  const versions = changes.map((change) => ({
    ...rowOf(change, query.hasValues),
    ...(includeTtl && change.hasTtl ? { expiring: true } : {}),
  }));
  const after = nextSeq === 0 ? {} : { nextAfter: String(nextSeq) };
  return rangeJsonResponse({ key: decodeKey(query.key), versions, ...after });
}

function rowOf(change: HistoricalVersion, hasValue: boolean): object {
  const { isDelete, created, contentType, valueBytes, value } = change;
  const version = formatVersion(change.version);
  if (isDelete) return { version, deleted: true };
  const content = { ...contentTypeToJson(contentType), ...(hasValue ? toJsonValueFields(value) : {}) };
  return { version, ...(created ? { created } : {}), bytes: valueBytes, ...content };
}

function parsePositiveInteger(parameters: ReadonlyMap<string, string>, name: string): number | null {
  const text = parameters.get(name);
  if (text === undefined) return null;
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw malformedQueryError(`${name} must be a positive integer`);
}

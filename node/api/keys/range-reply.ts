/** Formats the results and errors of range reads as JSON responses. */
import { Buffer } from 'node:buffer';
import type { RangeResult } from '../../../core/protocol/range-query.js';
import type { RangeRow } from '../../../core/protocol/range-read.js';
import { problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import { formatVersion } from '../../service/versions.js';
import { errorCodeOf, textOf } from '../kv-reply.js';
import { timeLeft } from '../../service/row-form.js';
import { valueFields } from '../../../platform/value-fields.js';
import type { ListCommand, ListResult } from '../../service/operations/list.js';

export type RangeFailure = Exclude<RangeResult, { type: 'found' }>;

export function jsonRow({ key, version, contentType, value }: RangeRow, hasValue: boolean): object {
  if (version === null) return { prefix: textOf(key) };
  const type = contentType === '' ? {} : { contentType };
  return {
    key: textOf(key),
    ...(hasValue ? valueFields(value) : {}),
    ...type,
    version: formatVersion(version),
  };
}

/** Formats a page of a listing, or a count. */
export function listReply({ query: { wanted } }: ListCommand, result: ListResult): Reply {
  if (result.type !== 'found') return failureReply(result);
  const { rows, count, after } = result;
  if (wanted === 'count') return jsonReply({ count });
  const keys = rows.map((row) => ({ ...jsonRow(row, wanted === 'values'), ...timeLeft(row.leftMs) }));
  return jsonReply(after === null ? { keys } : { keys, nextAfter: textOf(after) });
}

export function failureReply(failure: RangeFailure): Reply {
  return problemReply(errorCodeOf(failure.reason), `The keys could not be read: ${failure.detail}`);
}

export function jsonReply(body: object): Reply {
  const headers = ['Content-Type', 'application/json', 'Cache-Control', 'no-cache'];
  return { status: 200, headers, body: Buffer.from(`${JSON.stringify(body)}\n`) };
}

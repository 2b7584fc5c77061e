/** Formats the results and errors of range reads as JSON responses. */
import { Buffer } from 'node:buffer';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import { errorCodeByReason } from './kv-response.js';
import type { ListCommand } from '../../service/operations/list.js';
import { jsonResponse } from './transaction-response.js';
import type { NotAppliedOutcome } from '../../../core/protocol/model/operation.js';
import { RowCursor, rowKinds } from '../../../core/protocol/wire/packed-rows.js';
import { ByteBuilder } from '../../../core/protocol/wire/byte-builder.js';
import type { RangeResult } from '../../../core/protocol/model/range-query.js';
import { isJsonText } from '../../../platform/json-value-fields.js';

/** The usual growth of a row when it is converted to JSON, in bytes. */
const jsonBytesPerRow = 48;

/** Formats a page of a listing, or a count. */
export function formatListResponse(command: ListCommand, result: RangeResult): HttpResponse {
  if (result.type !== 'found') return formatRangeFailure(result);
  const { packed, count, after } = result;
  if (command.query.wanted === 'count') return rangeJsonResponse({ count }, count);
  const json = new ByteBuilder();
  json.reserve(packed.length + jsonBytesPerRow * (count + 1) + (after?.length ?? 0));
  json.appendText('{"keys":[');
  for (const row = new RowCursor(packed); row.advance();) {
    if (row.start > 0) json.appendText(',');
    appendRow(json, row, command);
  }
  if (after !== null) appendString(json, '],"nextAfter":"', after, 0, after.length);
  json.appendText(after === null ? ']}\n' : '"}\n');
  const headers = ['Content-Type', 'application/json', 'Cache-Control', 'no-cache'];
  return { status: 200, headers, body: json.built, keyCount: count };
}

function appendRow(json: ByteBuilder, row: RowCursor, { query, includeTtl }: ListCommand): void {
  const { bytes, versionAt, keyAt, typeAt, valueAt, end, ttlMs } = row;
  const isPrefix = row.kind === rowKinds.prefix;
  appendString(json, isPrefix ? '{"prefix":"' : '{"key":"', bytes, keyAt, typeAt);
  if (isPrefix) return json.appendText('"}');
  if (query.wanted === 'values') {
    const value = Buffer.from(bytes.buffer, bytes.byteOffset + valueAt, end - valueAt);
    if (isJsonText(value)) appendString(json, '","value":"', bytes, valueAt, end);
    else json.append(Buffer.from(`","valueBase64":"${value.toString('base64')}`, 'latin1'));
  }
  if (valueAt > typeAt) appendString(json, '","contentType":"', bytes, typeAt, valueAt);
  json.appendText('","version":"');
  json.append(bytes, versionAt, keyAt - 1);
  json.appendText(includeTtl && ttlMs !== null ? `","expiresIn":${ttlMs / 1_000}}` : '"}');
}

/** The form of each byte of UTF-8 text in a JSON string, and its length. */
const escapes = Array.from({ length: 256 }, (_, byte) =>
  JSON.stringify(String.fromCharCode(byte)).slice(1, -1),
);
const escapedLengths = Uint8Array.from(escapes, ({ length }) => length);

/** Appends `opening` and the escaped UTF-8 text between `from` and `to`, but no closing quote. */
function appendString(json: ByteBuilder, opening: string, text: Uint8Array, from: number, to: number): void {
  json.appendText(opening);
  let length = 0;
  for (let at = from; at < to; at += 1) length += escapedLengths[text[at] ?? 0] ?? 0;
  if (length === to - from) return json.append(text, from, to);
  const output = json.reserve(length);
  for (let at = from; at < to; at += 1) {
    const byte = text[at] ?? 0;
    if (escapedLengths[byte] === 1) output[json.length++] = byte;
    else json.appendText(escapes[byte] ?? '');
  }
}

export function formatRangeFailure(failure: NotAppliedOutcome): HttpResponse {
  return problemResponse(errorCodeByReason[failure.reason], `The keys could not be read: ${failure.detail}`);
}

/** Formats the result of a range request that has processed `keyCount` keys. */
export function rangeJsonResponse(body: object, keyCount = 0): HttpResponse {
  return { ...jsonResponse(200, body, ['Cache-Control', 'no-cache']), keyCount };
}

/** Response builders and validation shared by the handlers of the in-memory store. */
import type { FakeStoreRow } from './in-memory-table.js';
import { tryDecodeUtf8, lenientDecoder } from '../utf8.js';

const maxKeyBytes = 1_024;

export interface FakeHttpResponse {
  status: number;
  headers?: Record<string, string>;
  body?: Uint8Array<ArrayBuffer>;
}

export interface IncrementArguments {
  by: number;
  min: number | null;
  max: number | null;
}

export function toBytes(body: string | Uint8Array): Uint8Array<ArrayBuffer> {
  return typeof body === 'string' ? new TextEncoder().encode(body) : new Uint8Array(body);
}

/** Builds a 200 JSON response, with `version` as its ETag if given. */
export function okResponse(content: object, version = ''): FakeHttpResponse {
  const headers: Record<string, string> = version === '' ? {} : { etag: `"${version}"` };
  return { status: 200, headers, body: toBytes(JSON.stringify(content)) };
}

const statusByCode = {
  'invalid-import': 400,
  'malformed-body': 400,
  'malformed-key': 400,
  'malformed-query': 400,
  'unknown-parameter': 400,
  'key-not-found': 404,
  'unknown-path': 404,
  'not-an-integer': 409,
  'out-of-bounds': 409,
  'history-compacted': 410,
  'precondition-failed': 412,
  'body-too-large': 413,
  'value-too-large': 413,
  'idempotency-key-reused': 422,
};

export type ErrorCode = keyof typeof statusByCode;

/** Builds an error response, with `version` as its ETag if given, and `fields` added to its body. */
export function problemResponse(
  code: ErrorCode,
  detail: string,
  version = '',
  fields: object = {},
): FakeHttpResponse {
  const status = statusByCode[code];
  return { ...okResponse({ code, detail, status, applied: 'nothing', ...fields }, version), status };
}

/** Returns the error response for an invalid key, or undefined if the key is valid. */
export function validateKey(key: string): FakeHttpResponse | undefined {
  const bytes = new TextEncoder().encode(key).length;
  if (bytes > 0 && bytes <= maxKeyBytes && !key.includes('\0')) return undefined;
  return problemResponse('malformed-key', `A key must be 1 to ${maxKeyBytes} bytes, without NUL.`);
}

/** Returns the result of an increment, or an error response. */
export function computeIncrement(
  row: FakeStoreRow | undefined,
  { by, min, max }: IncrementArguments,
  errorFields: object = {},
): number | FakeHttpResponse {
  const text = row === undefined ? '0' : lenientDecoder.decode(row.value);
  const current = /^-?\d{1,16}(?:\r?\n)?$/.test(text) ? Number(text) : NaN;
  if (!Number.isSafeInteger(current)) {
    return problemResponse('not-an-integer', 'The value is not an integer.', '', errorFields);
  }
  const number = current + by;
  if (!Number.isSafeInteger(number) || number < (min ?? -Infinity) || number > (max ?? Infinity)) {
    return problemResponse('out-of-bounds', 'The result would be out of bounds.', '', errorFields);
  }
  return number;
}

export function valueResponse({ value, contentType, version }: FakeStoreRow): FakeHttpResponse {
  return { status: 200, headers: { etag: `"${version}"`, 'content-type': contentType }, body: value };
}

/** Returns the JSON fields of a row, except its key. */
export function rowToJsonFields({ value, contentType, version }: FakeStoreRow): object {
  const type = contentType === '' ? {} : { contentType };
  const text = tryDecodeUtf8(value);
  return { ...(text === null ? { valueBase64: value.toBase64() } : { value: text }), ...type, version };
}

/**
 * Parses the key and the query parameters of a request target.
 *
 *   /v1/kv/a/../b        the key is everything between `/v1/kv/` and `?`
 *   /v1/kv?key=a/../b    preferred for applications, because many HTTP clients normalize `..` in a path
 *
 * After percent-decoding, the key is used literally. Slashes, `..` and `//` are not normalized, so distinct
 * keys never collide. `+` is a plus sign in a path and a space in a query, as in `URLSearchParams`.
 */
import { Buffer, isUtf8 } from 'node:buffer';
import { KvorumError } from '../../core/errors.js';
import { notAppliedError } from '../service/json-fields.js';
import { quoteFieldName } from '../service/json-validation.js';

export const kvPathPrefix = '/v1/kv/';

/** Maximum number of parameters in a query. A watch has the most, with 64 keys and its options. */
const parametersMax = 128;
const noParameters: ReadonlyMap<string, string> = new Map();

export interface PathAndQuery {
  /** The percent-encoded path. Starts with `/`, or is `*`. */
  path: string;
  /** The percent-encoded query without `?`, or an empty string. */
  query: string;
}

/** Splits a target into path and query. Also accepts the absolute form (RFC 9112 section 3.2.2). */
export function splitRequestTarget(target: string): PathAndQuery {
  let start = 0;
  if (target.charCodeAt(0) !== 0x2f) {
    const match = /^https?:\/\/[^/?#]*/i.exec(target);
    if (match !== null) start = match[0].length;
  }
  const queryStart = target.indexOf('?', start);
  if (queryStart < 0) return { path: start === 0 ? target : target.slice(start), query: '' };
  return { path: target.slice(start, queryStart), query: target.slice(queryStart + 1) };
}

function hexValue(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const lower = code | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}

/** Percent-decodes latin1 text to bytes. Returns null if a `%` is not followed by two hex digits. */
function percentDecode(text: string): Buffer | null {
  const bytes = Buffer.from(text, 'latin1');
  let to = bytes.indexOf(0x25);
  if (to < 0) return bytes;
  for (let from = to; from < bytes.length; from += 1) {
    let byte = bytes[from] ?? 0;
    if (byte === 0x25) {
      const high = hexValue(bytes[from + 1] ?? 0);
      const low = hexValue(bytes[from + 2] ?? 0);
      if (high < 0 || low < 0) return null;
      byte = high * 16 + low;
      from += 2;
    }
    bytes[to] = byte;
    to += 1;
  }
  return bytes.subarray(0, to);
}

/**
 * Returns the key that an HTTP request refers to. The key is either in the path after `prefix`, as in
 * `/v1/kv/a`, or in the query, as in `/v1/kv?key=a`.
 *
 * @throws KvorumError `malformed-key` if the key is missing, invalid, or given in both places.
 */
export function parseRequestKey(
  path: string,
  parameters: ReadonlyMap<string, string>,
  maxKeyBytes: number,
  prefix = kvPathPrefix,
): Buffer {
  const inQuery = parameters.size === 0 ? undefined : parameters.get('key');
  if (path.length >= prefix.length) {
    if (inQuery !== undefined) throw malformedKey('specify the key in the path or in ?key=, not in both');
    return parseKey(path, maxKeyBytes, prefix);
  }
  if (inQuery === undefined) throw malformedKey('the key is missing; specify it in the path or in ?key=');
  if (inQuery === '') throw malformedKey('the key is empty');
  return validateKey(Buffer.from(inQuery), maxKeyBytes);
}

/** Matches a key of printable ASCII without `#` or `%`, which is valid and needs no decoding. */
const literalKey = /^[!"$&-~]+$/;

/** Decodes the key that follows `prefix` in a path. Throws `malformed-key`. */
export function parseKey(path: string, maxKeyBytes: number, prefix = kvPathPrefix): Buffer {
  const encoded = path.slice(prefix.length);
  if (encoded.length <= maxKeyBytes && literalKey.test(encoded)) return Buffer.from(encoded, 'latin1');
  if (encoded.length === 0) throw malformedKey('the key is empty');
  if (encoded.includes('#')) throw malformedKey('a # must be percent-encoded');
  // A byte takes at most three characters, so longer input can be rejected without decoding.
  if (encoded.length > 3 * maxKeyBytes)
    throw malformedKey(`the key is longer than ${maxKeyBytes} bytes (--max-key-bytes)`);
  const key = percentDecode(encoded);
  if (key === null) throw malformedKey('a % is not followed by two hexadecimal digits');
  return validateKey(key, maxKeyBytes);
}

/** Returns `key` if it is valid UTF-8 without NUL and within the size limit. Throws `malformed-key`. */
export function validateKey(key: Buffer, maxKeyBytes: number): Buffer {
  if (key.length > maxKeyBytes)
    throw malformedKey(`the key is ${key.length} bytes long, ${maxKeyBytes} are allowed (--max-key-bytes)`);
  if (key.includes(0)) throw malformedKey('the key contains a zero byte');
  if (!isUtf8(key)) throw malformedKey('the key is not UTF-8');
  return key;
}

function malformedKey(reason: string): KvorumError {
  return new KvorumError('malformed-key', `Invalid key: ${reason}.`);
}

/**
 * Parses a query string into a map from parameter name to decoded value.
 *
 * @throws KvorumError if a parameter is repeated, malformed, or not in `known`. The error lists all unknown
 *   parameters.
 */
export function parseQuery(query: string, known: readonly string[]): ReadonlyMap<string, string> {
  if (query === '') return noParameters;
  const parameters = new Map<string, string>();
  for (const [name, values] of parseQueryLists(query, known)) {
    if (values.length > 1) throw notAppliedError('malformed-query', `${name} is given more than once`);
    parameters.set(name, values[0] ?? '');
  }
  return parameters;
}

/** Decodes query parameters, allowing each to be repeated. Throws if any is unknown or malformed. */
export function parseQueryLists(query: string, known: readonly string[]): ReadonlyMap<string, string[]> {
  if (query.includes('#')) throw new KvorumError('malformed-query', 'a # must be percent-encoded');
  const parameters = new Map<string, string[]>();
  const unknown: string[] = [];
  const parts = query.split('&', parametersMax + 1);
  if (parts.length > parametersMax)
    throw notAppliedError('malformed-query', `a query has at most ${parametersMax} parameters`);
  for (const part of parts) {
    if (part === '') continue;
    const equals = part.indexOf('=');
    const name = decodeComponent(equals < 0 ? part : part.slice(0, equals));
    const value = equals < 0 ? '' : decodeComponent(part.slice(equals + 1));
    if (!known.includes(name)) {
      unknown.push(name);
      continue;
    }
    const values = parameters.get(name);
    if (values === undefined) parameters.set(name, [value]);
    else values.push(value);
  }
  if (unknown.length === 0) return parameters;
  const names = unknown.map(quoteFieldName).join(', ');
  const allowed =
    known.length === 0 ? 'this request accepts no parameters' : `valid parameters are ${known.join(', ')}`;
  const detail = `Nothing was applied: unknown query parameters: ${names}; ${allowed}`;
  throw new KvorumError('unknown-parameter', detail);
}

/** Matches text that needs no decoding. */
const plainText = /^[!-$&-*,-~]*$/;

function decodeComponent(text: string): string {
  if (plainText.test(text)) return text;
  const bytes = percentDecode(text.replaceAll('+', ' '));
  if (bytes === null || !isUtf8(bytes))
    throw new KvorumError('malformed-query', 'the query is not percent-encoded UTF-8');
  return bytes.toString('utf8');
}

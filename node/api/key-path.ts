/**
 * The key in a request target, and the query after it.
 *
 *   /v1/kv/a/../b        everything after `/v1/kv/` up to `?` is the key
 *   /v1/kv?key=a/../b    the form for programs: many fold `..` in a path before they send it, none in a query
 *
 * Either is taken literally once percent-encoding is undone: slashes, `..` and `//` are bytes like any other,
 * so no two spellings of different keys ever meet. A `+` is a plus sign in a path and a space in a query, as
 * whatever writes forms and queries (`URLSearchParams`) means it.
 */
import { Buffer, isUtf8 } from 'node:buffer';
import { KvorumError } from '../../core/errors.js';

export const kvPrefix = '/v1/kv/';

const noParameters: ReadonlyMap<string, string> = new Map();

export interface SplitTarget {
  /** Still percent-encoded; begins with `/`, or is `*`. */
  path: string;
  /** Still percent-encoded, without `?`; empty if there is none. */
  query: string;
}

/** Takes a target of the absolute form apart too, as every server must (RFC 9112 section 3.2.2). */
export function splitTarget(target: string): SplitTarget {
  let start = 0;
  if (target.charCodeAt(0) !== 0x2f) {
    const match = /^https?:\/\/[^/?#]*/i.exec(target);
    if (match !== null) start = match[0].length;
  }
  const mark = target.indexOf('?', start);
  if (mark < 0) return { path: start === 0 ? target : target.slice(start), query: '' };
  return { path: target.slice(start, mark), query: target.slice(mark + 1) };
}

function hexValue(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const lower = code | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}

/**
 * Undoes percent-encoding; each character of `text` stands for one byte. Null if a `%` is not followed by two
 * digits.
 */
function percentDecoded(text: string): Buffer | null {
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
 * The key that a request names: in its path after `prefix`, or, where the path ends before the last slash of
 * that, as the parameter `key`. Throws `malformed-key`.
 */
export function keyOf(
  path: string,
  parameters: ReadonlyMap<string, string>,
  keyBytesMax: number,
  prefix = kvPrefix,
): Buffer {
  const inQuery = parameters.size === 0 ? undefined : parameters.get('key');
  if (path.length >= prefix.length) {
    if (inQuery !== undefined)
      throw malformedKey('it stands in the path and in ?key=, one of them is enough');
    return parseKey(path, keyBytesMax, prefix);
  }
  if (inQuery === undefined) throw malformedKey('there is none, neither in the path nor in ?key=');
  if (inQuery === '') throw malformedKey('it is empty');
  return checkedKey(Buffer.from(inQuery), keyBytesMax);
}

/** The key that a path names after its prefix. Throws `malformed-key`. */
export function parseKey(path: string, keyBytesMax: number, prefix = kvPrefix): Buffer {
  const encoded = path.slice(prefix.length);
  if (encoded.length === 0) throw malformedKey('it is empty');
  if (encoded.includes('#')) throw malformedKey('a # must be percent-encoded');
  // Three characters can stand for a byte; what is longer than that need not be decoded to be refused.
  if (encoded.length > 3 * keyBytesMax)
    throw malformedKey(`it is longer than ${keyBytesMax} bytes (--key-bytes-max)`);
  const key = percentDecoded(encoded);
  if (key === null) throw malformedKey('a % is not followed by two hexadecimal digits');
  return checkedKey(key, keyBytesMax);
}

export function checkedKey(key: Buffer, keyBytesMax: number): Buffer {
  if (key.length > keyBytesMax)
    throw malformedKey(`it is ${key.length} bytes long, ${keyBytesMax} are allowed (--key-bytes-max)`);
  if (key.includes(0)) throw malformedKey('it contains a zero byte');
  if (!isUtf8(key)) throw malformedKey('it is not UTF-8');
  return key;
}

function malformedKey(why: string): KvorumError {
  return new KvorumError('malformed-key', `The key is refused: ${why}.`);
}

/**
 * Decoded parameters. Throws if one is not among `known` (naming all that are not), repeated or malformed.
 */
export function parseQuery(query: string, known: readonly string[]): ReadonlyMap<string, string> {
  if (query === '') return noParameters;
  const parameters = new Map<string, string>();
  for (const [name, values] of parseQueryLists(query, known)) {
    if (values.length > 1)
      throw new KvorumError('malformed-query', `Nothing was applied: ${name} is given more than once.`);
    parameters.set(name, values[0] ?? '');
  }
  return parameters;
}

/** The same, where each may be given several times. */
export function parseQueryLists(query: string, known: readonly string[]): ReadonlyMap<string, string[]> {
  if (query.includes('#')) throw new KvorumError('malformed-query', 'a # must be percent-encoded');
  const parameters = new Map<string, string[]>();
  const unknown: string[] = [];
  for (const part of query.split('&')) {
    if (part === '') continue;
    const equals = part.indexOf('=');
    const name = decodeComponent(equals < 0 ? part : part.slice(0, equals));
    if (!known.includes(name)) {
      unknown.push(name);
      continue;
    }
    const value = equals < 0 ? '' : decodeComponent(part.slice(equals + 1));
    const values = parameters.get(name);
    if (values === undefined) parameters.set(name, [value]);
    else values.push(value);
  }
  if (unknown.length > 0) {
    const names = unknown.map((name) => JSON.stringify(name)).join(', ');
    const allowed = known.length === 0 ? 'this request takes none' : `known are ${known.join(', ')}`;
    throw new KvorumError(
      'unknown-parameter',
      `Nothing was applied: unknown query parameters: ${names}; ${allowed}`,
    );
  }
  return parameters;
}

/** Text in which nothing is encoded. */
const plainText = /^[!-$&-*,-~]*$/;

function decodeComponent(text: string): string {
  if (plainText.test(text)) return text;
  const bytes = percentDecoded(text.replaceAll('+', ' '));
  if (bytes === null || !isUtf8(bytes))
    throw new KvorumError('malformed-query', 'the query is not percent-encoded UTF-8');
  return bytes.toString('utf8');
}

/**
 * The one form that keys and values have in every JSON body, of requests and of replies. Text stands there as
 * text; bytes that are not UTF-8 as `valueBase64` instead of `value`.
 */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../core/errors.js';
import type { Limits } from '../../core/limits.js';

const base64Text = /^[A-Za-z0-9+/]*={0,2}$/;
const mediaType = /^[!#$%&'*+.^_`|~\w-]+\/[!#$%&'*+.^_`|~\w-]+ *(?:;[\x20-\x7e]*)?$/;
const textLengthMax = 255;

/** In seconds; nothing if the key does not end by itself, or that is not known. */
export function timeLeft(ms = -1): { expiresIn?: number } {
  return ms < 0 ? {} : { expiresIn: ms / 1_000 };
}

/** `where` names the row to whoever sent it, such as `operation 3`. */
export function malformedBody(where: string, why: string): KvorumError {
  return new KvorumError('malformed-body', `Nothing was applied: ${where}: ${why}.`);
}

/** Throws `malformed-body`, as all of these do. */
export function keyIn(row: Readonly<Record<string, unknown>>, where: string, maxKeyBytes: number): Buffer {
  const { key } = row;
  if (typeof key !== 'string' || key === '') throw malformedBody(where, 'key is a text that is not empty');
  const bytes = textBytes(key, 'key', where);
  if (bytes.length > maxKeyBytes)
    throw malformedBody(
      where,
      `the key is ${bytes.length} bytes long, ${maxKeyBytes} are allowed (--max-key-bytes)`,
    );
  if (bytes.includes(0)) throw malformedBody(where, 'the key contains a zero byte');
  return bytes;
}

export function valueIn(
  { value, valueBase64 }: Readonly<Record<string, unknown>>,
  where: string,
  limits: Limits,
): Buffer {
  if ((value === undefined) === (valueBase64 === undefined))
    throw malformedBody(where, 'specify exactly one of value and valueBase64');
  const bytes = value === undefined ? bytesOfBase64(valueBase64, where) : textBytes(value, 'value', where);
  if (bytes.length > limits.maxValueBytes)
    throw new KvorumError(
      'value-too-large',
      `Nothing was applied: ${where}: the value is ${bytes.length} bytes long, ${limits.maxValueBytes} are allowed (--max-value-bytes).`,
    );
  return bytes;
}

/** '' if the row has none. */
export function typeIn({ contentType: type }: Readonly<Record<string, unknown>>, where: string): string {
  if (type === undefined || type === '') return '';
  if (typeof type === 'string' && type.length <= textLengthMax && mediaType.test(type)) return type;
  throw malformedBody(where, `contentType must be a media type of at most ${textLengthMax} ASCII characters`);
}

/** Half a surrogate pair has no bytes, and would become another character. */
function textBytes(text: unknown, name: string, where: string): Buffer {
  if (typeof text !== 'string')
    throw malformedBody(where, `${name} is text; numbers and objects need quotes`);
  const bytes = Buffer.from(text, 'utf8');
  if (text.includes('\ufffd') || bytes.indexOf('\ufffd') < 0) return bytes;
  throw malformedBody(where, `${name} has half a surrogate pair`);
}

function bytesOfBase64(text: unknown, where: string): Buffer {
  if (typeof text === 'string' && text.length % 4 === 0 && base64Text.test(text))
    return Buffer.from(text, 'base64');
  throw malformedBody(where, 'valueBase64 is not base64 (RFC 4648 section 4, with padding)');
}

/** The JSON representation of a value, shared by API responses and restored keys. */
import { Buffer, isUtf8 } from 'node:buffer';

export type JsonValueFields = { value: string } | { valueBase64: string };

/**
 * Returns the JSON field for a stored value: `{ value }` if the bytes are valid UTF-8, and `{ valueBase64 }`
 * otherwise.
 */
export function toJsonValueFields(bytes: Uint8Array): JsonValueFields {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return isUtf8(bytes) ? { value: buffer.toString('utf8') } : { valueBase64: buffer.toString('base64') };
}

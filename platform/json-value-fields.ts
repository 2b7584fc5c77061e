/**
 * Converts a stored value to its JSON representation in API responses, exports and CLI output: plain text if
 * the value is valid UTF-8, and base64 otherwise.
 */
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

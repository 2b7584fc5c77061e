/**
 * Converts a stored value to its JSON representation in API responses, exports and CLI output: plain text if
 * possible, and base64 otherwise.
 */
import { Buffer, isUtf8 } from 'node:buffer';

export type JsonValueFields = { value: string } | { valueBase64: string };

/**
 * Returns whether a value is sent as text. It must be valid UTF-8. Above 1 KiB, at most a fifth of it may be control
 * characters other than whitespace, because JSON needs six bytes for each.
 */
export function isJsonText(bytes: Uint8Array): boolean {
  if (!isUtf8(bytes)) return false;
  const { length } = bytes;
  if (length <= 1024) return true;
  let controls = 0;
  for (let at = 0; at < length; at += 1) {
    const byte = bytes[at] ?? 0;
    if (byte < 0x20 && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d) controls += 1;
  }
  return controls <= length / 5;
}

/** Returns the JSON field for a stored value: `{ value }` for text, and `{ valueBase64 }` otherwise. */
export function toJsonValueFields(bytes: Uint8Array): JsonValueFields {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return isJsonText(bytes) ? { value: buffer.toString('utf8') } : { valueBase64: buffer.toString('base64') };
}

/** Helpers for the fields of JSON request and response bodies. */
import { KvorumError } from '../../core/errors.js';

/** Returns the `expiresIn` field in seconds, or no field if the key has no TTL or it is unknown. */
export function remainingTtlSeconds(ms = -1): { expiresIn?: number } {
  return ms < 0 ? {} : { expiresIn: ms / 1_000 };
}

/** Returns a `malformed-body` error. `where` is the position of the row, such as `operation 3`. */
export function malformedBody(where: string, reason: string): KvorumError {
  return new KvorumError('malformed-body', `Nothing was applied: ${where}: ${reason}.`);
}

/** Decodes a UTF-8 key. */
export function decodeKey(bytes: Uint8Array): string {
  return (bytes instanceof Buffer ? bytes : Buffer.from(bytes)).toString();
}

/** Returns the `contentType` field, or no field if the value has no content type. */
export function contentTypeField(contentType: string): { contentType?: string } {
  return contentType === '' ? {} : { contentType };
}

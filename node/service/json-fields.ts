/** Helpers for the fields of JSON request and response bodies. */
import { KvorumError, type ErrorCode } from '../../core/errors.js';
import type { Row, Version } from '../../core/protocol/model/operation.js';
import { toJsonValueFields } from '../../platform/json-value-fields.js';
import { formatVersion } from './key-versions.js';

/**
 * Returns the error for a request that was rejected, for the reason `problem`, before it changed any data.
 */
export function notAppliedError(code: ErrorCode, problem: string): KvorumError {
  return new KvorumError(code, `Nothing was applied: ${problem}.`);
}

/** Returns a `malformed-body` error. `where` is the position of the row, such as `operation 3`. */
export function malformedBodyError(where: string, reason: string): KvorumError {
  return notAppliedError('malformed-body', `${where}: ${reason}`);
}

/** Decodes a UTF-8 key. A leading U+FEFF is part of the key. */
export function decodeKey(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

/** Returns the `contentType` field, or no field if the value has no content type. */
export function contentTypeToJson(contentType: string): { contentType?: string } {
  return contentType === '' ? {} : { contentType };
}

/**
 * Returns the fields that describe one version of a key's value: the value, its content type and the version.
 */
export function storedValueToJson(row: Pick<Row, 'value' | 'contentType'>, version: Version): object {
  return {
    ...toJsonValueFields(row.value),
    ...contentTypeToJson(row.contentType),
    version: formatVersion(version),
  };
}

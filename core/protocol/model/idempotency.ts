/**
 * Record IDs: the names under which log entries and tables store idempotency records.
 *
 * The ID of a client's write consists of a space and two 132-bit hashes:
 *
 *   scope        the client's idempotency key and the data key; records are looked up by this part
 *   fingerprint  the rest of the request; distinguishes a retry from a different request
 *
 * Any other ID belongs to an internal record, such as that of a transaction participant, and has no fingerprint.
 */
import { toKeyString } from '../wire/log-entry.js';
import type { WriteOperation } from './operation.js';
import { namedKeys, tryDecodeTransaction, type Transaction } from './transaction.js';

/** Returns the base64url-encoded cryptographic hash of a Latin-1 string followed by byte arrays. */
export type HashFunction = (text: string, arrays: readonly Uint8Array[]) => string;

/** The detail of an `idempotencyConflict` with a write that was recorded although its condition failed. */
export const conflictWithRejectedWrite =
  'the idempotency key was used for another request, which was rejected';

const scopedPrefix = ' ';
const hashLength = 22;
const scopeLength = scopedPrefix.length + hashLength;

/**
 * Returns the ID of a write's idempotency record. It consists of a hash of the idempotency key and data key,
 * followed by a hash of the rest of the request.
 */
export function buildIdempotencyRecordId(operation: WriteOperation, hash: HashFunction): string {
  const { idempotencyKey, type, precondition, contentType, value, ttlMs = 0 } = operation;
  const versions = precondition.versions?.map(({ epoch, seq }) => `${epoch}-${seq}`).join() ?? '*';
  // `operation.transaction` has only the local part of a cross-partition transaction.
  const isCrossPartition = operation.isCrossPartition === true;
  const transaction =
    type === 'transaction' ? tryDecodeTransaction(isCrossPartition ? { value } : operation) : null;
  const arrays: Uint8Array[] = [];
  const content = describeFields(transaction ?? value, arrays);
  // No input except the last one of each hash can contain a line feed, so the encoding is unambiguous.
  const scope = hash(`${idempotencyKey}\n${scopeOf(operation, transaction)}`, []);
  const fingerprint = hash(
    `${type} ${precondition.type} ${versions} ${ttlMs} ${contentType}\n${content}\n`,
    arrays,
  );
  return scopedPrefix + scope.slice(0, hashLength) + fingerprint.slice(0, hashLength);
}

/**
 * Describes a request independently of its wire encoding, so that a retry is recognized after an upgrade. Fields
 * are sorted by name and omitted if null. A byte array is described by its length and appended to `arrays`.
 */
function describeFields(value: unknown, arrays: Uint8Array[]): string {
  if (typeof value !== 'object') return JSON.stringify(value);
  if (ArrayBuffer.isView(value)) {
    arrays.push(value as Uint8Array);
    return `#${value.byteLength}`;
  }
  if (Array.isArray(value)) return `[${value.map((item) => describeFields(item, arrays)).join()}]`;
  const fields = value as Record<string, unknown>;
  let text = '';
  for (const name of Object.keys(fields).sort())
    if (fields[name] !== null) text += `${name}:${describeFields(fields[name], arrays)},`;
  return `{${text}}`;
}

/**
 * Returns the data keys to which an idempotency key is scoped. For a cross-partition transaction, those are all
 * of its keys, because the one that it is routed by depends on their partitions, which a client does not know.
 */
function scopeOf(
  { key, keyText, isCrossPartition }: WriteOperation,
  transaction: Transaction | null,
): string {
  if (transaction === null || isCrossPartition !== true) return keyText ?? toKeyString(key);
  return [...new Set(namedKeys(transaction).map(toKeyString))].sort().join('\0');
}

/**
 * Returns the lookup key of an idempotency record. For an ID built by `buildIdempotencyRecordId`, that is its first
 * hash, which covers the idempotency key and the data key. Any other ID is returned unchanged.
 */
export function idempotencyLookupId(recordId: string): string {
  return recordId.startsWith(scopedPrefix) ? recordId.slice(0, scopeLength) : recordId;
}

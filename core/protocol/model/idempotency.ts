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
import { namedKeys, tryDecodeTransaction } from './transaction.js';

/** Returns the base64url-encoded cryptographic hash of a Latin-1 string followed by optional bytes. */
export type HashFunction = (text: string, bytes?: Uint8Array) => string;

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
  // Only the last input of each hash can contain a line feed, so the encoding is unambiguous.
  const scope = hash(`${idempotencyKey}\n${scopeOf(operation)}`);
  const fingerprint = hash(`${type} ${precondition.type} ${versions} ${ttlMs} ${contentType}\n`, value);
  return scopedPrefix + scope.slice(0, hashLength) + fingerprint.slice(0, hashLength);
}

/**
 * Returns the data keys to which an idempotency key is scoped. For a cross-partition transaction, those are all
 * of its keys, because the one that it is routed by depends on their partitions, which a client does not know.
 */
function scopeOf({ key, keyText, value, isCrossPartition }: WriteOperation): string {
  const transaction = isCrossPartition === true ? tryDecodeTransaction({ value }) : null;
  if (transaction === null) return keyText ?? toKeyString(key);
  return [...new Set(namedKeys(transaction).map(toKeyString))].sort().join('\0');
}

/**
 * Returns the lookup key of an idempotency record. For an ID built by `buildIdempotencyRecordId`, that is its first
 * hash, which covers the idempotency key and the data key. Any other ID is returned unchanged.
 */
export function idempotencyLookupId(recordId: string): string {
  return recordId.startsWith(scopedPrefix) ? recordId.slice(0, scopeLength) : recordId;
}

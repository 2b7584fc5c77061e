/**
 * Record IDs: the names under which log entries and tables store idempotency records.
 *
 * A scoped ID consists of a space and two 132-bit hashes:
 *
 *   scope        the client's idempotency key and the data key; records are looked up by this part
 *   fingerprint  the rest of the request; distinguishes a retry from a different request
 *
 * An unscoped ID is the client's idempotency key itself. It is shared by the whole partition, and requests
 * are compared by CRC-32 (`requestDigest`). Primaries always read both forms, and write unscoped IDs only
 * while the cluster has a worker without the `format3` capability.
 *
 * HTTP strips leading spaces from header values, so a client cannot supply a scoped ID.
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
  const { idempotencyKey, type, precondition, contentType, value } = operation;
  const versions = precondition.versions?.map(({ epoch, seq }) => `${epoch}-${seq}`).join() ?? '*';
  // Only the last input of each hash can contain a line feed, so the encoding is unambiguous.
  const scope = hash(`${idempotencyKey}\n${scopeOf(operation)}`);
  const fingerprint = hash(`${type} ${precondition.type} ${versions} ${contentType}\n`, value);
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
 * Returns whether the ID of an idempotency record is specific to one data key, as opposed to shared by the
 * whole partition.
 */
export function isPerKeyIdempotencyId(recordId: string): boolean {
  return recordId.startsWith(scopedPrefix);
}

/**
 * Returns the lookup key of an idempotency record. For an ID built by `buildIdempotencyRecordId`, that is its first
 * hash, which covers the idempotency key and the data key. Any other ID is returned unchanged.
 */
export function idempotencyLookupId(recordId: string): string {
  return isPerKeyIdempotencyId(recordId) ? recordId.slice(0, scopeLength) : recordId;
}

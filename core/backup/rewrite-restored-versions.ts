/**
 * Updates the key versions that are stored inside values, such as TTL records, during a restore from a
 * backup.
 *
 * A key's version is a pair of epoch and sequence number. A restore gives every key a new, higher epoch, so
 * that clients never see a version decrease or be reused. Values that refer to a key's version must get the
 * same new epoch, or they would no longer match the key.
 */
import { expiryRecordKey, formatExpiryRecord, parseExpiryRecord } from '../protocol/model/expiry.js';
import { decodeTransactionResult, encodeTransactionResult } from '../protocol/model/transaction.js';
import { WireError } from '../protocol/wire/wire.js';

const expiryPrefix = expiryRecordKey(new Uint8Array(0));

/**
 * Returns the value to write for `key` during a restore from a backup. An expiry record (the internal entry
 * that holds a key's TTL) contains a key version, whose epoch is replaced with `epoch`. All other values are
 * returned unchanged.
 */
export function rewriteExpiryRecordEpoch(key: Uint8Array, value: Uint8Array, epoch: number): Uint8Array {
  const isExpiryRecord = expiryPrefix.every((byte, at) => key[at] === byte);
  if (!isExpiryRecord) return value;
  const expiry = parseExpiryRecord(value);
  return formatExpiryRecord({ ...expiry, version: { ...expiry.version, epoch } });
}

/**
 * Replaces the epoch of every key version in an encoded transaction result, during a restore from a backup.
 * Such results are stored so that a retried transaction gets the same response. A result that cannot be
 * decoded is returned unchanged.
 */
export function rewriteTransactionResultEpoch(result: Uint8Array, epoch: number): Uint8Array {
  if (result.length === 0) return result;
  try {
    const { rows, ...rest } = decodeTransactionResult(result);
    const renewed = rows.map((row) => ({
      ...row,
      version: row.version === null ? null : { ...row.version, epoch },
    }));
    return encodeTransactionResult({ ...rest, rows: renewed });
  } catch (error) {
    if (error instanceof WireError) return result;
    throw error;
  }
}

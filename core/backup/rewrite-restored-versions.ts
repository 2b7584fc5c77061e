/**
 * Rewrites the versions that are embedded in restored data.
 *
 * A restored version keeps its `seq` and gets a new epoch, higher than any that the original cluster
 * allocated. Clients therefore never see a version decrease or be reused for a different value. Some values
 * refer to the version of another key, and must be updated to match.
 */
import { expiryRecordKey, formatExpiryRecord, parseExpiryRecord } from '../protocol/model/expiry.js';
import { decodeTransactionResult, encodeTransactionResult } from '../protocol/model/transaction.js';
import { WireError } from '../protocol/wire/wire.js';

const expiryPrefix = expiryRecordKey(new Uint8Array(0));

/** Returns the value to restore for `key`. Only expiry records change: their version gets the new epoch. */
export function rewriteExpiryRecordEpoch(key: Uint8Array, value: Uint8Array, epoch: number): Uint8Array {
  const isExpiryRecord = expiryPrefix.every((byte, at) => key[at] === byte);
  if (!isExpiryRecord) return value;
  const expiry = parseExpiryRecord(value);
  return formatExpiryRecord({ ...expiry, version: { ...expiry.version, epoch } });
}

/**
 * Moves the versions in a transaction result, which is stored for idempotent retries, to the new epoch. A
 * result that cannot be decoded is returned unchanged.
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

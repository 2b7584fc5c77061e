/**
 * Updates the key versions that are stored in transaction results during a restore from a backup.
 *
 * A key's version is a pair of epoch and sequence number. A restore gives every key a new, higher epoch, so
 * that clients never see a version decrease or be reused. Results that refer to a key's version must get the
 * same new epoch, or they would no longer match the key.
 */
import { decodeTransactionResult, encodeTransactionResult } from '../protocol/model/transaction.js';
import { WireError } from '../protocol/wire/wire.js';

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

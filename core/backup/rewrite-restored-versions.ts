/**
 * Updates the key versions that are stored inside values, such as TTL records, during a restore from a
 * backup.
 *
 * A key's version is a pair of epoch and sequence number. A restore gives every key a new, higher epoch, so
 * that clients never see a version decrease or be reused. Values that refer to a key's version must get the
 * same new epoch, or they would no longer match the key.
 */
import { formatExpiryRecord, isExpiryRecordKey, parseExpiryRecord } from '../protocol/model/expiry.js';
import { decodeIntent, encodeIntent, hasToken, isIntentKey } from '../protocol/model/transaction-records.js';
import { decodeTransactionResult, encodeTransactionResult } from '../protocol/model/transaction.js';
import { WireError } from '../protocol/wire/wire.js';

/**
 * Returns the value to write for `key` during a restore from a backup. An expiry record (the internal entry
 * that holds a key's TTL) contains a key version, whose epoch is replaced with `epoch`. An intent can contain
 * such records. All other values are returned unchanged.
 */
export function rewriteValueEpoch(key: Uint8Array, value: Uint8Array, epoch: number): Uint8Array {
  if (isIntentKey(key)) return rewriteIntent(value, epoch);
  if (!isExpiryRecordKey(key)) return value;
  const expiry = parseExpiryRecord(value);
  return formatExpiryRecord({ ...expiry, version: { ...expiry.version, epoch } });
}

/**
 * Rewrites the expiry records in an intent that refer to existing versions of keys. The token must stay equal
 * to the one in the commit record, and so must the records that use the token in place of a future version.
 */
function rewriteIntent(value: Uint8Array, epoch: number): Uint8Array {
  const intent = decodeIntent(value);
  const changes = intent.changes.map((change) => {
    if (change.kind === 'delete' || !isExpiryRecordKey(change.key)) return change;
    if (hasToken(intent, parseExpiryRecord(change.value).version)) return change;
    return { ...change, value: rewriteValueEpoch(change.key, change.value, epoch) };
  });
  return encodeIntent({ ...intent, changes });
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

/**
 * Converts expiry times to remaining TTLs before they are sent to other workers, because a partition's log
 * time is meaningless outside the partition.
 */
import { formatExpiryRecord, parseExpiryRecord } from './expiry.js';
import type { RangeRow } from '../messages/range-read.js';

/**
 * Returns a copy of a stored expiry record in which the absolute expiry time is replaced by the remaining
 * TTL, in milliseconds.
 * @param row - The row that contains the expiry record.
 * @param logTime - The current time on the partition's clock, or null if this worker no longer leads the
 *   partition. If null, the key's full TTL is reported.
 */
export function withRemainingTtl(row: RangeRow, logTime: number | null): RangeRow {
  const deadline = parseExpiryRecord(row.value);
  const at = logTime === null ? deadline.ttlMs : Math.max(0, Math.floor(deadline.at - logTime));
  return { ...row, value: formatExpiryRecord({ ...deadline, at }) };
}

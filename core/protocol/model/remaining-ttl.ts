/**
 * Converts expiry times to remaining TTLs before they are sent to other workers, because a partition's log
 * time is meaningless outside the partition.
 */
import { formatExpiryRecord, parseExpiryRecord } from './expiry.js';
import type { RangeRow } from '../messages/range-read.js';

/**
 * Returns an expiry record with its expiry time replaced by the remaining TTL, in milliseconds.
 *
 * @param row - The expiry record as stored.
 * @param logTime - Null if this worker no longer leads the partition. The full TTL is then reported.
 */
export function withRemainingTtl(row: RangeRow, logTime: number | null): RangeRow {
  const deadline = parseExpiryRecord(row.value);
  const at = logTime === null ? deadline.ttlMs : Math.max(0, Math.floor(deadline.at - logTime));
  return { ...row, value: formatExpiryRecord({ ...deadline, at }) };
}

/**
 * Divides a worker's disk budget for old log entries among its partitions. Space that small logs do not use
 * goes to the large ones (max-min fairness).
 *
 * These entries are no longer needed for replication. They are kept so that watchers can read past changes,
 * and so that log archiving can continue without a gap on another worker.
 */

/**
 * Returns the number of bytes that each log may retain so that the total does not exceed `bytesMax`, or
 * Infinity if all logs fit.
 */
export function historyQuotaPerLog(logBytes: readonly number[], bytesMax: number): number {
  const smallestFirst = [...logBytes].sort((a, b) => a - b);
  let left = bytesMax;
  for (const [index, bytes] of smallestFirst.entries()) {
    const share = left / (smallestFirst.length - index);
    if (bytes > share) return share;
    left -= bytes;
  }
  return Infinity;
}

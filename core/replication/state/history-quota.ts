/**
 * Divides the history budget among a worker's logs. Fully replicated entries are retained for watchers, and
 * for the log archive when another worker takes over a partition. Space that small logs do not use goes to
 * the large ones (max-min fairness).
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

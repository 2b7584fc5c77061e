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

/**
 * Age up to which log entries are retained beyond the quota, in milliseconds. The cursor of an idle watch is up to
 * a minute old, and must stay valid during a failover.
 */
const recentHistoryMs = 90_000;
const sampleIntervalMs = 10_000;
/** The budget for recent entries, as a multiple of `historyBytes`. Both together stay below the archive's limit. */
export const recentHistoryFactor = 2;

/** Samples the positions of the logs over time, because entries have no timestamp. */
export class LogAgeTracker {
  private readonly samples: { at: number; positions: ReadonlyMap<number, number> }[] = [];
  private oldPositions: ReadonlyMap<number, number> = new Map();

  /**
   * Advances the time, and returns whether entries may have become old.
   *
   * @param positions - Returns the current commit position by partition.
   */
  advance(now: number, positions: () => ReadonlyMap<number, number>): boolean {
    const { samples, oldPositions } = this;
    while (samples[0] !== undefined && now - samples[0].at >= recentHistoryMs) {
      this.oldPositions = samples[0].positions;
      samples.shift();
    }
    if (now - (samples.at(-1)?.at ?? -Infinity) >= sampleIntervalMs)
      samples.push({ at: now, positions: positions() });
    return this.oldPositions !== oldPositions;
  }

  /** Returns the position up to which no entry of a log is recent. After a restart, all count as recent. */
  oldSeq(partition: number): number {
    return this.oldPositions.get(partition) ?? 0;
  }
}

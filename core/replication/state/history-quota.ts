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
 * The disk space that a log kept in use when it was sampled. It is given by position, because old entries can need
 * hundreds of times as much as new ones. Entries above 32 KiB are underestimated.
 */
export interface LogSpaceEstimate {
  baseSeq: number;
  /** Number of entries per sample. It is at least 1, and can be fractional. */
  step: number;
  /** Element `i` is the space of the entries after position `baseSeq + i * step`, in bytes. The last one is 0. */
  bytesAfter: readonly number[];
}

/** The estimate for a log that has not been sampled. */
export const unknownLogSpace: LogSpaceEstimate = { baseSeq: 0, step: 1, bytesAfter: [0] };

/** Returns the disk space of the sampled entries after `seq`, in bytes. */
export function diskBytesAfter({ baseSeq, step, bytesAfter }: LogSpaceEstimate, seq: number): number {
  return bytesAfter[Math.max(0, Math.round((seq - baseSeq) / step))] ?? 0;
}

/** Returns the lowest position after which the sampled entries use at most `quota` bytes of disk space. */
export function seqForDiskQuota({ baseSeq, step, bytesAfter }: LogSpaceEstimate, quota: number): number {
  return baseSeq + Math.round(step * bytesAfter.findIndex((bytes) => bytes <= quota));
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

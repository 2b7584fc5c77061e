/**
 * Divides a worker's disk budget for old log entries among its partitions. Space that small logs do not use
 * goes to the large ones (max-min fairness).
 *
 * These entries are no longer needed for replication. They are kept so that watchers can read past changes,
 * and so that log archiving can continue without a gap on another worker.
 *
 * A small entry can occupy a whole block of the log file, so budgets that protect the disk count disk space. Those
 * for recent and unarchived entries count entry sizes, so that users can derive them from their write rate. The disk
 * budget overrides them when space is short.
 */
import { archiveRetentionBytesMax } from './archive-cursors.js';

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

/** A log with the entries after `baseSeq`, up to and including `lastSeq`. */
export interface RetainedLog {
  baseSeq: number;
  lastSeq: number;
  /** Total size of the entries. */
  bytes: number;
  /** Undefined until the log has been sampled. */
  space: LogSpaceEstimate | undefined;
  /** Position up to which no entry is recent. */
  oldSeq: number;
  /** Position of the slowest backup or log archiver, or Infinity if there is none. */
  readSeq: number;
}

/** Limits in bytes. All but `partitionBytesMax` apply to the total of a worker's logs. */
export interface RetentionBudgets {
  historyBytes: number;
  /** Sizes above which one log, or all of them, lose their history. */
  partitionBytesMax: number;
  logBytesMax: number;
  /** Disk space for unread entries. History may use half as much again. It is Infinity unless space is short. */
  retentionBytesMax: number;
}

/** The positions up to which a log's readers allow it to be compacted. */
export interface RetentionPlan {
  historySeq(log: RetainedLog): number;
  /** Returns Infinity if there is no backup or log archiver, or if its backlog exceeds its quota. */
  archiveSeq(log: RetainedLog): number;
}

/** Returns the estimated size of the entries after `seq`, in bytes. It does not increase with `seq`. */
type Measure = (log: RetainedLog, seq: number) => number;

const entryBytes: Measure = ({ baseSeq, lastSeq, bytes }, seq) => {
  const count = lastSeq - Math.max(baseSeq, seq);
  return count > 0 ? (bytes * count) / (lastSeq - baseSeq) : 0;
};

const diskBytes: Measure = (log, seq) => {
  const { space, baseSeq } = log;
  if (space === undefined) return entryBytes(log, seq);
  const sample = Math.round(Math.max(0, Math.max(baseSeq, seq) - space.baseSeq) / space.step);
  return Math.max(entryBytes(log, seq), space.bytesAfter[sample] ?? 0);
};

/** Returns the lowest position after which a log has at most `quota` bytes. */
function seqForQuota(log: RetainedLog, measure: Measure, quota: number): number {
  let { baseSeq: low, lastSeq: high } = log;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (measure(log, middle) <= quota) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Divides each budget among all logs of a worker. */
export function planRetention(logs: readonly RetainedLog[], budgets: RetentionBudgets): RetentionPlan {
  const share = (measure: Measure, after: 'baseSeq' | 'oldSeq' | 'readSeq', bytesMax: number) => {
    const sizes = logs.map((log) => measure(log, log[after]));
    return historyQuotaPerLog(sizes, bytesMax);
  };
  // Stay well below the limits at which a log loses all its history.
  const budget = Math.min(budgets.historyBytes, budgets.logBytesMax / 2 / (1 + recentHistoryFactor));
  const quotaMax = budgets.partitionBytesMax / 2;
  const latest = Math.min(quotaMax, share(diskBytes, 'baseSeq', budget));
  const recent = Math.min(quotaMax, share(entryBytes, 'oldSeq', recentHistoryFactor * budget));
  const affordable = share(diskBytes, 'baseSeq', budgets.retentionBytesMax / 2);
  // Only unread entries count, so that a log that is large because a follower is down does not affect its readers.
  const backlog = share(entryBytes, 'readSeq', archiveRetentionBytesMax);
  const affordableBacklog = share(diskBytes, 'readSeq', budgets.retentionBytesMax);
  return {
    historySeq(log) {
      const recentSeq = Math.max(log.oldSeq, seqForQuota(log, entryBytes, recent));
      const wantedSeq = Math.min(recentSeq, seqForQuota(log, diskBytes, latest));
      return Math.max(wantedSeq, seqForQuota(log, diskBytes, affordable));
    },
    archiveSeq(log) {
      const fits =
        entryBytes(log, log.readSeq) <= backlog && diskBytes(log, log.readSeq) <= affordableBacklog;
      return fits ? log.readSeq : Infinity;
    },
  };
}

/**
 * Age up to which log entries are retained beyond the quota, in milliseconds. The cursor of an idle watch is up to
 * a minute old, and must stay valid during a failover.
 */
const recentHistoryMs = 90_000;
const sampleIntervalMs = 10_000;
/** The budget for recent entries, as a multiple of `historyBytes`. */
const recentHistoryFactor = 2;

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

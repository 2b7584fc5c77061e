/**
 * Internal batch, page and buffer sizes. They affect performance only: every positive integer must give the
 * same results. They are not settings. The simulation lowers them, down to 1, so that small runs reach the code
 * that splits work into several steps.
 */

export const defaultThresholds = Object.freeze({
  /** Watchers that are notified of a small change in one event loop iteration. */
  watchFanOut: 100,
  /** Log bytes that a watch reads from one partition per request. At least one entry is read. */
  watchReadBytes: 256 * 1024,
  /**
   * Size, in bytes, at which no further partitions are added to a change feed response for another worker.
   */
  watchResponseBytes: 4 * 1024 * 1024,
  /** Bytes queued for delivery to watchers above which a worker stops reading the logs. */
  watchQueueBytes: 4 * 1024 * 1024,
  /** Number of keys per page when a watch starts by listing the existing keys. */
  watchListingRows: 500,
  /** Bytes after which a long poll that is catching up is answered. */
  longPollBytes: 1024 * 1024,
  /** Approximate time budget for key listings in one event loop iteration, in microseconds. */
  listingCostPerIteration: 1_500,
  /** Partitions from which a listing reads its first keys in one step. */
  listingPartitionsPerStep: 32,
  /** Value bytes in one listing response between workers, which shares its connection with replication. */
  listingResponseBytes: 1024 * 1024,
  /** Concurrent writes of one batch, import or range delete. */
  batchWritesInFlight: 256,
  /** Bytes of an import that are validated before any of them are stored. */
  importChunkBytes: 8 * 1024 * 1024,
  /** Keys that expire in one transaction. */
  expiredKeysPerWrite: 200,
  /** Job claims that expire in one transaction. Each rewrites the job, so its value is read. */
  expiredClaimsPerWrite: 25,
  /** Dependent keys that are deleted in one transaction. */
  dependentKeysPerWrite: 200,
});

export type Thresholds = Record<keyof typeof defaultThresholds, number>;

const current: Thresholds = { ...defaultThresholds };

/** The thresholds in effect. Read a field where it is used; do not copy it into a module constant. */
export const thresholds: Readonly<Thresholds> = current;

/** Overrides thresholds for this thread and resets all others to their defaults. Only tests call this. */
export function setThresholds(overrides: Partial<Thresholds> = {}): void {
  Object.assign(current, defaultThresholds, overrides);
}

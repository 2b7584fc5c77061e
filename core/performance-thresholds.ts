/**
 * Internal batch, page and buffer sizes. They affect performance only: every positive integer must give the
 * same results. They are not settings. The simulation lowers them, down to 1, so that small runs reach the code
 * that splits work into several steps.
 */

export const defaultThresholds = Object.freeze({
  /** Maximum number of watchers to notify in one event loop iteration, unless a long backlog has built up. */
  watchFanOut: 100,
  /**
   * Maximum number of bytes that a watch reads from one partition's log per request. At least one entry is
   * read, even if it is larger.
   */
  watchReadBytes: 256 * 1024,
  /**
   * Size limit for a response that sends log entries to another worker's watches, in bytes. Once the limit is
   * reached, the entries of the remaining partitions are left out of the response.
   */
  watchResponseBytes: 4 * 1024 * 1024,
  /**
   * Maximum size of the queue of changes that await delivery to watchers, in bytes. Above this size, the
   * worker pauses reading new changes from the replication logs.
   */
  watchQueueBytes: 4 * 1024 * 1024,
  /** Number of keys per page when a watch starts by listing the existing keys. */
  watchListingRows: 500,
  /**
   * Size limit for the response to a long-poll watch request, in bytes. Once the collected keys and values
   * exceed it, the response is sent without reading further changes.
   */
  longPollBytes: 1024 * 1024,
  /** Approximate time budget for key listings in one event loop iteration, in microseconds. */
  listingCostPerIteration: 1_500,
  /** Maximum number of partitions that a key listing reads from the table at once. */
  listingPartitionsPerStep: 128,
  /**
   * Maximum total size of the values that a key listing fetches from another worker in one response, in
   * bytes. It is limited because replication traffic uses the same connection.
   */
  listingResponseBytes: 1024 * 1024,
  /** Size of a request and its response, in bytes, from which the request counts as bulk work. */
  bulkRequestBytes: 128 * 1024,
  /** Total size of the bulk requests in progress, in bytes, at which further ones wait for small requests. */
  bulkBytesInProgress: 1024 * 1024,
  /** Maximum number of concurrent writes for one batch request, import or range delete. */
  batchWritesInFlight: 256,
  /** Chunk size of an import, in bytes. All rows of a chunk are validated before any of them is written. */
  importChunkBytes: 8 * 1024 * 1024,
  /** Maximum number of expired keys that are deleted in one transaction. */
  expiredKeysPerWrite: 200,
  /**
   * Maximum number of expired job claims that are released in one transaction. Releasing a claim reads and
   * rewrites the job's value, so it costs more than deleting an expired key.
   */
  expiredClaimsPerWrite: 25,
  /**
   * Maximum number of bytes that a multiplexed response buffers. The client must request values that do not fit
   * separately.
   */
  multiplexUnsentBytes: 4 * 1024 * 1024,
});

export type Thresholds = Record<keyof typeof defaultThresholds, number>;

const current: Thresholds = { ...defaultThresholds };

/** The thresholds in effect. Read a field where it is used; do not copy it into a module constant. */
export const thresholds: Readonly<Thresholds> = current;

/** Overrides thresholds for this thread and resets all others to their defaults. Only tests call this. */
export function setThresholds(overrides: Partial<Thresholds> = {}): void {
  Object.assign(current, defaultThresholds, overrides);
}

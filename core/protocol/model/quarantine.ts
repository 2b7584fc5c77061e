/**
 * Quarantined local stores: untrusted database files that remain in the data directory. Most contain only
 * data that is replicated elsewhere, but some may hold the only copy of some data.
 */
export interface QuarantinedStore {
  /**
   * The number in the file names of the quarantined store. The most recently quarantined one has the highest
   * number.
   */
  number: number;
  bytes: number;
  /**
   * True if the quarantined store may have the only copy of some data, in which case it is never deleted
   * automatically.
   */
  isRetained: boolean;
}

export interface QuarantineTotals {
  count: number;
  bytes: number;
  /**
   * Number of local stores that are retained for manual review, because they may hold the only copy of some
   * data.
   */
  retainedCount: number;
  retainedBytes: number;
}

/** Returns the count and total size of quarantined local stores. */
export function sumQuarantinedStores(found: readonly QuarantinedStore[]): QuarantineTotals {
  const kept = found.filter(({ isRetained }) => isRetained);
  const sum = (stores: readonly QuarantinedStore[]) => stores.reduce((total, { bytes }) => total + bytes, 0);
  return { count: found.length, bytes: sum(found), retainedCount: kept.length, retainedBytes: sum(kept) };
}

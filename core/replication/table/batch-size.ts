/**
 * Sizes the batches that are applied to the table. A change costs from microseconds to a disk read, depending on
 * whether its pages are cached. A batch that takes several seconds is indistinguishable from a stalled disk.
 */

export const batchChanges = { min: 1_000, max: 40_000 };
const targetMs = 1_000;

/**
 * Returns the number of changes at which the next batch ends. Small batches say little about the cost of large
 * ones, so the limit decays while it is not used.
 *
 * @param limit - The limit of the previous batch, which had `changes` and took `elapsedMs`.
 */
export function nextBatchLimit(limit: number, changes: number, elapsedMs: number): number {
  const inTargetTime = (changes * targetMs) / elapsedMs;
  const next = Math.min(inTargetTime, Math.max(2 * changes, limit / 2), batchChanges.max);
  return Math.max(next, batchChanges.min);
}

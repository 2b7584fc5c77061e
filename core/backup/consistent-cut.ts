/**
 * Types and timeouts for a consistent cut (`ConsistentCut`): one log position per partition, all from the same moment.
 *
 * A write at or below the cut cannot depend on a write above it, because every write that was acknowledged
 * before it started is also at or below the cut. Restoring up to a cut therefore yields a state that the
 * cluster really had.
 */

export interface ConsistentCutPosition {
  partition: number;
  /** Replication epoch in which the log entry at position `seq` was committed. */
  epoch: number;
  seq: number;
}

export interface ConsistentCut {
  /**
   * Time at which the positions were taken, in milliseconds since the Unix epoch on the controller's clock.
   */
  wallMs: number;
  /** Positions of all partitions, sorted by partition. */
  positions: ConsistentCutPosition[];
}

/**
 * Default time limit for a worker's write pause during a consistent cut, in milliseconds. The worker then
 * resumes writes without waiting for the controller.
 */
export const writePauseMs = 50;
/**
 * Maximum duration for which the controller may ask workers to pause writes for a consistent cut, in
 * milliseconds.
 */
export const maxWritePauseMs = 2_000;
/**
 * Error text that a worker returns if its write pause timed out before the controller asked it to resume.
 * Workers of other releases send this exact text, so it must not change.
 */
export const writePauseExpiredReason = 'it had to let its writes go';
/**
 * Time limit for a worker to confirm the log positions that it reported for a consistent cut, in
 * milliseconds. It starts when writes resume.
 */
export const cutConfirmTimeoutMs = 1_000;

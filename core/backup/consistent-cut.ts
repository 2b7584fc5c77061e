/**
 * Types and timeouts for a consistent cut: one log position per partition, all taken at the same moment.
 * Backups use a cut as their end point.
 *
 * If a cut includes a write, it also includes every write that was acknowledged before that write started, in
 * any partition. Restoring to a cut therefore yields a state that the cluster really had.
 */

export interface ConsistentCutPosition {
  partition: number;
  /** Replication epoch in which the log entry at position `seq` was written, or 0 if the log is empty. */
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
 * Error text that a worker returns if it paused writes for a backup, and the pause timed out before the
 * controller ended it. Workers of other releases send this exact text, so it must not change.
 */
export const writePauseExpiredReason = 'it had to let its writes go';
/**
 * Time limit for a worker to confirm the log positions that it reported for a consistent cut, in
 * milliseconds. It starts when writes resume.
 */
export const cutConfirmTimeoutMs = 1_000;

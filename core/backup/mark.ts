/**
 * Types and timeouts for a consistent cut (`Mark`): one log position per partition, all from the same moment.
 *
 * A write at or below the cut cannot depend on a write above it, because every write that was acknowledged
 * before it started is also at or below the cut. Restoring up to a cut therefore yields a state that the
 * cluster really had.
 */

export interface MarkedPosition {
  partition: number;
  /** Epoch in which the entry at `seq` was committed. */
  epoch: number;
  seq: number;
}

export interface Mark {
  /** Time of the cut on the controller's wall clock, in milliseconds since the Unix epoch. */
  wallMs: number;
  /** Positions of all partitions, sorted by partition. */
  positions: MarkedPosition[];
}

/** How long a worker pauses writes for a cut before it resumes them automatically. */
export const markHoldMs = 50;
/** The longest pause that the controller may request after a shorter one has expired too early. */
export const markHoldMaxMs = 2_000;
/**
 * A worker's rejection reason when its pause expired before the controller ended it. Part of the protocol.
 */
export const holdExpired = 'it had to let its writes go';
/** How long a worker tries to confirm its positions after writes have resumed. */
export const markVouchMs = 1_000;

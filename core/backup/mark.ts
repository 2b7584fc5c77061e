/**
 * A mark: one position in the log of each partition, all of them of one instant. A write at or below it
 * cannot have known of any that lies above: whatever was acknowledged before that write began is at or below
 * the mark too. So what is restored up to a mark is the store as it was.
 */

export interface MarkedPosition {
  partition: number;
  /** In which it was committed. */
  epoch: number;
  seq: number;
}

export interface Mark {
  /** What the controller's wall clock showed. */
  wallMs: number;
  /** Of all partitions, in order. */
  positions: MarkedPosition[];
}

/** How long a worker pauses writes for a mark before it resumes them on its own. */
export const markHoldMs = 50;
/** The longest pause that the controller may request after a shorter one has expired too early. */
export const markHoldMaxMs = 2_000;
/** A worker's refusal when its pause expired before the controller released it. Part of the protocol. */
export const holdExpired = 'it had to let its writes go';
/** So long it then looks whether it may vouch for what it told. */
export const markVouchMs = 1_000;

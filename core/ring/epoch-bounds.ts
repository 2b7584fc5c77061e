/**
 * Plausibility checks for epoch numbers that are received from other processes.
 *
 * Controllers derive epochs from the wall clock, at 16 per second (see `core/control/ring/epoch-clock.ts`).
 * An epoch that is far above both the known epochs and the clock therefore cannot come from a correct
 * process. A replica must reject such an epoch. If it accepted it, it would reject all valid epochs as too
 * low from then on.
 */
import type { RingRecord } from './ring-record.js';
import { isRuleEnabled } from '../safety-rules.js';

export const epochsPerSecond = 16;
/** The wall-clock time that corresponds to epoch 0: 1 January 2026, UTC. */
const clockStartMs = 1_767_225_600_000;
/**
 * Step by which a controller shifts the epoch numbers that it derives from the wall clock. If the derived
 * number is far below the epochs already used, for example because the clock is wrong, the controller adds
 * multiples of this value until it has caught up.
 */
export const epochWrapSize = 2 ** 32;
/**
 * Upper bound of epoch numbers. It keeps snapshot transfer IDs, which consist of an epoch and ten more bits,
 * within the safe integer range.
 */
export const maxEpochNumber = 2 ** 42;
/**
 * Maximum amount by which a received epoch may exceed the expected value before it is rejected. Epochs are
 * derived from the wall clock at 16 per second, so this tolerates about 18 hours of clock skew or idle time.
 */
export const maxEpochJump = 2 ** 20;

/** Converts wall-clock milliseconds to an epoch. Returns 0 if the time is implausible. */
export function wallClockToEpoch(wall: number): number {
  const value = Math.floor(((wall - clockStartMs) / 1_000) * epochsPerSecond);
  return value > 0 && value < maxEpochNumber ? value : 0;
}

/**
 * Returns whether `epoch` is within the valid range.
 *
 * @param known - The highest epoch seen so far.
 * @param wall - The wall-clock time, or 0 to ignore the local clock.
 */
export function isEpochInRange(epoch: number, known: number, wall: number): boolean {
  if (epoch <= known + maxEpochJump || !isRuleEnabled('epoch-in-range')) return true;
  const clock = wallClockToEpoch(wall);
  return epoch < maxEpochNumber && (clock === 0 || epoch % epochWrapSize <= clock + maxEpochJump);
}

/** Returns the largest of a ring configuration's version number and all its epoch numbers. */
export function highestRingVersionOrEpoch({ version, epochCounter, partitions }: RingRecord): number {
  return partitions.reduce(
    (highest, { epoch, attempt }) => Math.max(highest, epoch, attempt),
    Math.max(version, epochCounter),
  );
}

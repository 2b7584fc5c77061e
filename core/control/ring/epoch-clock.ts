/**
 * Derives replication epoch numbers from the wall clock, so that epochs, and the key versions that contain
 * them, are never reused.
 *
 * A cluster that is restored to an earlier state has no record of the epochs that it used after that state.
 * Time keeps advancing, however. Each controller therefore starts counting at the current time, converted to
 * an epoch number, and then limits its allocations to the rate of the clock.
 *
 * See `initialEpochCounter` for clocks that are far behind. If the clock was never set, epochs simply
 * increase by one.
 */
import {
  wallClockToEpoch,
  maxEpochNumber,
  epochsPerSecond,
  isEpochInRange,
  epochWrapSize,
} from '../../ring/epoch-bounds.js';
import { maxReservationOwners, type RingRecord, type WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';

/**
 * Maximum amount by which a newly allocated epoch may exceed the epoch derived from the clock, which grows by
 * 16 per second. This limit applies to failovers. Planned reconfigurations have the lower limit
 * `plannedLeadMax`.
 */
export const maxEpochsAheadOfClock = 1_024;
const plannedLeadMax = epochsPerSecond;
/** Number of elections per partition that one reservation allows each controller. */
export const reservedEpochsPerController = 16;
/**
 * Margin used when a lost ring configuration is rebuilt from the workers' reports. It is added to the highest
 * reported epoch and ring version, because the previous controller may have allocated higher values that no
 * worker received, including a whole reservation.
 */
export const recoveryEpochSafetyMargin = 64 + maxReservationOwners * reservedEpochsPerController;

type Counters = Pick<RingRecord, 'version' | 'epochCounter'>;

/**
 * Returns the epoch number at which a controller starts counting. It is the current time converted to an
 * epoch number, but never less than `least`.
 *
 * If the clock is far behind, the result would always be `least` and would not grow with time. In that case,
 * `epochWrapSize` is added to the converted time until it is at least `least - behindMax`.
 *
 * @param least - The minimum result.
 * @param wall - The current time, in milliseconds since the Unix epoch.
 * @param behindMax - Number of epochs by which the clock may lag behind `least` without being adjusted.
 */
export function initialEpochCounter(least: number, wall: number, behindMax: number): number {
  const clock = wallClockToEpoch(wall);
  if (clock === 0 || !isRuleEnabled('epochs-follow-clock')) return least;
  const wraps = Math.max(0, Math.ceil((least - behindMax - clock) / epochWrapSize));
  const raised = clock + wraps * epochWrapSize;
  return raised < maxEpochNumber ? Math.max(least, raised) : least;
}

/**
 * Returns the starting epoch of a cluster that is restored from a backup whose highest epoch is `highest`.
 * The result exceeds any epoch that the original cluster can have used, even if it is still running.
 */
export function initialEpochAfterRestore(highest: number, wall: number): number {
  return initialEpochCounter(highest, wall, maxEpochsAheadOfClock) + maxEpochsAheadOfClock;
}

/**
 * Allocates epoch numbers for one controller. Allocation is rate-limited so that epochs stay close to a value
 * derived from the wall clock.
 */
export class EpochClock {
  /**
   * The starting point of this controller's epoch allocation, or null if it has not been set yet.
   *
   * - `from`: the epoch counter that was stored in the ring configuration.
   * - `epoch`: the clock-derived epoch at which counting started.
   * - `now`: the monotonic time at which counting started, in milliseconds.
   */
  private start: { from: number; epoch: number; now: number } | null = null;
  private readonly implausibleReporters = new Set<WorkerId>();
  private now = 0;
  private wall = 0;

  /** Updates the monotonic and wall-clock time. Call it before any other method. */
  setTime(now: number, wall: number): void {
    this.now = now;
    this.wall = wall;
  }

  /**
   * Makes the next epoch allocation recompute its starting value from the clock and the stored epoch counter.
   * Call it when another controller has changed the ring configuration, or when the configuration was
   * replaced by a stale copy.
   */
  restart(): void {
    this.start = null;
  }

  /** Returns the epoch for the next reconfiguration, given the ring's epoch counter. */
  next(counter: number): number {
    return Math.max(counter, this.ensureStarted(counter).epoch) + 1;
  }

  /**
   * Returns whether the rate limit allows allocating an epoch now.
   *
   * @param counter - The ring configuration's epoch counter.
   * @param isPlanned - True for a handover or voter replacement, which has a stricter limit than a failover.
   */
  canAllocate(counter: number, isPlanned: boolean): boolean {
    return this.leadOf(counter) <= (isPlanned ? plannedLeadMax : maxEpochsAheadOfClock);
  }

  /**
   * Returns whether `count` epochs can be reserved now. The clock must have passed all of them, so that a
   * reservation never causes a version to be reused after a restore.
   */
  canReserve(counter: number, count: number): boolean {
    return this.leadOf(counter) + count - 1 <= 0;
  }

  /** Returns by how much the next epoch is ahead of the clock. */
  private leadOf(counter: number): number {
    const { epoch, now } = this.ensureStarted(counter);
    const passed = ((this.now - now) / 1_000) * epochsPerSecond;
    return this.next(counter) - epoch - passed;
  }

  /**
   * Returns the initial version and epoch counter for a ring configuration that is being created, or rebuilt
   * after a loss. Call `restart` afterwards, because the epoch counter may jump far ahead.
   *
   * @param seen - The highest values that workers have reported. The results exceed them.
   */
  countersAbove(seen: Counters): Counters {
    const above = (highest: number) =>
      initialEpochCounter(highest === 0 ? 0 : highest + recoveryEpochSafetyMargin, this.wall, 0);
    return { version: above(seen.version) + 1, epochCounter: above(seen.epochCounter) };
  }

  /**
   * Returns whether this controller skipped `epoch` when it advanced the stored epoch counter to match the
   * clock. According to the stored ring configuration, no skipped epoch was ever used. If a worker reports
   * one, that configuration is outdated.
   */
  isSkipped(epoch: number): boolean {
    return this.start !== null && epoch > this.start.from && epoch <= this.start.epoch;
  }

  /**
   * Returns whether to trust `highest`, the highest epoch or ring version that a worker reports.
   *
   * A value far above the expected range is rejected, so that one faulty worker cannot inflate the cluster's
   * counters. If at least two workers report such values, they are accepted, because the controller's own
   * clock may be wrong.
   */
  isPlausible(worker: WorkerId, highest: number, known: Counters | null): boolean {
    const counted = known === null ? 0 : Math.max(known.version, known.epochCounter);
    if (isEpochInRange(highest, counted, known === null ? 0 : this.wall)) return true;
    this.implausibleReporters.add(worker);
    return highest < maxEpochNumber && this.implausibleReporters.size > 1;
  }

  private ensureStarted(counter: number): { epoch: number; now: number } {
    const epoch = initialEpochCounter(counter, this.wall, maxEpochsAheadOfClock);
    this.start ??= { from: counter, epoch, now: this.now };
    return this.start;
  }
}

/**
 * Derives epoch numbers from the wall clock, so that epochs and key versions are never reused after a
 * restore.
 *
 * A cluster that is rolled back has no record of the epochs that it used in the meantime. To stay above them,
 * a controller converts the current time to an epoch number and starts counting there. It then allocates
 * epochs no faster than the clock advances.
 *
 * If the clock is far behind the stored epoch counter, a fixed offset is added to the clock (see
 * `initialEpochCounter`). If the clock was never set, epochs simply increase by one.
 */
import {
  wallClockToEpoch,
  maxEpochNumber,
  epochsPerSecond,
  isEpochInRange,
  epochWrapSize,
} from '../../ring/epoch-bounds.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';

/**
 * Maximum number of epochs that failovers may allocate ahead of the clock, which advances by 16 epochs per
 * second. Planned reconfigurations have the lower limit `plannedLeadMax`.
 */
export const maxEpochsAheadOfClock = 1_024;
const plannedLeadMax = epochsPerSecond;
/**
 * Safety margin added to the highest epoch and ring version that the workers report when a lost ring
 * configuration is recovered. It covers values that were allocated but never reached a worker.
 */
export const recoveryEpochSafetyMargin = 64;

type Counters = Pick<RingRecord, 'version' | 'epochCounter'>;

/**
 * Returns the value at which a controller starts counting epochs: the wall-clock time converted to an epoch
 * number, but at least `least`.
 *
 * If that number is more than `behindMax` below `least`, the clock is assumed to be behind. The number is
 * then raised in steps of `epochWrapSize`, so that epochs still grow with time.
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
   * The epoch and monotonic time at which this controller started counting epochs, or null if it has not
   * started. `from` is the ring's epoch counter at that time.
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
   * Resets the starting point for epoch allocation. Call it when another controller has changed the ring
   * configuration, or a stale copy has replaced it.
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
    const { epoch, now } = this.ensureStarted(counter);
    const passed = ((this.now - now) / 1_000) * epochsPerSecond;
    return this.next(counter) - epoch <= passed + (isPlanned ? plannedLeadMax : maxEpochsAheadOfClock);
  }

  /**
   * Returns the version and epoch counter for a new or recovered ring configuration. Both exceed the highest
   * values that workers have reported (`seen`). Call `restart` afterwards, because the epoch counter may jump
   * far ahead.
   */
  countersAbove(seen: Counters): Counters {
    const above = (highest: number) =>
      initialEpochCounter(highest === 0 ? 0 : highest + recoveryEpochSafetyMargin, this.wall, 0);
    return { version: above(seen.version) + 1, epochCounter: above(seen.epochCounter) };
  }

  /**
   * Returns whether `epoch` is one of the numbers that this controller skipped when it advanced the epoch
   * counter to the current time. If a worker has promised such an epoch, the persisted ring configuration is
   * outdated.
   */
  isSkipped(epoch: number): boolean {
    return this.start !== null && epoch > this.start.from && epoch <= this.start.epoch;
  }

  /**
   * Returns whether the highest epoch or ring version that a worker reports should be accepted. A value far
   * above the known ones is rejected, so that one faulty worker cannot raise the counters. It is accepted
   * once several workers report such values, because the controller's clock may be wrong.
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

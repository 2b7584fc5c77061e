/**
 * Derives epoch numbers from the wall clock, so that epochs and key versions are never reused after a
 * restore.
 *
 * If the entire cluster is rolled back to an earlier state, nothing records which epochs were used since. To
 * stay above them, a controller starts counting at the current clock value, and allocates epochs no faster
 * than the clock advances.
 *
 * If the clock is more than `maxEpochsAheadOfClock` behind the epoch counter, the controller adds a multiple
 * of `epochWrapSize` to the clock value instead of waiting. If the clock was never set, epochs simply
 * increase by one.
 */
import {
  wallClockToEpoch,
  epochsMax,
  epochsPerSecond,
  isEpochInRange,
  epochWrapSize,
} from '../../ring/epoch-bounds.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';

/**
 * Maximum number of epochs by which failovers may advance the epoch counter beyond the value derived from the
 * wall clock. Handovers and voter replacements have the lower limit `plannedLeadMax`.
 */
export const maxEpochsAheadOfClock = 1_024;
const plannedLeadMax = epochsPerSecond;
/**
 * Safety margin added to the highest epoch and ring version that the workers report when a lost ring
 * configuration is recovered. It covers values that were allocated but never reached a worker.
 */
export const maxUnobservedEpochs = 64;

type Counters = Pick<RingRecord, 'version' | 'epochCounter'>;

/**
 * Returns the value at which a controller starts counting epochs. It is derived from the wall clock, and is
 * never less than `least`. If the clock value is more than `behindMax` below `least`, multiples of
 * `epochWrapSize` are added until it no longer is.
 */
export function initialEpochCounter(least: number, wall: number, behindMax: number): number {
  const clock = wallClockToEpoch(wall);
  if (clock === 0 || !isRuleEnabled('epochs-follow-clock')) return least;
  const wraps = Math.max(0, Math.ceil((least - behindMax - clock) / epochWrapSize));
  const raised = clock + wraps * epochWrapSize;
  return raised < epochsMax ? Math.max(least, raised) : least;
}

/**
 * Returns the starting epoch of a cluster that is restored from a backup whose highest epoch is `highest`.
 * The result exceeds any epoch that the original cluster can have used, even if it is still running.
 */
export function restoredEpoch(highest: number, wall: number): number {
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
   * Returns the version and epoch counter for a new or recovered ring configuration, both above the highest
   * values in `seen`. The epoch counter may jump by `epochWrapSize`, so call `restart` afterwards.
   */
  countersAbove(seen: Counters): Counters {
    const above = (highest: number) =>
      initialEpochCounter(highest === 0 ? 0 : highest + maxUnobservedEpochs, this.wall, 0);
    return { version: above(seen.version) + 1, epochCounter: above(seen.epochCounter) };
  }

  /**
   * Returns whether this controller skipped `epoch` when it advanced the epoch counter to the clock value. A
   * worker can have promised such an epoch only under a newer ring configuration, which proves that the
   * persisted one is outdated.
   */
  isSkipped(epoch: number): boolean {
    return this.start !== null && epoch > this.start.from && epoch <= this.start.epoch;
  }

  /**
   * Returns whether an epoch or version that a worker reports is plausible, so that one faulty worker cannot
   * raise all counters. If several workers report implausible values, they are accepted, because the
   * controller's own clock may be wrong.
   */
  isPlausible(worker: WorkerId, highest: number, known: Counters | null): boolean {
    const counted = known === null ? 0 : Math.max(known.version, known.epochCounter);
    if (isEpochInRange(highest, counted, known === null ? 0 : this.wall)) return true;
    this.implausibleReporters.add(worker);
    return highest < epochsMax && this.implausibleReporters.size > 1;
  }

  private ensureStarted(counter: number): { epoch: number; now: number } {
    const epoch = initialEpochCounter(counter, this.wall, maxEpochsAheadOfClock);
    this.start ??= { from: counter, epoch, now: this.now };
    return this.start;
  }
}

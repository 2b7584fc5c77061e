/**
 * Ties epochs to the wall clock, so that no version is ever reused after a restore.
 *
 * A rollback of the entire cluster to a stale copy cannot be detected, but the history that was rolled back
 * used no epoch beyond the clock of its time. A controller that takes over therefore starts counting at the
 * clock's value, and then allocates epochs no faster than the clock advances.
 *
 * The clock may be wrong. If it is more than `maxEpochsAheadOfClock` behind the counter, the controller does not wait for
 * it, but continues at the clock's value plus a multiple of the epoch wrap size (`epochWrapSize`). A clock that was
 * never set is ignored, and epochs simply increase.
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

/** Number of epochs by which failovers may run ahead of the clock. Planned changes get `plannedLeadMax`. */
export const maxEpochsAheadOfClock = 1_024;
const plannedLeadMax = epochsPerSecond;
/** Assumed maximum by which the counters of a lost ring exceeded the highest values that any worker saw. */
export const maxUnobservedEpochs = 64;

type Counters = Pick<RingRecord, 'version' | 'epochCounter'>;

/**
 * Returns the initial counter for a controller that takes over, creates or recovers the ring. This is the
 * clock's value plus the smallest multiple of the epoch wrap size that leaves it at most `behindMax` below
 * `least`, but never less than `least`.
 */
export function initialEpochCounter(least: number, wall: number, behindMax: number): number {
  const clock = wallClockToEpoch(wall);
  if (clock === 0 || !isRuleEnabled('epochs-follow-clock')) return least;
  const wraps = Math.max(0, Math.ceil((least - behindMax - clock) / epochWrapSize));
  const raised = clock + wraps * epochWrapSize;
  return raised < epochsMax ? Math.max(least, raised) : least;
}

/**
 * Returns the epoch for data restored from a backup whose highest epoch is `highest`. The original cluster
 * may have kept running until now, and may have been ahead of the clock.
 */
export function restoredEpoch(highest: number, wall: number): number {
  return initialEpochCounter(highest, wall, maxEpochsAheadOfClock) + maxEpochsAheadOfClock;
}

/** Allocates epochs for one controller, at a rate limited by the clock. */
export class EpochClock {
  /**
   * The epoch at which this controller started counting, and when. `from` is the ring's counter at that time.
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

  /** Restarts counting, after another controller changed the ring or a stale copy replaced it. */
  restart(): void {
    this.start = null;
  }

  /** Returns the epoch for the next attempt, given the ring's epoch counter. */
  next(counter: number): number {
    return Math.max(counter, this.ensureStarted(counter).epoch) + 1;
  }

  /** Returns whether an epoch may be allocated now. Failovers may run further ahead than planned changes. */
  canAllocate(counter: number, isPlanned: boolean): boolean {
    const { epoch, now } = this.ensureStarted(counter);
    const passed = ((this.now - now) / 1_000) * epochsPerSecond;
    return this.next(counter) - epoch <= passed + (isPlanned ? plannedLeadMax : maxEpochsAheadOfClock);
  }

  /**
   * Returns the counters for a new or recovered ring, above the highest values seen. They may be one wrap
   * size higher than before, so counting must be restarted afterwards.
   */
  countersAbove(seen: Counters): Counters {
    const above = (highest: number) =>
      initialEpochCounter(highest === 0 ? 0 : highest + maxUnobservedEpochs, this.wall, 0);
    return { version: above(seen.version) + 1, epochCounter: above(seen.epochCounter) };
  }

  /**
   * Returns whether the ring's counter jumped over `epoch`. A worker that has promised such an epoch has seen
   * a different ring, which proves that the persisted one is an outdated copy.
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

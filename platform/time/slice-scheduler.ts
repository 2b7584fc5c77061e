/**
 * Runs the slices of a long task, such as sending an event to thousands of watchers, between other work.
 *
 * Yielding to the event loop is not enough for a burst that lasts long: a request needs several iterations on
 * several workers, and each would wait for a slice and for a CPU. Such a burst is therefore spread out with
 * pauses. A short burst runs without pauses to keep its own latency low, and so does a backlog that persists,
 * which would otherwise keep growing.
 */
import type { Clock } from './clock.js';

/** Range of the age of a burst in which its slices are separated by pauses, in milliseconds. */
const pacedMs = { from: 20, to: 5_000 };
const pauseMs = 1;

export class SliceScheduler {
  private burstStartedAt = 0;
  private isInSlice = false;

  constructor(private readonly clock: Pick<Clock, 'now'>) {}

  /** Runs `slice` after pending I/O. A call from within a slice continues its burst, and any other starts one. */
  readonly next = (slice: () => void): void => {
    const now = this.clock.now();
    if (!this.isInSlice) this.burstStartedAt = now;
    const run = () => {
      this.isInSlice = true;
      slice();
      this.isInSlice = false;
    };
    const ageMs = now - this.burstStartedAt;
    if (ageMs >= pacedMs.from && ageMs < pacedMs.to) setTimeout(run, pauseMs);
    else setImmediate(run);
  };
}

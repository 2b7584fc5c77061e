/**
 * Runs the slices of a long task, such as sending an event to thousands of watchers, between other work.
 *
 * Yielding to the event loop is not enough for a burst that lasts long: a request needs several iterations on
 * several workers, and each would wait for a slice and for a CPU. Such a burst is therefore spread out with
 * pauses. A short burst runs without pauses to keep its own latency low, and so does a backlog that persists,
 * which would otherwise keep growing.
 */
import type { Clock } from './clock.js';

/**
 * Pause between the slices of a burst, by the age of the burst. The pauses must end before a backlog makes watches
 * stale, which takes ten seconds.
 */
const pacing = [
  { untilMs: 20, pauseMs: 0 },
  { untilMs: 250, pauseMs: 1 },
  { untilMs: 8_000, pauseMs: 3 },
];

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
    const pauseMs = pacing.find(({ untilMs }) => ageMs < untilMs)?.pauseMs ?? 0;
    if (pauseMs > 0) setTimeout(run, pauseMs);
    else setImmediate(run);
  };
}

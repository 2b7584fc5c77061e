/**
 * A clock that excludes the time its thread spends waiting for a CPU. Disk latency measured with it is
 * therefore independent of CPU contention. It uses Linux's per-thread scheduler statistics; where those are
 * unavailable, it is an ordinary monotonic clock.
 */
import { openSync, readSync } from 'node:fs';
import { performance } from 'node:perf_hooks';

/**
 * Scheduler statistics of the thread that opens the file: nanoseconds running, nanoseconds waiting on a run
 * queue, and the number of timeslices. See Documentation/scheduler/sched-stats.rst in the Linux sources.
 */
const schedstatPath = '/proc/thread-self/schedstat';
const maxLineBytes = 64;
const nanosPerMilli = 1_000_000;
const space = 0x20;
const zero = 0x30;

export class ThreadClock {
  private readonly descriptor: number | null;
  private readonly line = Buffer.alloc(maxLineBytes);

  /**
   * Opens the scheduler statistics of the calling thread, so the clock must be created on the thread that
   * will read it. The file is never closed.
   */
  constructor(file = schedstatPath) {
    this.descriptor = tryOpen(file);
  }

  /** Returns the milliseconds since the process started, minus this thread's wait for a CPU. */
  now(): number {
    return performance.now() - this.waitedMs();
  }

  /**
   * Returns the milliseconds elapsed since `startedAt` (an earlier result of `now()`), excluding the time
   * that this thread waited for a CPU. `now()` reads the clock and the wait time in two steps, so the result
   * can be inaccurate if the thread is preempted between them.
   */
  since(startedAt: number): number {
    return Math.max(0, this.now() - startedAt);
  }

  /** Returns the CPU time of the whole process plus this thread's wait for a CPU, in milliseconds. */
  cpuDemandMs(): number {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000 + this.waitedMs();
  }

  /** Returns the total time that this thread has waited for a CPU, in milliseconds. */
  waitedMs(): number {
    if (this.descriptor === null) return 0;
    const length = readSync(this.descriptor, this.line, 0, maxLineBytes, 0);
    let nanos = 0;
    for (let at = this.line.indexOf(space) + 1; at < length && this.line[at] !== space; at += 1)
      nanos = nanos * 10 + (this.line[at] ?? zero) - zero;
    return nanos / nanosPerMilli;
  }
}

function tryOpen(file: string): number | null {
  try {
    return openSync(file, 'r');
  } catch {
    return null;
  }
}

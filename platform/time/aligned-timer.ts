/**
 * Periodic timers that fire when the wall-clock time is a multiple of their period.
 *
 * All processes on a host therefore wake up at the same moments. In a single wakeup, a process can both do
 * its own periodic work and handle the periodic messages of the others. This saves CPU time in an idle
 * cluster, although the processes compete for the CPU at those moments. Correctness never depends on when or
 * how often these timers fire.
 */

/**
 * Returns the milliseconds until the wall-clock time is next a multiple of `intervalMs`. If that is less than
 * a quarter of an interval away, the following multiple is used. Otherwise, a timer that fired slightly early
 * would fire again almost immediately.
 */
export function msUntilNextAlignedTick(intervalMs: number, wall = Date.now()): number {
  const remaining = intervalMs - (wall % intervalMs);
  return remaining < intervalMs / 4 ? remaining + intervalMs : remaining;
}

/** Calls `run` at each aligned time, skipping missed ones. Returns a function that stops the timer. */
export function startAlignedTimer(run: () => void, intervalMs: number): () => void {
  let timer = setTimeout(fire, msUntilNextAlignedTick(intervalMs));
  function fire(): void {
    timer = setTimeout(fire, msUntilNextAlignedTick(intervalMs));
    run();
  }
  return () => clearTimeout(timer);
}

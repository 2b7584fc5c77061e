/**
 * Periodic timers that fire at multiples of their period on the wall clock. All processes on a host thus wake
 * up together, and each can run its own periodic work and handle the others' periodic messages in one wakeup.
 * This saves CPU time when idle, but makes the processes compete for the CPU at those moments. Correctness
 * depends on neither the alignment nor the frequency.
 */

/**
 * Returns the milliseconds until the next aligned time. The result is between 0.25 and 1.25 periods, so that
 * a timer that fires slightly early does not fire twice for the same period.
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

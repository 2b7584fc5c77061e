/**
 * Throttles background work under CPU contention.
 *
 * Low process priority is not enough: foreground work mostly waits for disk and network, and background work
 * would fill each gap and delay it when it resumes. So a step that had to wait for a CPU is followed by a
 * sleep of several times its CPU time.
 */
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';

/** Ratio of CPU time to elapsed time below which the CPU is considered contended. */
const uncontendedCpuRatio = 0.8;
const sleepFactor = 6;
const maxSleepMs = 500;

/**
 * Runs `work`, which should take a few milliseconds, and then yields to the event loop. If `work` had to
 * compete for the CPU, sleeps instead, to leave the CPU to other processes.
 */
export async function runThrottled<Result>(work: () => Result): Promise<Result> {
  const startedAtMs = performance.now();
  const before = process.cpuUsage();
  const result = work();
  const { user, system } = process.cpuUsage(before);
  const sleepMs = throttleDelayMs(performance.now() - startedAtMs, (user + system) / 1_000);
  await (sleepMs === 0 ? nextTurn() : pause(sleepMs));
  return result;
}

/** Returns how long to sleep after a step that took `elapsedMs` of elapsed time and `cpuMs` of CPU time. */
export function throttleDelayMs(elapsedMs: number, cpuMs: number): number {
  return cpuMs >= elapsedMs * uncontendedCpuRatio ? 0 : Math.min(maxSleepMs, cpuMs * sleepFactor);
}

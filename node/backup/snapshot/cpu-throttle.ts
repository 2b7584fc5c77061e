/**
 * Slows down background work, such as a backup, while other processes need the CPU.
 *
 * The work runs in short steps. If a step had to wait for a CPU, a sleep of several times its CPU time
 * follows.
 *
 * A low process priority is not enough. Client requests often wait for disk or network. Background work would
 * take the CPU during each such wait, and delay the request when it is ready to continue.
 */
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';

/**
 * Threshold for detecting CPU contention. If a step of background work was on a CPU for less than this
 * fraction of its elapsed time, other processes are assumed to be competing for the CPU.
 */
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

/**
 * Throttles background work under CPU contention.
 *
 * Low process priority is not enough: foreground work mostly waits for disk and network, and background work
 * would fill each gap and delay it when it resumes. So a step that had to wait for a CPU is followed by a
 * sleep of several times its CPU time.
 */
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';

/** Ratio of CPU time to elapsed time below which the CPU is considered contended. */
const undisturbed = 0.8;
const restsPerWork = 6;
const restMsMax = 500;

/** Runs a step of a few milliseconds, then yields to the event loop, or sleeps if the CPU was contended. */
export async function runThrottled<Result>(work: () => Result): Promise<Result> {
  const startedAtMs = performance.now();
  const before = process.cpuUsage();
  const result = work();
  const { user, system } = process.cpuUsage(before);
  const restMs = throttleDelayMs(performance.now() - startedAtMs, (user + system) / 1_000);
  await (restMs === 0 ? nextTurn() : pause(restMs));
  return result;
}

/** Returns how long to sleep after a step that took `workedMs` of elapsed time and `usedMs` of CPU time. */
export function throttleDelayMs(workedMs: number, usedMs: number): number {
  return usedMs >= workedMs * undisturbed ? 0 : Math.min(restMsMax, usedMs * restsPerWork);
}

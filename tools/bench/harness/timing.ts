/** Delays, elapsed time and retries, in seconds. */
import { setTimeout as delay } from 'node:timers/promises';

export function sleep(seconds: number): Promise<void> {
  return delay(seconds * 1_000);
}

/** Returns the seconds elapsed since `startedAt`, a reading of `performance.now()`. */
export function secondsSince(startedAt: number): number {
  return (performance.now() - startedAt) / 1_000;
}

/** Calls `operation` until it succeeds. Throws its last error after `timeoutSeconds`. */
export async function retry<Result>(
  operation: () => Result | Promise<Result>,
  { timeoutSeconds = 60, pauseSeconds = 0.2 } = {},
): Promise<Result> {
  const startedAt = performance.now();
  for (;;) {
    try {
      return await operation();
    } catch (error) {
      if (secondsSince(startedAt) > timeoutSeconds) throw error;
      await sleep(pauseSeconds);
    }
  }
}

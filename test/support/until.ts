/** Waits for a condition in tests that use real timers. */
import { setTimeout as sleep } from 'node:timers/promises';

const timeoutMs = 30_000;

/**
 * Polls until a condition is true.
 *
 * @throws Error with the source of the condition if it is still false after 30 seconds.
 */
export async function until(condition: () => boolean): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${condition.toString()}`);
    await sleep(2);
  }
}

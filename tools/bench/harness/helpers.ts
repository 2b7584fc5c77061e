/** Small helpers for timing, retries and distributing clients. */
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

/** Returns the results of calling `create` with each index from 0 to `count - 1`. */
export function times<Item>(count: number, create: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => create(index));
}

/** Returns a random integer from 0 to `count - 1`. */
export function randomIndex(count: number): number {
  return Math.floor(Math.random() * count);
}

/** Returns the server for the client with the given index, in round-robin order. */
export function roundRobin<Server>(servers: readonly Server[], client: number): Server {
  const server = servers[client % servers.length];
  if (server === undefined) throw new Error('the list of servers is empty');
  return server;
}

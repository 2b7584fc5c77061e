/** Checks that the cluster's ports are free before any process is started, and finds spare ones. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { ListenAddressError, listenOnAddress } from '../../platform/listen.js';
import type { PlannedPort } from './process-plan.js';

/**
 * Default time to wait for the cluster's ports to become free, in milliseconds. If a previous launcher was
 * killed, its child processes may hold the ports for a moment longer.
 */
const timeoutMs = 5_000;
const retryMs = 200;
/** Maximum number of ports listed in the error message. The rest are only counted. */
const maxListedPorts = 3;

/**
 * Waits up to `waitMs` for all ports to be free. Returns null if they are, and an error message
 * otherwise.
 */
export async function checkPortsFree(
  host: string,
  ports: readonly PlannedPort[],
  waitMs = timeoutMs,
): Promise<string | null> {
  const giveUpAt = performance.now() + waitMs;
  for (;;) {
    const problems: string[] = [];
    for (const { port, purpose } of ports) {
      const error = await tryPort(host, port);
      if (error?.fault === 'host') return error.message;
      if (error !== null) problems.push(`${error.finding} (needed for ${purpose})`);
    }
    if (problems.length === 0) return null;
    if (performance.now() > giveUpAt)
      return `${formatProblems(problems)}: free the ports, or choose others with --port`;
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}

function formatProblems(problems: readonly string[]): string {
  const rest = problems.length - maxListedPorts;
  const named = problems.slice(0, maxListedPorts).join(', ');
  return rest > 0 ? `${named}, and ${rest} more` : named;
}

async function tryPort(host: string, port: number): Promise<ListenAddressError | null> {
  const server = createServer();
  try {
    await listenOnAddress(server, host, port);
    await new Promise((resolve) => server.close(resolve));
    return null;
  } catch (error) {
    if (error instanceof ListenAddressError) return error;
    throw error;
  }
}

/** Lowest port that `findFreeBasePort` tries. */
const firstPort = 17_400;
const lastPort = 32_000;
const maxAttempts = 20;

/**
 * Finds a base port (the value of `--port`) for which all of a cluster's ports are free. After `maxAttempts`
 * tries, returns the last candidate unchecked.
 *
 * Candidates are random, so that concurrent restores are unlikely to choose the same ports before either has
 * bound them.
 */
export async function findFreeBasePort(
  host: string,
  portsWith: (port: number) => readonly PlannedPort[],
): Promise<number> {
  for (let attempt = 1; ; attempt += 1) {
    const port = randomInt(firstPort, lastPort);
    if (attempt === maxAttempts || (await checkPortsFree(host, portsWith(port), 0)) === null) return port;
  }
}

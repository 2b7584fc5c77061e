/** Checks that the cluster's ports are free before any process is started. */
import { createServer } from 'node:net';
import { AddressError, listenOn } from '../../platform/listen.js';
import type { PlannedPort } from './process-plan.js';

/** Default time to wait for the ports. The children of a killed launcher need a moment to exit. */
const timeoutMs = 5_000;
const retryMs = 200;
/** Maximum number of ports listed in the error message. The rest are only counted. */
const namedMax = 3;

/**
 * Waits up to `patienceMs` for all ports to be free. Returns null if they are, and an error message
 * otherwise.
 */
export async function checkPortsFree(
  host: string,
  ports: readonly PlannedPort[],
  patienceMs = timeoutMs,
): Promise<string | null> {
  const giveUpAt = performance.now() + patienceMs;
  for (;;) {
    const problems: string[] = [];
    for (const { port, use } of ports) {
      const error = await tryPort(host, port);
      if (error?.fault === 'host') return error.message;
      if (error !== null) problems.push(`${error.finding} (needed for ${use})`);
    }
    if (problems.length === 0) return null;
    if (performance.now() > giveUpAt)
      return `${listed(problems)}: stop that, or choose other ports with --port`;
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}

function listed(problems: readonly string[]): string {
  const rest = problems.length - namedMax;
  const named = problems.slice(0, namedMax).join(', ');
  return rest > 0 ? `${named}, and ${rest} more` : named;
}

async function tryPort(host: string, port: number): Promise<AddressError | null> {
  const server = createServer();
  try {
    await listenOn(server, host, port);
    await new Promise((resolve) => server.close(resolve));
    return null;
  } catch (error) {
    if (error instanceof AddressError) return error;
    throw error;
  }
}

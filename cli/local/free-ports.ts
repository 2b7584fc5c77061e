/** Chooses ports for the temporary cluster of a restore. The default ports may be in use. */
import { randomInt } from 'node:crypto';
import { checkPortsFree } from './port-check.js';
import type { PlannedPort } from './process-plan.js';

/** Range of candidate ports, below the ephemeral ports of Linux. */
const firstPort = 17_400;
const lastPort = 32_000;
const maxAttempts = 20;

/**
 * Returns a `--port` with which all ports are free, or the last candidate if none is. Candidates are random:
 * the ports are bound only later, so concurrent restores would otherwise choose the same ones.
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

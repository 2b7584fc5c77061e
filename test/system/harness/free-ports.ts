/**
 * Finds free ports for tests that start processes. Test files run in parallel, so each Jest worker has its
 * own range, which avoids races between checking a port and binding it.
 */
import { createServer } from 'node:net';

const host = '127.0.0.1';
/** The range lies below the kernel's ephemeral ports, which start at 32,768. */
const firstPort = 12_000;
const lastPort = 32_000;
const ranges = 16;
const rangeSize = (lastPort - firstPort) / ranges;

/** Returns the first of `count` consecutive ports that are currently free. */
export async function freePorts(count: number): Promise<number> {
  const start = firstPort + (Number(process.env.JEST_WORKER_ID ?? 0) % ranges) * rangeSize;
  for (;;) {
    const first = start + Math.floor(Math.random() * (rangeSize - count));
    if (await arePortsFree(first, count)) return first;
  }
}

export async function arePortsFree(first: number, count: number): Promise<boolean> {
  const free = await Promise.all(Array.from({ length: count }, (_, index) => isFree(first + index)));
  return free.every(Boolean);
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.on('error', () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}

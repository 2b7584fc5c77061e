/**
 * One cluster per Jest run, for suites that inject no faults and read no cluster-wide state. Jest's main
 * process owns the cluster, and starts it when the first suite requests it.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { longTimeouts, ProcessCluster } from './cluster.js';

const addressVariable = 'TEST_SHARED_CLUSTER_URL';

export interface SharedCluster {
  /** The URLs of the three workers. */
  urls: string[];
  /** A unique prefix, with which all keys of the suite must start. */
  prefix: string;
}

/** Returns the shared cluster once it has settled. @throws Error if it fails to start. */
export async function sharedCluster(): Promise<SharedCluster> {
  const reply = await fetch(process.env[addressVariable] ?? '');
  if (!reply.ok) throw new Error(`the shared cluster is unavailable: ${await reply.text()}`);
  return { urls: (await reply.json()) as string[], prefix: `${randomBytes(4).toString('hex')}-` };
}

/** Serves the requests of {@link sharedCluster}. Returns a function that stops the server and the cluster. */
export async function serveSharedCluster(): Promise<() => Promise<void>> {
  let starting: Promise<ProcessCluster> | undefined;
  const server = createServer((_request, response) => {
    starting ??= ProcessCluster.start([
      '--workers',
      '3',
      '--partitions',
      '8',
      '--no-restart',
      ...longTimeouts,
    ]);
    starting.then(
      (cluster) => response.end(JSON.stringify([0, 1, 2].map((index) => cluster.workerUrl(index)))),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  process.env[addressVariable] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return async () => {
    server.close().closeAllConnections();
    // A failed start has already been reported to the suites.
    const cluster = await starting?.catch(() => undefined);
    await cluster?.stop();
  };
}

/**
 * Tests a burst of 2,000 TLS connections, as after a network outage. No primary may fail over, and reads must
 * continue. Few read leases may expire; the exact number depends on the CPU load. The test runs alone,
 * because a worker that other tests starve of CPU misses heartbeats regardless of the burst.
 *
 * @level nightly
 * @exclusive
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { connect, type Collection } from '../../../client/src/index.js';
import { fetchWithCa } from '../../../cli/connection/custom-ca-fetch.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { ProcessCluster, sleep } from '../harness/cluster.js';

jest.setTimeout(600_000);
const connectionCount = 2_000;
const program = path.resolve(import.meta.dirname, '../../../../test/support/connection-burst.mjs');
let cluster: ProcessCluster;
let worker: URL;
let fetch: ReturnType<typeof fetchWithCa>;
let kv: Collection<string>;

beforeAll(async () => {
  cluster = await ProcessCluster.start(['--workers', '3', '--partitions', '8', '--no-restart', '--tls']);
  worker = new URL(cluster.workerUrl(0).replace('http:', 'https:'));
  fetch = fetchWithCa(ca());
  kv = connect(worker.origin, { fetch });
});
afterAll(() => cluster.stop());

const ca = () => path.join(cluster.directory, 'tls/ca.crt');

it('a cluster keeps its primaries and serves reads during a burst of TLS handshakes', async () => {
  const key = await keyOf('worker-1');
  await kv.put(key, 'read all the time');
  const over = new AbortController();
  let reads = 0;
  const reading = (async () => {
    while (!over.signal.aborted) {
      reads += 1;
      expect((await kv.get(key))?.value).toBe('read all the time');
      await sleep(20);
    }
  })();
  try {
    await sleep(1_000);
    const before = await counted();
    const readBefore = reads;
    const burst = spawn(
      process.execPath,
      [program, worker.hostname, worker.port, String(connectionCount), ca()],
      {
        stdio: 'inherit',
      },
    );
    expect(await once(burst, 'exit')).toEqual([0, null]);
    const after = await counted();
    expect(after.epochs).toEqual(before.epochs);
    expect(after.readsWithoutLease - before.readsWithoutLease).toBeLessThan((reads - readBefore) / 2);
  } finally {
    over.abort();
    await reading;
  }
});

async function textOf(target: string): Promise<string> {
  const rest = { method: 'GET', headers: {}, redirect: 'manual', cache: 'no-store' } as const;
  return (await fetch(worker.origin + target, { ...rest, signal: AbortSignal.timeout(20_000) })).text();
}

async function keyOf(primary: string): Promise<string> {
  for (let number = 0; ; number += 1) {
    const seen = JSON.parse(await textOf(`/v1/explain/key-${number}`)) as { primary: string };
    if (seen.primary === primary) return `key-${number}`;
  }
}

/** Returns the partitions' epochs and the number of reads that this worker served without a read lease. */
async function counted(): Promise<{ epochs: number[]; readsWithoutLease: number }> {
  const { partitions } = (await (
    await globalThis.fetch(`${cluster.controller}/v1/ring`)
  ).json()) as RingRecord;
  const [, withoutLease = 0] =
    /^kvorum_reads_total\{path="quorum"\} (\d+)/m.exec(await textOf('/metrics')) ?? [];
  return { epochs: partitions.map(({ epoch }) => epoch), readsWithoutLease: Number(withoutLease) };
}

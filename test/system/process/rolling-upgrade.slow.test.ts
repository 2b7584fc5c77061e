/** A cluster of the oldest supported release is upgraded one process at a time, and rolled back. */
import { mkdirSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { buildBaseline } from '../../support/baseline-release.js';
import { describeWith } from '../../support/conditional-tests.js';
import { eventually } from './cluster.js';
import { currentBuild, ManualCluster } from './manual-cluster.js';

jest.setTimeout(400_000);

const workers = [1, 2, 3];
/** The ETag of every key that was written. */
const versions = new Map<string, string | null>();
const retriable = new Set<string>();
let cluster: ManualCluster;
let baseline: string;

function send(worker: number, target: string, init: RequestInit = {}): Promise<Response> {
  return eventually(`${target} on worker-${worker}`, async () => {
    const reply = await fetch(`http://127.0.0.1:${cluster.portOf(worker)}/v1/${target}`, init);
    if (reply.ok) return reply;
    throw new Error(`${reply.status}: ${await reply.text()}`);
  });
}

/** Writes a key with an idempotency key, and returns its ETag. */
async function put(worker: number, key: string): Promise<string | null> {
  const init = { method: 'PUT', body: key, headers: { 'Idempotency-Key': key } };
  const reply = await send(worker, `kv/${key}`, init);
  await reply.arrayBuffer();
  return reply.headers.get('etag');
}

/** Writes through every worker, then checks that all keys are listed and that all retries are deduplicated. */
async function exercise(): Promise<void> {
  for (const worker of workers) {
    const key = `key-${versions.size}`;
    versions.set(key, await put(worker, key));
    retriable.add(key);
  }
  for (const worker of workers) {
    const { keys } = (await (await send(worker, 'keys')).json()) as { keys: { key: string }[] };
    expect(keys.map(({ key }) => key)).toEqual([...versions.keys()].sort());
  }
  for (const key of retriable) expect([key, await put(1, key)]).toEqual([key, versions.get(key)]);
}

function fullyReplicated(): Promise<void> {
  return cluster.until(
    'fully replicated',
    ({ partitions, workers }) =>
      partitions.fullyReplicated === 8 && partitions.moving === 0 && workers.every(({ pid }) => pid !== null),
  );
}

async function restartWorker(worker: number, { isWiped = false } = {}): Promise<void> {
  const name = `worker-${worker}`;
  await cluster.kill(name);
  await cluster.until(`${name} is down`, ({ partitions }) => partitions.fullyReplicated < 8);
  if (isWiped) rmSync(cluster.of(name), { recursive: true });
  cluster.startWorker(worker);
  await fullyReplicated();
  await exercise();
}

async function restartController(): Promise<void> {
  await cluster.kill('controller');
  cluster.startController();
  await fullyReplicated();
}

describeWith('baseline release')('a cluster of release 0.2.0', () => {
  beforeAll(async () => {
    cluster = await ManualCluster.create(workers.length);
    mkdirSync(cluster.of('baseline'));
    cluster.build = baseline = buildBaseline(cluster.of('baseline'));
    for (const worker of workers) cluster.startWorker(worker);
    // Release 0.2.0 starts a cluster with data format 2 only if all of its workers are up.
    for (const worker of workers)
      await eventually('a listening worker', () => fetch(`http://127.0.0.1:${cluster.portOf(worker)}/`));
    cluster.startController();
    await fullyReplicated();
    await exercise();
  });
  afterAll(() => cluster.stop());

  it('a cluster of release 0.2.0 keeps its data and idempotency records through a rolling upgrade and a rollback', async () => {
    // A local store that 0.2.0 rebuilds from a snapshot holds its idempotency records as rows.
    await restartWorker(1, { isWiped: true });

    cluster.build = currentBuild;
    await restartController();
    await restartWorker(1);
    await restartWorker(2, { isWiped: true });
    const written = versions.size;
    await restartWorker(3);
    // Release 0.2.0 cannot read the scoped idempotency records that a fully upgraded cluster writes.
    for (const key of [...versions.keys()].slice(written)) retriable.delete(key);

    cluster.build = baseline;
    await restartController();
    for (const worker of workers) await restartWorker(worker);
    expect(cluster.logOf('worker-2')).not.toMatch(/store_quarantined|put aside/);
  });
});

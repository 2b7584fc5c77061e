/** A cluster of the oldest supported release is upgraded one process at a time, and rolled back. */
import { mkdirSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { bytes, connect, snapshot, transaction, UnsupportedError } from '@kvorum/client';
import { buildBaseline } from '../../support/baseline-release.js';
import { describeWith } from '../../support/conditional-tests.js';
import { directoryDigests } from '../../support/directory-digests.js';
import { currentBuild, ManualCluster } from './manual-cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(400_000);

const workers = [1, 2, 3];
/** The ETag of every key that was written. */
const versions = new Map<string, string | null>();
const retriable = new Set<string>();
let cluster: ManualCluster;
let baseline: string;

function send(worker: number, target: string, init: RequestInit = {}): Promise<Response> {
  return until(`${target} on worker-${worker}`, async () => {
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

async function restartController(...settings: string[]): Promise<void> {
  await cluster.kill('controller');
  cluster.startController(...settings);
  await fullyReplicated();
}

async function dataFormatOf(worker: number): Promise<number> {
  return ((await (await send(worker, 'ring')).json()) as { formatVersion: number }).formatVersion;
}

/** Starts a process of release 0.2.0, and checks that it logs `message` and leaves its data unchanged. */
async function expectRefusal(name: string, start: () => void, message: string): Promise<void> {
  const isData = ([file]: [string, unknown]) => /(log\.db|table\.db|ring\.json)$/.test(file);
  const data = () => Object.entries(directoryDigests(cluster.of(name))).filter(isData);
  const before = data();
  cluster.build = baseline;
  start();
  await until(message, () => cluster.logOf(name).includes(message));
  await cluster.kill(name);
  cluster.build = currentBuild;
  expect(before).not.toEqual([]);
  expect(data()).toEqual(before);
}

describeWith('baseline release')('a cluster of release 0.2.0', () => {
  beforeAll(async () => {
    cluster = await ManualCluster.create(workers.length);
    mkdirSync(cluster.of('baseline'));
    cluster.build = baseline = buildBaseline(cluster.of('baseline'));
    for (const worker of workers) cluster.startWorker(worker);
    // Release 0.2.0 starts a cluster with data format 2 only if all of its workers are up.
    for (const worker of workers)
      await until('a listening worker', () => fetch(`http://127.0.0.1:${cluster.portOf(worker)}/`));
    cluster.startController();
    await fullyReplicated();
    await exercise();
  });
  afterAll(() => cluster.stop());

  it('runs tagged transactions of the current client, which reports the others as unsupported', async () => {
    const kv = connect(`http://127.0.0.1:${cluster.portOf(1)}`).collection('', bytes);
    const binary = Uint8Array.of(0xff, 0);
    await transaction(kv.session(), async (t) => {
      if ((await t.get('{t}a')) === undefined) t.put('{t}a', binary);
      t.increment('{t}n');
      t.enqueue('{t}q/', binary);
    });
    expect(await snapshot(kv, ['{t}a', '{t}b'])).toMatchObject([{ value: binary }, undefined]);
    const unsupported = [
      () => snapshot(kv, ['a', 'b']),
      () => transaction(kv, (t) => ['a', 'b'].forEach((key) => t.put(key, binary))),
      () => transaction(kv, (t) => t.put('{t}a', binary, { ttl: 60 })),
    ];
    for (const call of unsupported) {
      const error: unknown = await call().catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(UnsupportedError);
      expect(String(error)).toContain('upgrade the cluster');
    }
    await send(1, 'keys?prefix=%7Bt%7D', { method: 'DELETE' });
  });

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

    expect(await dataFormatOf(1)).toBe(2);

    cluster.build = baseline;
    await restartController();
    for (const worker of workers) await restartWorker(worker);
    expect(cluster.logOf('worker-2')).not.toMatch(/store_quarantined|put aside/);
  });

  it('release 0.2.0 refuses the data of a cluster whose upgrade is finalized, and the cluster recovers', async () => {
    retriable.clear();
    cluster.build = currentBuild;
    await restartController('--rollback-window', '1s');
    for (const worker of workers) await restartWorker(worker);
    for (const worker of workers)
      await until('data format 3', async () => (await dataFormatOf(worker)) === 3);
    await exercise();

    await cluster.terminate('worker-1');
    await expectRefusal('worker-1', () => cluster.startWorker(1), 'newer release');
    cluster.startWorker(1);
    await fullyReplicated();
    await cluster.kill('controller');
    await expectRefusal('controller', () => cluster.startController(), 'a newer release wrote it');
    await restartController();
    await exercise();
    expect(cluster.logOf('worker-1')).not.toMatch(/store_quarantined|put aside/);
  });
});

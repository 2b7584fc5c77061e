/**
 * A cluster is upgraded to a test-only release one process at a time, and rolled back.
 *
 * @level full
 */
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { directoryDigests } from '../../support/directory-digests.js';
import { currentBuild, ManualCluster } from '../harness/manual-cluster.js';
import { buildNextRelease, nextFormat } from '../../support/next-format.js';
import { until } from '../../support/until.js';

jest.setTimeout(400_000);

const workers = [1, 2, 3];
/** The ETag of every key that was written. */
const versions = new Map<string, string | null>();
let cluster: ManualCluster;
let nextBuild: string;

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
  }
  for (const worker of workers) {
    const { keys } = (await (await send(worker, 'keys')).json()) as { keys: { key: string }[] };
    expect(keys.map(({ key }) => key)).toEqual([...versions.keys()].sort());
  }
  for (const key of versions.keys()) expect([key, await put(1, key)]).toEqual([key, versions.get(key)]);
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

/** Starts a process of the release before the upgrade, and checks that it logs `message` and leaves its data unchanged. */
async function expectRefusal(name: string, start: () => void, message: string): Promise<void> {
  const isData = ([file]: [string, unknown]) => /(log\.db|table\.db|ring\.json)$/.test(file);
  const data = () => Object.entries(directoryDigests(cluster.of(name))).filter(isData);
  const before = data();
  cluster.build = currentBuild;
  start();
  await until(message, () => cluster.logOf(name).includes(message));
  await cluster.kill(name);
  cluster.build = nextBuild;
  expect(before).not.toEqual([]);
  expect(data()).toEqual(before);
}

describe('a cluster', () => {
  beforeAll(async () => {
    cluster = await ManualCluster.create(workers.length);
    nextBuild = buildNextRelease(currentBuild, cluster.of('next'));
    for (const worker of workers) cluster.startWorker(worker);
    cluster.startController();
    await fullyReplicated();
    await exercise();
  });
  afterAll(() => cluster.stop());

  it('keeps its data and idempotency records through a rolling upgrade and a rollback', async () => {
    cluster.build = nextBuild;
    await restartController();
    await restartWorker(1);
    await restartWorker(2, { isWiped: true });
    await restartWorker(3);

    expect(await dataFormatOf(1)).toBe(nextFormat - 1);

    cluster.build = currentBuild;
    await restartController();
    for (const worker of workers) await restartWorker(worker);
    expect(cluster.logOf('worker-2')).not.toMatch(/store_quarantined/);
  });

  it('cannot be rolled back after the upgrade is finalized, and recovers from the attempt', async () => {
    cluster.build = nextBuild;
    await restartController('--rollback-window', '1s');
    for (const worker of workers) await restartWorker(worker);
    for (const worker of workers)
      await until('the next data format', async () => (await dataFormatOf(worker)) === nextFormat);
    await exercise();

    await cluster.terminate('worker-1');
    await expectRefusal('worker-1', () => cluster.startWorker(1), 'newer release');
    cluster.startWorker(1);
    await fullyReplicated();
    await cluster.kill('controller');
    await expectRefusal('controller', () => cluster.startController(), 'a newer release wrote it');
    await restartController();
    await exercise();
    expect(cluster.logOf('worker-1')).not.toMatch(/store_quarantined/);
  });
});

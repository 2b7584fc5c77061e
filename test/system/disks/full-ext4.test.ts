/**
 * Fills the ext4 volumes of a cluster through its API, and tests each way to recover.
 *
 * @level nightly
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { afterEach, expect, it, jest } from '@jest/globals';
import { describeWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';
import { longTimeouts, ProcessCluster, sleep } from '../harness/cluster.js';
import { SmallDisks } from './small-disks.js';

jest.setTimeout(600_000);
const mebibyte = 1024 * 1024;
const workers = ['worker-1', 'worker-2', 'worker-3'];
const value = randomBytes(150_000).toString('base64');
const recoveryTimeoutMs = 180_000;
/** Time without an accepted write after which the log has returned its unused space. */
const fullAfterMs = 35_000;
let cluster: ProcessCluster;
let disks: SmallDisks;

async function start(...options: string[]): Promise<void> {
  disks = new SmallDisks(workers, 160 * mebibyte, 'ext4');
  const shape = ['--workers', '3', '--partitions', '4', '--replacement-delay', '31s'];
  cluster = await ProcessCluster.start([...shape, ...longTimeouts, ...options], disks);
}

async function request(method: string, target: string, body?: string, headers: Record<string, string> = {}) {
  const options = { method, body, headers: { 'Idempotency-Key': randomUUID(), ...headers } };
  const response = await fetch(`${cluster.workerUrl(0)}/v1/${target}`, options);
  return { status: response.status, text: await response.text() };
}

const putValue = (index: number) => request('PUT', `kv/data/${index % 2}/${index}`, value);

/** Repeats `write` until it is persistently rejected with 507. Returns the number of accepted writes. */
async function fill(write = putValue): Promise<number> {
  let count = 0;
  for (let acceptedAt = performance.now(); performance.now() - acceptedAt < fullAfterMs;) {
    const { status } = await write(count);
    expect([200, 201, 429, 503, 504, 507]).toContain(status);
    if (status !== 507) acceptedAt = performance.now();
    if (status < 300) count += 1;
    else await sleep(500);
  }
  return count;
}

function eventually(what: string, probe: () => Promise<boolean>): Promise<boolean> {
  const files = () => JSON.stringify(workers.map((worker) => [...disks.files(worker)]));
  return until(() => `${what}: ${files()}\n${cluster.output}`, probe, recoveryTimeoutMs, 500);
}

async function deletePrefix(prefix: string): Promise<void> {
  await eventually('the deletion', async () =>
    (await request('DELETE', `keys?prefix=${prefix}`)).text.includes('"complete":true'),
  );
}

async function countKeys(prefix: string): Promise<number> {
  return (JSON.parse((await request('GET', `keys?prefix=${prefix}&count=true`)).text) as { count: number })
    .count;
}

/** Waits until all partitions accept writes and have three replicas in sync, and no disk is full. */
async function recovered(): Promise<void> {
  await eventually('the recovery', async () => {
    const { workers: states, partitions } = await cluster.status();
    if (states.some(({ diskFull }) => diskFull) || partitions.fullyReplicated < partitions.total)
      return false;
    const puts = Array.from({ length: 32 }, (_, index) => request('PUT', `kv/probe/${index}`, 'x'));
    return (await Promise.all(puts)).every(({ status }) => status < 300);
  });
}

describeWith('ext4 loop devices', 'sqlite3')('a cluster with full ext4 volumes recovers', () => {
  afterEach(() => cluster.stop());

  it('through deletes after a crash of all workers', async () => {
    await start('--restart-delay', '1s');
    const count = await fill();
    for (const pid of await cluster.pids()) process.kill(pid, 'SIGKILL');
    await deletePrefix('data/0/');
    await recovered();
    expect(await countKeys('data/')).toBe(Math.floor(count / 2));
  });

  it('through deletes of long keys, which need ten times their size', async () => {
    await start();
    const put = () => ({ op: 'put', key: `data/${randomUUID()}`.padEnd(1_024, 'k'), value: '', ttl: 3_600 });
    await fill(() => request('POST', 'txn', JSON.stringify({ do: Array.from({ length: 100 }, put) })));
    await deletePrefix('data/');
    await recovered();
    expect(await countKeys('data/')).toBe(0);
  });

  it('through expiry', async () => {
    await start();
    const put = (index: number) => request('PUT', `kv/data/${index}?ttl=60`, value);
    for (let index = 0; (await put(index)).status !== 507; index += 1);
    for (const worker of workers) disks.fill(worker, 5 * mebibyte);
    await eventually('the expiry', async () => (await countKeys('data/')) === 0);
    await recovered();
  });

  it('by draining a queue under a lock', async () => {
    await start();
    const queue = encodeURIComponent('{jobs}/');
    const count = await fill(() => request('POST', `kv?key=${queue}&enqueue`, value));
    expect(await request('PUT', 'kv/lock?ttl=60', 'x', { 'If-None-Match': '*' })).toMatchObject({
      status: 201,
    });
    for (let left = count; left > 0; left -= 1) {
      await eventually('a completed job', async () => {
        const { status, text } = await request('POST', `claim?prefix=${queue}`);
        if (status !== 200) return false;
        const { key } = JSON.parse(text) as { key: string };
        return (await request('DELETE', `kv?key=${encodeURIComponent(key)}`)).status !== 507;
      });
    }
    await recovered();
  });

  it('through volume expansion', async () => {
    await start();
    const count = await fill();
    await cluster.killAll();
    for (const worker of workers) await disks.expand(worker);
    await cluster.launch();
    await recovered();
    expect(await countKeys('data/')).toBe(count);
  });

  it('through deletes that a follower misses and has no space to catch up on', async () => {
    await start();
    disks.fill('worker-3', 90 * mebibyte);
    const count = await fill();
    await deletePrefix('data/0/');
    await recovered();
    expect(await countKeys('data/')).toBe(Math.floor(count / 2));
  });

  it('through deletes during a slow rebuild', async () => {
    await start('--restart-delay', '1s', '--max-transfer-rate', '256KiB');
    for (let index = 0; index < 300; index += 1) await putValue(index);
    await cluster.whileKilled('worker-3', () => {
      disks.lose('worker-3', 'table.db');
      return Promise.resolve();
    });
    await fill();
    await deletePrefix('data/');
    await recovered();
    expect(await countKeys('data/')).toBe(0);
  });

  it('through deletes while a backup is reading the tables', async () => {
    await start();
    await putValue(0);
    // This is the read transaction of a backup process that makes no progress.
    const readers = workers.map((worker) => disks.holdReadTransaction(worker));
    try {
      await fill();
      await deletePrefix('data/');
    } finally {
      for (const reader of readers) reader.stdin.end();
    }
    await recovered();
    expect(await countKeys('data/')).toBe(0);
  });

  it('from idempotency records without any write', async () => {
    await start('--idempotency-ttl', '60s');
    await request('PUT', 'kv/%7Bt%7Dvalue', '\0'.repeat(60_000));
    const body = JSON.stringify({ read: ['{t}value'], do: [{ op: 'increment', key: '{t}count', by: 1 }] });
    const isLimited = async () => (await request('POST', 'txn', body)).text.includes('idempotency_records');
    await until('the limit', isLimited, recoveryTimeoutMs, 10);
    const hasShrunk = (worker: string) => (disks.files(worker).get('table.db') ?? NaN) < 10 * mebibyte;
    await until('all tables to shrink', () => workers.every(hasShrunk), recoveryTimeoutMs);
    expect(await isLimited()).toBe(false);
  });
});

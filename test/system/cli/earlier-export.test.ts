/**
 * Imports a file that `kvorum export` of release 0.3.0 wrote, which is the only way to migrate its data. The
 * value of each job in the file names its state at the time of the export.
 *
 * @level full
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import {
  bytes,
  claim,
  connect,
  deleteKeys,
  enqueue,
  increment,
  inspect,
  json,
  list,
  redrive,
  type Collection,
} from '@kvorum/client';
import { ProcessCluster } from '../harness/cluster.js';
import { kvorum } from './command.js';

const file = path.resolve(import.meta.dirname, '../../../../test/fixtures/export-0.3.0.ndjson');
const exportedAtMs = Date.parse('2026-12-28T06:55:04Z');
const queue = '{mails}/';
let cluster: ProcessCluster;
let kv: Collection<string>;

jest.setTimeout(180_000);

beforeAll(async () => {
  cluster = await ProcessCluster.start(['--partitions', '4']);
  kv = connect(cluster.workerUrl(0));
});
afterAll(() => cluster.stop());

/** Returns the file with its timestamps shifted as if it had been written `hours` ago. */
function withAge(hours: number): string {
  const shiftMs = Date.now() - hours * 3_600_000 - exportedAtMs;
  return readFileSync(file, 'utf8').replaceAll(/(?<="(?:expiresAt|notBefore)":")[^"]+/g, (time) =>
    new Date(Date.parse(time) + shiftMs).toISOString(),
  );
}

async function replaceAllKeys(input: string): Promise<void> {
  await deleteKeys(kv, { all: true });
  const options = { input, environment: { KVORUM_URL: cluster.workerUrl(0) } };
  for (const args of [
    ['import', '-'],
    ['verify', '--live', '-'],
  ]) {
    const { code, stderr } = await kvorum(args, options);
    expect(code === 0 ? 'done' : stderr).toBe('done');
  }
}

async function hoursLeft(key: string): Promise<number> {
  const entry = await inspect(kv, key);
  return entry === undefined ? 0 : Math.round((entry.expiresIn ?? Infinity) / 3_600);
}

/** Claims and completes the available jobs, and returns their values in the order of delivery. */
async function drain(name: string): Promise<string[]> {
  const values: string[] = [];
  for (let job = await claim(kv, name); job !== undefined; job = await claim(kv, name)) {
    expect(job.attempt).toBe(1);
    values.push(job.value);
    await kv.delete(job.key, { ifMatch: job.version });
  }
  return values;
}

it('imports the values and content types of the unmodified file', async () => {
  await replaceAllKeys(readFileSync(file, 'utf8'));
  expect(await inspect(kv, 'text/grüße')).toMatchObject({
    value: 'héllo\n"wörld"',
    contentType: 'text/plain; charset=utf-8',
  });
  expect((await kv.get('text/empty'))?.value).toBe('');
  expect(await inspect(kv.collection('', json()), 'json')).toMatchObject({
    value: { name: 'Ada', tags: [1, null] },
    contentType: 'application/json',
  });
  expect([...((await kv.collection('', bytes).get('binary'))?.value ?? [])]).toEqual([0, 255, 128, 10]);
  expect(await increment(kv, 'counter')).toBe(42);
});

it('keeps expiry times, delays and dead letters, and delivers old jobs before new ones', async () => {
  await replaceAllKeys(withAge(1));
  expect(await increment(kv, 'ttl/counter')).toBe(8);
  expect(await Promise.all(['ttl/counter', 'ttl/session', 'counter'].map(hoursLeft))).toEqual([
    1,
    23,
    Infinity,
  ]);
  // The imported job numbers are higher than this cluster's log positions.
  for (const value of ['new 1', 'new 2']) await enqueue(kv, queue, value);
  expect(await drain(queue)).toEqual(['claimed', 'retried', 'ready 1', 'ready 2', 'new 1', 'new 2']);
  const remaining = [];
  for await (const { value } of list(kv, { prefix: queue })) remaining.push(value);
  expect(remaining).toEqual(['backing off', 'delayed', 'dead']);
  expect(await drain('{failed}/')).toEqual([]);
  await redrive(kv, '{failed}/');
  await enqueue(kv, '{failed}/', 'new');
  expect(await drain('{failed}/')).toEqual(['dead', 'new']);
});

it('skips keys that have expired since the export, and delivers jobs whose delay has ended', async () => {
  await replaceAllKeys(withAge(48));
  expect([await kv.get('ttl/counter'), await kv.get('ttl/session')]).toEqual([undefined, undefined]);
  await enqueue(kv, queue, 'new');
  await redrive(kv, queue);
  expect(await drain(queue)).toEqual([
    'claimed',
    'backing off',
    'dead',
    'retried',
    'ready 1',
    'delayed',
    'ready 2',
    'new',
  ]);
});

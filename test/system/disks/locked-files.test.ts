/**
 * Tests a worker whose database files are locked by another process, such as a `sqlite3` shell. The other
 * workers serve its partitions, and it recovers automatically.
 *
 * @level full
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, it, jest } from '@jest/globals';
import Database from 'better-sqlite3';
import { ProcessCluster } from '../harness/cluster.js';
import { Recorder } from '../harness/recorder.js';
import { underLoad } from '../harness/under-load.js';
import { until } from '../../support/until.js';

const keys = Array.from({ length: 32 }, (_, index) => `key-${index}`);
jest.setTimeout(300_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

it('a worker transfers leadership of its partitions while its database files are locked, and regains it once they are unlocked', async () => {
  const running = await ProcessCluster.start(['--workers', '3', '--partitions', '16', '--no-restart']);
  cluster = running;
  const pids = await running.pids();
  const recorder = new Recorder((await running.status()).partitions.total);
  const urls = [0, 1, 2].map((index) => running.workerUrl(index));
  const primariesOfFirst = async () => (await running.status()).workers[0]?.primaries ?? 0;
  await underLoad({ recorder, urls, keys }, async () => {
    const shells = ['log.db', 'table.db'].map(
      (file) => new Database(path.join(running.directory, 'worker-1', file)),
    );
    for (const shell of shells) shell.exec('BEGIN IMMEDIATE');
    await until('others lead all of it', async () => (await primariesOfFirst()) === 0);
    const puts = keys.map((key) => recorder.put(urls[0] ?? '', key));
    expect((await Promise.all(puts)).every(({ status }) => status === 200 || status === 201)).toBe(true);
    for (const shell of shells) shell.close();
    await until('it leads again', async () => (await primariesOfFirst()) > 0);
  });
  expect(await running.pids()).toEqual(pids);
  const log = readFileSync(path.join(running.directory, 'logs', 'worker-1.log'), 'utf8');
  expect(log).toContain('a database file is locked by another process');
});

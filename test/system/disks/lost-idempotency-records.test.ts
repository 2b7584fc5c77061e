/**
 * Tests retries on a cluster in which one worker's table has silently lost its idempotency records.
 *
 * @level full
 */
import path from 'node:path';
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import Database from 'better-sqlite3';
import { until } from '../../support/until.js';
import { ManualCluster } from '../harness/manual-cluster.js';

jest.setTimeout(300_000);
const workers = [1, 2, 3];
const keys = Array.from({ length: 40 }, (_, index) => `counter-${index}`);
let cluster: ManualCluster;

beforeEach(async () => {
  cluster = await ManualCluster.create(workers.length);
  cluster.startController();
  for (const number of workers) cluster.startWorker(number);
  await cluster.settled();
});
afterEach(() => cluster.stop());

/** Increments each counter, with the same idempotency keys in each call. Returns their values. */
async function incrementAll(): Promise<string[]> {
  const values: string[] = [];
  for (const key of keys) {
    const url = `http://127.0.0.1:${cluster.portOf(2)}/v1/kv/${key}?increment=1`;
    await until(`an increment of ${key}`, async () => {
      const reply = await fetch(url, { method: 'POST', headers: { 'Idempotency-Key': key } });
      await reply.text();
      return reply.ok;
    });
    values.push((await cluster.request(2, key))[1]);
  }
  return values;
}

function withTable<T>(readonly: boolean, use: (table: Database.Database) => T): T {
  const table = new Database(path.join(cluster.of('worker-1'), 'table.db'), { readonly });
  try {
    return use(table);
  } finally {
    table.close();
  }
}

it('a retry is not applied twice if its primary has lost the record, and the worker is repaired without a restart', async () => {
  const countRecords = () =>
    withTable(true, (table) => table.prepare('SELECT count(*) FROM remembered_replies').pluck().get());
  const values = await incrementAll();
  await until('worker-1 has applied the writes', () => countRecords() === keys.length);
  await cluster.terminate('worker-1');
  withTable(false, (table) => table.exec('DELETE FROM reply_blocks'));
  cluster.startWorker(1);

  await until('worker-1 has regained some records', async () => {
    await cluster.settled();
    values.push(...(await incrementAll()));
    return countRecords() !== 0 || values.some((value) => value !== '1');
  });
  expect(new Set(values)).toEqual(new Set(['1']));
  await cluster.settled();
  cluster.signal('worker-1', 0);
  const metrics = await (await fetch(`http://127.0.0.1:${cluster.portOf(1)}/metrics`)).text();
  expect(metrics).toMatch(/^kvorum_scrub_corruptions_total\S* [1-9]/m);
});

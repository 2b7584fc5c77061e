/**
 * A cluster is restored to a restore point that was taken in the middle of cross-partition transfers.
 *
 * @level full
 */
import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it, jest } from '@jest/globals';
import type { PointInTimeReader } from '../../../backup/read/point-in-time-reader.js';
import type { RestoredPartition } from '../../../backup/read/restored-partition.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { rangeOfPrefix, type KeyRange } from '../../../core/protocol/model/key-range.js';
import { commitRecordRange, intentRange } from '../../../core/protocol/model/transaction-records.js';
import { openPointInTime } from '../../support/backup-listing.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);

const partitions = [0, 1, 2, 3, 4, 5, 6, 7];
const accounts = Array.from({ length: 40 }, (_, index) => `account/${index}`);
const accountRange = rangeOfPrefix(Buffer.from('account/'));
const restoreProgram = path.resolve(import.meta.dirname, '../../../cli/local/restore.js');
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-restore-transactions-'));
const clusters: ProcessCluster[] = [];

afterAll(async () => {
  for (const cluster of clusters) await cluster.stop();
  await rm(directory, { recursive: true, force: true });
});

interface TransactionResponse {
  versions: string[];
  rows: { key: string; value?: string; version?: string }[];
}

async function transact(cluster: ProcessCluster, request: object, headers = {}) {
  const init = { method: 'POST', body: JSON.stringify(request), headers };
  const reply = await fetch(`${cluster.workerUrl(0)}/v1/txn`, init);
  if (!reply.ok) throw new Error(`${reply.status}: ${await reply.text()}`);
  return (await reply.json()) as TransactionResponse;
}

/** Moves two units from one account to two others. */
function transfer(cluster: ProcessCluster, index: number) {
  const operations = [-2, 1, 1].map((by, step) => ({
    op: 'increment',
    key: accounts[(index + 7 * step) % accounts.length],
    by,
  }));
  return transact(cluster, { do: operations });
}

async function readRows(open: (partition: number) => Promise<RestoredPartition>, range: KeyRange) {
  const found: Record<string, string> = {};
  for (const partition of partitions) {
    const restored = await open(partition);
    for (const { key, value } of restored.rows(range))
      found[Buffer.from(key).toString()] = Buffer.from(value).toString();
    restored.close();
  }
  return found;
}

async function withLatest<T>(target: string, read: (reader: PointInTimeReader) => Promise<T>): Promise<T> {
  const latest = { store: '', backup: '' };
  const reader = await openPointInTime(new DirectoryTarget(target), latest, path.join(directory, 'work'));
  return read(reader).finally(() => reader.close());
}

const totalOf = (balances: object) =>
  Object.values(balances).reduce<number>((sum, one) => sum + Number(one), 0);

function archiveTo(target: string): string[] {
  return ['--backup-target', target, '--backup-schedule', '0 0 1 1 *', '--log-archive-interval', '1s'];
}

it('a cluster that is restored in the middle of transfers finishes each of them or none of its parts', async () => {
  const [target, laterTarget] = [path.join(directory, 'first'), path.join(directory, 'second')];
  const lost = await ProcessCluster.start([
    ...longTimeouts,
    '--workers',
    '3',
    '--partitions',
    '8',
    ...archiveTo(target),
  ]);
  clusters.push(lost);
  const once = { 'Idempotency-Key': 'once' };
  const repeated = {
    do: accounts.slice(0, 8).map((key) => ({ op: 'increment', key: `opened/${key}`, by: 1 })),
  };
  await transact(lost, repeated, once);
  await transact(lost, { do: accounts.map((key) => ({ op: 'put', key, value: '0' })) });
  const load = new AbortController();
  const clients = Array.from({ length: 8 }, async (_, client) => {
    for (let index = client; !load.signal.aborted; index += 11) await transfer(lost, index).catch(() => null);
  });

  const totals: number[] = [];
  const { instantMs, balances } = await until(
    'a restore point whose total is wrong without its intents',
    () =>
      withLatest(target, async (reader) => {
        const resolved = await readRows((partition) => reader.partition(partition), accountRange);
        const stored = await readRows((partition) => reader.unresolvedPartition(partition), accountRange);
        totals.push(totalOf(resolved));
        return totalOf(stored) === 0 ? undefined : { instantMs: reader.instantMs, balances: resolved };
      }),
    120_000,
  ).finally(() => load.abort());
  await Promise.all(clients);
  await lost.stop();
  expect(new Set(totals)).toEqual(new Set([0]));

  const restore = async (dataDir: string) => {
    const source = ['--from', target, '--at', new Date(instantMs).toISOString()];
    await promisify(execFile)(process.execPath, [
      restoreProgram,
      ...source,
      '--data-dir',
      dataDir,
      '--workers',
      '2',
    ]);
  };
  const restored = await ProcessCluster.start(
    [...longTimeouts, '--workers', '2', ...archiveTo(laterTarget)],
    null,
    restore,
  );
  clusters.push(restored);
  const readBalances = async () => {
    const { rows } = await transact(restored, { read: accounts });
    return Object.fromEntries(rows.map(({ key, value }) => [key, value]));
  };
  expect(await until('a snapshot', readBalances)).toEqual(balances);

  const { rows } = await transact(restored, { read: repeated.do.map(({ key }) => key) });
  const replayed = await transact(restored, repeated, once);
  expect(replayed.versions).toEqual(rows.map(({ version }) => version));

  for (const index of accounts.keys()) await transfer(restored, index);
  expect(await readBalances()).toEqual(balances);
  await until('a restore point without transaction rows', (observe) =>
    withLatest(laterTarget, async (reader) => {
      for (const range of [intentRange, commitRecordRange]) {
        const rows = observe(await readRows((partition) => reader.unresolvedPartition(partition), range));
        if (Object.keys(rows).length > 0) return false;
      }
      return true;
    }),
  );
});

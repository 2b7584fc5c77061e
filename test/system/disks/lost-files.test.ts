/**
 * Tests workers whose database files are deleted or replaced while they run.
 *
 * @level full
 */
import { copyFileSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { connect } from '../../../client/src/index.js';
import { ProcessCluster } from '../harness/cluster.js';

jest.setTimeout(300_000);
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start(['--workers', '3', '--partitions', '4', '--restart-delay', '1s']);
});

afterAll(() => cluster.stop());

function replaceByCopy(file: string): void {
  copyFileSync(file, `${file}.copy`);
  renameSync(`${file}.copy`, file);
}

it.each([
  [
    'the WAL of the log is deleted on all workers',
    ['worker-1', 'worker-2', 'worker-3'],
    'log.db-wal',
    rmSync,
  ],
  ['the table is replaced on one worker', ['worker-1'], 'table.db', replaceByCopy],
])('workers restart without losing a write if %s', async (title, workers, name, damage) => {
  const kv = connect(cluster.workerUrl(1));
  await kv.put(name, title);
  const pids = await Promise.all(workers.map((worker) => cluster.pidOf(worker)));
  for (const worker of workers) damage(path.join(cluster.directory, worker, name));
  await Promise.all(workers.map((worker, index) => cluster.waitForRestart(worker, pids[index] ?? 0)));
  await cluster.settled();
  expect((await kv.get(name))?.value).toBe(title);
});

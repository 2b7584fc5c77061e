/** Real processes reject data that predates data format 2, explain the upgrade path, and change nothing. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { createOldStore } from '../../integration/storage/older-schemas.js';
import { directoryDigests } from '../../support/directory-digests.js';
import { currentBuild, ManualCluster } from './manual-cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(120_000);

const upgradePath = /predates data format 2.*Run release 0\.2\.0 until the data format is 2/;
const killedStore = { schema: 3, ringFormat: 1, hasOwnerTables: true, isKilled: true };
let processes: ManualCluster;

beforeEach(async () => {
  processes = await ManualCluster.create(1, 'c');
});
afterEach(() => processes.stop());

function writeOldRing(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const document = { revision: '1', checksum: 0, ring: { formatVersion: 1, clusterId: 'c' } };
  writeFileSync(path.join(directory, 'ring.json'), JSON.stringify(document));
}

it('a worker that finds an obsolete data format exits and leaves its databases and their WAL files unchanged', async () => {
  const directory = processes.of('worker-1');
  await createOldStore(directory, killedStore);
  const before = directoryDigests(directory);
  expect(Object.keys(before)).toContain('log.db-wal');
  processes.startWorker(1);
  await processes.ended('worker-1');
  expect(processes.logOf('worker-1')).toMatch(upgradePath);
  expect(directoryDigests(directory)).toEqual(before);
});

it('a controller that finds an obsolete data format reports how to upgrade and does not replace the persisted ring', async () => {
  const directory = processes.of('controller');
  writeOldRing(directory);
  const before = directoryDigests(directory);
  processes.startController();
  await until('the upgrade path in the log', () => upgradePath.exec(processes.logOf('controller')));
  expect(directoryDigests(directory)).toMatchObject(before);
});

it('a launcher that finds an obsolete data format exits and leaves the whole data directory unchanged', async () => {
  const directory = processes.of('data');
  writeOldRing(path.join(directory, 'controller'));
  await createOldStore(path.join(directory, 'worker-1'), killedStore);
  const before = directoryDigests(directory);
  const options = ['--data-dir', directory, '--port', String(processes.portOf(0))];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [path.join(currentBuild, 'cli/local/main.js'), ...options],
    { encoding: 'utf8', timeout: 60_000 },
  );
  expect(stdout + stderr).toMatch(upgradePath);
  expect(status).toBeGreaterThan(0);
  expect(directoryDigests(directory)).toEqual(before);
});

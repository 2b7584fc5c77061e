/**
 * Real processes reject the data of release 0.3.0, explain the upgrade path, and change nothing.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { directoryDigests } from '../../support/directory-digests.js';
import { currentBuild, ManualCluster } from '../harness/manual-cluster.js';
import { obsoleteFormatPattern, unpackFixture } from '../../support/release-fixtures.js';
import { kvorum } from '../cli/command.js';

jest.setTimeout(120_000);

let processes: ManualCluster;

beforeEach(async () => {
  processes = await ManualCluster.create(1, 'c');
});
afterEach(() => processes.stop());

function unpack(kind: string): string {
  const directory = processes.of(kind);
  mkdirSync(directory);
  unpackFixture(`${kind}-0.3.0.tar.gz`, directory);
  return directory;
}

it.each(['worker-1', 'controller'])(
  '%s exits and leaves an obsolete data directory unchanged',
  async (name) => {
    unpack('data');
    processes.restore(`data/${name}`, name);
    const before = directoryDigests(processes.of(name));
    if (name === 'controller') processes.startController();
    else processes.startWorker(1);
    await processes.ended(name);
    expect(processes.logOf(name)).toMatch(obsoleteFormatPattern);
    expect(directoryDigests(processes.of(name))).toEqual(before);
  },
);

it.each(['nothing', 'cluster.json', 'controller'])(
  'the launcher exits and leaves an obsolete directory unchanged if %s is missing',
  (missing) => {
    const directory = unpack('data');
    rmSync(path.join(directory, missing), { recursive: true, force: true });
    const before = directoryDigests(directory);
    const options = ['--data-dir', directory, '--port', String(processes.portOf(0))];
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [path.join(currentBuild, 'cli/local/main.js'), ...options],
      { encoding: 'utf8', timeout: 60_000 },
    );
    expect(stdout + stderr).toMatch(obsoleteFormatPattern);
    expect(status).toBeGreaterThan(0);
    expect(directoryDigests(directory)).toEqual(before);
  },
);

it.each(['backup', 'encrypted-backup'])(
  '`kvorum verify` rejects an obsolete %s and leaves it unchanged',
  async (kind) => {
    const directory = unpack(kind);
    const before = directoryDigests(directory);
    const { code, stderr } = await kvorum(['verify', directory, '--all']);
    expect(stderr).toMatch(obsoleteFormatPattern);
    expect(code).toBeGreaterThan(0);
    expect(directoryDigests(directory)).toEqual(before);
  },
);

/** The local stores, backups and log archives of release 0.3.0 are rejected and left unchanged. */
import { renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { BackupCatalog } from '../../../backup/read/backup-catalog.js';
import { pruneBackups } from '../../../backup/retention/prune-backups.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { quarantineLocalStore } from '../../../node/storage/open-local-store.js';
import { unquarantine } from '../../../node/storage/unquarantine.js';
import { directoryDigests } from '../../support/directory-digests.js';
import { obsoleteFormatPattern, unpackFixture } from '../../support/release-fixtures.js';
import { writeSampleBackup } from '../../support/sample-backup.js';
import { createTempDirectory, open, removeTempDirectory } from './temp-directory.js';

let root: string;

beforeEach(() => {
  root = createTempDirectory();
});
afterEach(() => removeTempDirectory(root));

describe('an obsolete local store', () => {
  let directory: string;

  beforeEach(() => {
    unpackFixture('data-0.3.0.tar.gz', root);
    directory = path.join(root, 'worker-1');
  });

  it.each(['nothing', 'log.db', 'table.db'])(
    'is neither opened nor quarantined if %s is missing',
    async (name) => {
      rmSync(path.join(directory, name), { force: true });
      const before = directoryDigests(directory);
      await expect(open(directory)).rejects.toThrow(obsoleteFormatPattern);
      expect(() => quarantineLocalStore(directory, 'c', 'a')).toThrow(obsoleteFormatPattern);
      expect(directoryDigests(directory)).toEqual(before);
    },
  );

  it('cannot be restored from quarantine', async () => {
    const current = path.join(root, 'current');
    await (await open(current)).close();
    for (const name of ['log.db', 'table.db'])
      renameSync(path.join(directory, name), path.join(current, `${name}.disowned-1`));
    const before = directoryDigests(current);
    expect(() => unquarantine(current, 1)).toThrow(obsoleteFormatPattern);
    expect(directoryDigests(current)).toEqual(before);
  });
});

describe('an obsolete backup', () => {
  const latest = { store: '', backup: '' };
  const openCatalog = () => BackupCatalog.open(new DirectoryTarget(root));

  beforeEach(() => void unpackFixture('backup-0.3.0.tar.gz', root));

  it.each([{}, { backup: '2026-12-26T17-52-19Z' }, { at: Date.parse('2026-12-26T17:52:23Z') }])(
    'is reported as unsupported rather than corrupt: %j',
    async (selection) => {
      const selected = (await openCatalog()).selectIntact({ ...latest, ...selection });
      await expect(selected).rejects.toThrow(obsoleteFormatPattern);
      await expect(selected).rejects.toMatchObject({ name: 'BackupSelectionError', isEmpty: false });
    },
  );

  it('does not prevent the restore of another cluster from the same target', async () => {
    await writeSampleBackup(root);
    const { backup } = await (await openCatalog()).selectIntact({ ...latest, store: 'c' });
    expect(backup.manifest.clusterId).toBe('c');
  });

  it('has a log archive that is neither read nor pruned', async () => {
    const catalog = await openCatalog();
    const { directory = '', restorePoints = [] } = catalog.timelines[0] ?? {};
    await expect(catalog.readRestorePoint({ name: restorePoints[0]?.name ?? '' })).rejects.toThrow(
      obsoleteFormatPattern,
    );
    const before = directoryDigests(root);
    const keep = { last: 1, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };
    const command = { run: 'r', directory, wallMs: 4e12, busy: '', keep, logMs: 0 };
    expect((await pruneBackups(catalog.target, command)).reason).toMatch(obsoleteFormatPattern);
    expect(directoryDigests(root)).toEqual(before);
  });
});

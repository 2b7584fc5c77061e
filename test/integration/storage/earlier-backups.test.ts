/**
 * Checks that this release restores the backups of every earlier release, with the data that clients saw when
 * they were created.
 */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { openTarget } from '../../../backup/targets/open-target.js';
import type { RecoveryTarget } from '../../../core/backup/select-recovery-point.js';
import { openPointInTime } from '../../support/backup-listing.js';
import {
  fixturesOf,
  unpackFixture,
  type FixtureRecord,
  type FixtureRows,
} from '../../support/release-fixtures.js';
import { createTempDirectory, removeTempDirectory } from './temp-directory.js';

describe.each(fixturesOf('backup'))('%s', (archive) => {
  let directory: string;
  let recorded: FixtureRecord;
  beforeEach(() => {
    directory = createTempDirectory();
    recorded = unpackFixture(archive, directory);
  });
  afterEach(() => removeTempDirectory(directory));

  async function restored(desired: RecoveryTarget, expected = recorded.end): Promise<FixtureRows> {
    const store = await openPointInTime(
      await openTarget({ folder: directory }),
      desired,
      path.join(directory, 'work'),
    );
    const found: FixtureRows = Object.fromEntries(Object.keys(expected).map((key) => [key, null]));
    for (let partition = 0; partition < store.manifest.partitionCount; partition += 1) {
      const part = await store.partition(partition);
      for (const { key, contentType, value } of part.rows()) {
        const type = contentType === '' ? 'application/octet-stream' : contentType;
        const name = Buffer.from(key).toString();
        if (!name.startsWith('\0')) found[name] = { type, value: Buffer.from(value).toString('base64') };
      }
      part.close();
    }
    await store.close();
    return found;
  }

  it('a backup from an earlier release restores both the latest state and the state at the time of the full backup', async () => {
    expect(await restored({ store: '', backup: '' })).toEqual(recorded.end);
    const manifests = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('manifest.json'),
    );
    const backup = path.basename(path.dirname(manifests.sort().at(-1) ?? ''));
    expect(await restored({ store: '', backup }, recorded.backup)).toEqual(recorded.backup);
  });
});

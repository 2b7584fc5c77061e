/**
 * Tests the child process through which a worker reads keys from a backup.
 *
 * @level gate
 */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import type { BackupKeyReadRequest } from '../../../backup/read/backup-key-batch-reader.js';
import { BackupKeyReader } from '../../../node/backup/restore/backup-key-reader.js';
import { createTempDirectory, removeTempDirectory } from '../../integration/local-store/temp-directory.js';
import { writeSampleBackup } from '../../support/sample-backup.js';
import { until } from '../../support/until.js';

let target: string;
let workDirectory: string;
let written: string[];
let task: BackupKeyReadRequest;
let reader: BackupKeyReader;

beforeEach(async () => {
  [target, workDirectory] = [createTempDirectory(), createTempDirectory()];
  written = await writeSampleBackup(target);
  task = { target, store: '', backup: '', atMs: null, prefix: '', skipPartitions: 0, workDirectory };
  reader = new BackupKeyReader();
});
afterEach(async () => {
  reader.end();
  await workDirectoryEmptied();
  for (const directory of [target, workDirectory]) removeTempDirectory(directory);
});

function workDirectoryEmptied(): Promise<boolean> {
  return until('the cleanup', () => readdirSync(workDirectory).length === 0);
}

it('the backup reader process returns the keys of every partition', async () => {
  const { partitions } = await reader.begin(task);
  const keys: string[] = [];
  let done = 0;
  for (let part = await reader.next(); part !== null; part = await reader.next()) {
    keys.push(...part.rows.map(({ key }) => key));
    done = part.completedPartitions;
  }
  expect(done).toBe(partitions);
  expect(keys.sort()).toEqual(written.sort());
});

it('the backup reader process fails a pending request and deletes its temporary files when it is stopped', async () => {
  await reader.begin(task);
  expect(readdirSync(workDirectory)).toHaveLength(1);
  const pending = reader.next();
  reader.end();
  await expect(pending).rejects.toMatchObject({ name: 'KeyReaderError', isTransient: true });
  expect(await workDirectoryEmptied()).toBe(true);
});

it('the backup reader process reports a permanent failure if the backup target does not exist', async () => {
  const failure = { name: 'KeyReaderError', isTransient: false };
  await expect(reader.begin({ ...task, target: path.join(target, 'absent') })).rejects.toMatchObject(failure);
});

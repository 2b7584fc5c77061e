/** Runs each reader of a backup target in process. The private key is taken from the environment. */
import { readArchivedVersions } from '../../../backup/read/key-history.js';
import { BackupCatalog } from '../../../backup/read/backup-catalog.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { openTarget } from '../../../backup/targets/open-target.js';
import type { RecoveryTarget } from '../../../core/backup/select-recovery-point.js';
import { verifyTarget, type VerifyOptions } from '../../../backup/verify/verify-target.js';
import { BackupKeyBatchReader } from '../../../backup/read/backup-key-batch-reader.js';
import { createTempDirectory } from '../../integration/local-store/temp-directory.js';
import * as recorded from './recorded-archive.js';

/** The scratch directory. The importing test removes it. */
export const work = createTempDirectory('memory');

export const restore = (directory: string, desired: Partial<RecoveryTarget> = {}) =>
  recorded.restoredData(directory, desired, work);
export const messageOf = (error: unknown) => (error as Error).message;

export async function verify(directory: string, options: Partial<VerifyOptions> = {}, hasKey = true) {
  const target = hasKey ? await openTarget({ folder: directory }) : new DirectoryTarget(directory);
  return verifyTarget(target, { store: '', backup: '', all: false, workDirectory: work, ...options });
}

export async function restorePrefix(target: string, atMs: number | null): Promise<Record<string, unknown>> {
  const task = {
    target,
    store: '',
    backup: '',
    atMs,
    prefix: 'data/',
    skipPartitions: 0,
    workDirectory: work,
  };
  const source = await BackupKeyBatchReader.open(task, Date.now);
  const data: Record<string, unknown> = {};
  try {
    for await (const { rows } of source.batches()) for (const { key, value } of rows) data[key] = value;
  } finally {
    await source.close();
  }
  return data;
}

export async function historyOf(directory: string): Promise<string[]> {
  const catalog = await BackupCatalog.open(await openTarget({ folder: directory }));
  const values: string[] = [];
  for await (const { value } of readArchivedVersions(catalog, { store: '' }, Buffer.from('data/page'), work))
    values.push(Buffer.from(value).toString());
  return values;
}

/** Returns the request that an error message suggests. */
export function suggestion(message: string): { backup: string; at: number } {
  const [, backup = '', at = ''] =
    /latest intact recovery point.* --backup (\S+) --at (\S+)/.exec(message) ?? [];
  return { backup, at: Date.parse(at) };
}

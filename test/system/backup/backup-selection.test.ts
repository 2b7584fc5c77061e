/**
 * Tests verify and restore on intact targets in unusual states.
 *
 * @level full
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import type { StoredBackup } from '../../../core/backup/select-recovery-point.js';
import { encodeRestorePoint } from '../../../core/backup/restore-point.js';
import { encodeManifest, type Manifest } from '../../../core/backup/manifest.js';
import { formatBackupId, restorePointFileName } from '../../../core/backup/target-layout.js';
import { parentTimelineDirectory, type RestorePointFile } from '../../../core/backup/recovery-window.js';
import { formatRestoreSpec } from '../../../core/backup/restore-spec.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { BackupCatalog, formatTimestamp } from '../../../backup/read/backup-catalog.js';
import { listBackups } from '../../support/backup-listing.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { listRestorePoints, readRestorePoint } from '../../../backup/read/restore-points.js';
import { verifyTarget, type VerifyOptions } from '../../../backup/verify/verify-target.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { createTempDirectory, removeTempDirectory } from '../../integration/local-store/temp-directory.js';
import { preflightRestore } from '../../../backup/verify/restore-preflight.js';
import { writeSampleBackup } from '../../support/sample-backup.js';

let directory: string;
let keys: string[];
let target: DirectoryTarget;
let newest: StoredBackup;
let marks: RestorePointFile[];
let lastRestorePoint: RestorePointFile;

beforeEach(async () => {
  directory = createTempDirectory();
  keys = await writeSampleBackup(directory);
  target = new DirectoryTarget(directory);
  [newest] = (await listBackups(target)) as [StoredBackup];
  marks = await listRestorePoints(target, parentTimelineDirectory(newest.directory));
  [lastRestorePoint] = marks.slice(-1) as [RestorePointFile];
});
afterEach(() => removeTempDirectory(directory));

const latest = { store: '', backup: '' };
const verify = (options: Partial<VerifyOptions>) =>
  verifyTarget(target, { ...latest, all: false, workDirectory: path.join(directory, 'work'), ...options });

/** Turns the newest backup into one that was taken while partition 0 was unavailable. */
async function makePartial(): Promise<void> {
  const manifest: Manifest = {
    ...newest.manifest,
    outcome: 'partial',
    mark: null,
    partitions: newest.manifest.partitions.filter(({ partition }) => partition !== 0),
    files: newest.manifest.files.filter(({ name }) => !name.startsWith('p000')),
  };
  await target.put(`${newest.directory}/manifest.json`, encodeManifest(manifest, crc32));
}

it('a partial backup can be restored by name, and its missing partitions are empty and writable', async () => {
  await makePartial();
  const program = path.resolve(import.meta.dirname, '../../../cli/local/restore.js');
  const restore = async (dataDir: string) => {
    const options = ['--from', directory, '--backup', newest.manifest.id, '--data-dir', dataDir];
    const child = spawn(process.execPath, [program, ...options, '--workers', '1']);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (part) => (output += String(part)));
    const [code] = (await once(child, 'close')) as [number];
    expect({ code, output }).toEqual({
      code: 0,
      output: expect.stringContaining('1 of 4 partitions are missing and will be empty: 0') as unknown,
    });
  };
  const cluster = await ProcessCluster.start(
    [...longTimeouts, '--workers', '1', '--partitions', '4'],
    null,
    restore,
  );
  try {
    const urlOf = (key: string) => `${cluster.workerUrl(0)}/v1/kv?key=${encodeURIComponent(key)}`;
    const isLost = (key: string) => partitionOf(Buffer.from(key), 4) === 0;
    for (const key of keys)
      expect([key, (await fetch(urlOf(key))).status]).toEqual([key, isLost(key) ? 404 : 200]);
    expect((await fetch(urlOf(keys.find(isLost) ?? ''), { method: 'PUT', body: 'new' })).ok).toBe(true);
  } finally {
    await cluster.stop();
  }
}, 240_000);

it('`kvorum verify` only warns about a partial backup, but fails if that backup is explicitly selected', async () => {
  const complete = `${path.dirname(newest.directory)}/2026-01-01T00-00-00Z`;
  cpSync(path.join(directory, newest.directory), path.join(directory, complete), { recursive: true });
  const earlier = { ...newest.manifest, id: path.basename(complete), startedAtMs: 0 };
  await target.put(`${complete}/manifest.json`, encodeManifest(earlier, crc32));
  await makePartial();
  const partial = [expect.stringContaining('is partial')];
  expect(await verify({ all: true })).toMatchObject({ problems: [], warnings: partial });
  for (const all of [true, false])
    expect((await verify({ all, backup: newest.manifest.id })).problems).toEqual(partial);
});

it('a restore warns if an incomplete backup is newer than the point in time being restored', async () => {
  const id = formatBackupId(formatTimestamp(lastRestorePoint.wallMs + 300_000));
  const times = {
    startedAtMs: lastRestorePoint.wallMs + 300_000,
    endedAtMs: lastRestorePoint.wallMs + 301_000,
  };
  const empty = { mark: null, partitions: [], files: [] };
  const manifest: Manifest = { ...newest.manifest, id, outcome: 'partial', ...times, ...empty };
  await target.put(
    `${parentTimelineDirectory(newest.directory)}/backups/${id}/manifest.json`,
    encodeManifest(manifest, crc32),
  );
  const warningsOf = async (desired: object) => {
    const warnings: string[] = [];
    const request = formatRestoreSpec({ target: { folder: directory }, ...latest, ...desired });
    await preflightRestore(request, (warning) => warnings.push(warning));
    return warnings.join('\n');
  };
  expect(await warningsOf({})).toContain(`the partial backup ${id} is newer`);
  expect(await warningsOf({ at: lastRestorePoint.wallMs })).not.toContain('partial');
});

it('backup verification skips a manifest.json written by another program, with a warning', async () => {
  await target.put('other/backups/monday/manifest.json', Buffer.from('{"version":1}'));
  const warnings = [expect.stringContaining('skipped other/backups/monday')];
  expect(await verify({})).toMatchObject({ problems: [], warnings });
});

it('a restore to a point in time that no full backup covers fails, and suggests an earlier time', async () => {
  const last = await readRestorePoint(target, lastRestorePoint);
  const [number, wallMs] = [last.number + 1, last.wallMs + 60_000];
  const partitions = last.partitions.map(([epoch, seq]): [number, number, number] => [
    epoch,
    seq + 9,
    seq + 9,
  ]);
  const afterGap = { ...last, number, first: number, wallMs, sinceMs: wallMs, partitions, files: [] };
  const timeline = parentTimelineDirectory(newest.directory);
  const name = `${timeline}/log/${restorePointFileName(number, formatTimestamp(wallMs), 'abcdef')}`;
  await target.put(name, encodeRestorePoint(afterGap, crc32));

  const catalog = await BackupCatalog.open(target);
  const suggestion = `--backup ${newest.manifest.id} --at ${formatTimestamp(lastRestorePoint.wallMs)}`;
  await expect(catalog.selectIntact(latest)).rejects.toThrow(
    new RegExp(`has no base backup.*${suggestion}$`),
  );
  expect((await verify({ backup: newest.manifest.id, at: lastRestorePoint.wallMs })).problems).toEqual([]);
});

/**
 * Returns the problems that `verify --all` reports if these restore points are deleted after it has listed
 * them.
 */
async function verifyWhileDeleting(deleted: RestorePointFile[]): Promise<string[]> {
  class ShrinkingTarget extends DirectoryTarget {
    override async *list(prefix: string) {
      yield* super.list(prefix);
      for (const { name } of deleted) await this.delete(name);
    }
  }
  target = new ShrinkingTarget(directory);
  return (await verify({ all: true })).problems;
}

it('`verify` does not report restore points as lost when retention deletes them during the verification', async () => {
  expect(await verifyWhileDeleting(marks.slice(0, 5))).toEqual([]);
});

it('`verify` reports a restore point that disappears during the verification for a reason other than retention', async () => {
  const deleted = [...marks.slice(0, 2), ...marks.slice(5, 6)];
  expect(await verifyWhileDeleting(deleted)).toContainEqual(expect.stringContaining('is missing'));
});

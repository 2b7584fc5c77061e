import { crc32 } from 'node:zlib';
import { afterEach, expect, it } from '@jest/globals';
import {
  formatBackupId,
  isBackupId,
  isSafePath,
  logFileName,
  restorePointFileName,
  parseRestorePointFileName,
  timelineDirectory,
} from '../../../core/backup/target-layout.js';
import {
  encodeManifest,
  parseManifest,
  type Manifest,
  type BackupFile,
} from '../../../core/backup/manifest.js';
import { InvalidMetadataError } from '../../../core/backup/metadata-encoding.js';
import { describeTarget, parseTarget, validateTargetSpec } from '../../../core/backup/target-spec.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

afterEach(() => enableAllRules());

it('a clone and a re-created cluster get different backup directories from the original cluster', () => {
  const origin = timelineDirectory('default/kv', 'operator-1-1', 'a1b2c3d4e5f6');
  expect(origin).toBe('default_kv/operator-1-1-a1b2c3d4');
  expect(timelineDirectory('default/kv', 'operator-1-1', '99887766')).not.toBe(origin);
  expect(timelineDirectory('default/kv', 'operator-2-7', 'a1b2c3d4e5f6')).not.toBe(origin);
  disableRule('directory-per-incarnation');
  const broken = timelineDirectory('default/kv', 'operator-1-1', 'a1b2c3d4e5f6');
  expect(timelineDirectory('default/kv', 'operator-1-1', '99887766')).toBe(broken);
});

it('backup file names are valid on every kind of backup target and cannot traverse paths', () => {
  expect(isSafePath(timelineDirectory('..', '.', ''))).toBe(true);
  expect(isSafePath(timelineDirectory('a b/ö', '', '../..'))).toBe(true);
  for (const path of ['..', 'a/../b', '/a', 'a/', 'a b', '']) expect(isSafePath(path)).toBe(false);
  const id = formatBackupId('2026-12-18T03:17:02.123Z');
  expect(id).toBe('2026-12-18T03-17-02Z');
  expect(isBackupId(id)).toBe(true);
  expect(isBackupId('manifest.json')).toBe(false);
});

it('log archive files are grouped by day, and restore point names encode their number and time', () => {
  const isoTime = '2026-12-18T14:03:07.812Z';
  const file = logFileName(isoTime, 'worker/2', 'ab12', 3);
  expect(file).toBe('2026-12-18/14-03-07-worker_2-ab12-3.sqlite.gz');
  const restorePoint = restorePointFileName(42, isoTime, 'ab12');
  expect([isSafePath(file), isSafePath(restorePoint)]).toEqual([true, true]);
  expect(parseRestorePointFileName(`c/life/log/${restorePoint}`)).toEqual({ number: 42, isoTime });
  expect(parseRestorePointFileName(file)).toBeNull();
});

it('backup target locations are parsed, formatted and validated', () => {
  expect(parseTarget('/var/backup')).toEqual({ folder: '/var/backup' });
  const spec = parseTarget('s3://acme/a/b/?region=eu-1&endpoint=http://localhost:9000');
  const place = { bucket: 'acme', prefix: 'a/b', region: 'eu-1', endpoint: 'http://localhost:9000' };
  expect(spec).toEqual({ s3: place });
  expect(describeTarget({ s3: place })).toBe('s3://acme/a/b');
  expect(validateTargetSpec(JSON.parse(JSON.stringify(spec)))).toEqual(spec);
  for (const wrong of ['', 's3://', 's3://A', 's3://acme?zone=1', 'http://acme'])
    expect(parseTarget(wrong)).toBeNull();
  for (const wrong of [null, 3, {}, { folder: '' }, { s3: {} }]) expect(validateTargetSpec(wrong)).toBeNull();
});

it('a truncated or invalid backup manifest is rejected with a descriptive message', () => {
  const file: BackupFile = {
    name: 'a.gz',
    kind: 'tail',
    partitions: [0],
    bytes: 1,
    sha256: 'f'.repeat(64),
    rows: 1,
    seq: 0,
  };
  const manifest: Manifest = {
    ...{ format: 1, release: '0', clusterId: 'c', life: 'l', id: 'i', outcome: 'good', reason: '' },
    ...{
      startedAtMs: 1,
      endedAtMs: 2,
      keepUntilMs: 0,
      dataFormat: oldestDataFormat,
      partitionCount: 1,
      highestEpoch: 9,
    },
    ...{ mark: { wallMs: 1 }, partitions: [{ partition: 0, epoch: 1, seq: 1 }], files: [file] },
  };
  const textWith = (changes: object) =>
    Buffer.from(encodeManifest({ ...manifest, ...changes }, crc32)).toString();
  const text = textWith({});
  expect(parseManifest(text, crc32)).toEqual(manifest);
  const rejection = (changed: string) => {
    try {
      parseManifest(changed, crc32);
      return '';
    } catch (error) {
      return error instanceof InvalidMetadataError ? error.message : 'another error';
    }
  };
  expect(rejection(text.slice(0, -1))).toContain('truncated');
  expect(rejection(textWith({ format: 2 }))).toContain('format 2');
  expect(rejection(textWith({ files: [{ ...file, name: '../a' }] }))).toContain('files');
  expect(rejection(textWith({ mark: {} }))).toContain('mark');
});

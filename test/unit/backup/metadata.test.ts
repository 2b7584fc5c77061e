/**
 * Tests the checksums of manifests and restore points, and their parsers on hostile input.
 *
 * @level gate
 */
import { Readable } from 'node:stream';
import { crc32 } from 'node:zlib';
import { describe, expect, it } from '@jest/globals';
import {
  encodeRestorePoint,
  parseRestorePoint,
  type RestorePoint,
} from '../../../core/backup/restore-point.js';
import { encodeManifest, parseManifest, type Manifest } from '../../../core/backup/manifest.js';
import { encodeMetadata, InvalidMetadataError } from '../../../core/backup/metadata-encoding.js';
import { verifyTarget } from '../../../backup/verify/verify-target.js';
import { restorePointFileName } from '../../../core/backup/target-layout.js';
import { sha256Hex, TargetError, type BackupTarget } from '../../../backup/targets/target.js';
import { failedMutations } from '../../support/json-mutations.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

const file = {
  name: 'p000-1-a.sqlite.gz.age',
  partitions: [0],
  bytes: 1,
  sha256: sha256Hex(Buffer.from('x')),
  rows: 1,
};
const manifest: Manifest = {
  ...{ format: 1, release: '0', clusterId: 'c', life: 'l', id: 'i', outcome: 'good', reason: 'K\u00e4se' },
  ...{
    startedAtMs: 1,
    endedAtMs: 2,
    keepUntilMs: 0,
    dataFormat: oldestDataFormat,
    partitionCount: 1,
    highestEpoch: 9,
  },
  ...{ mark: { wallMs: 1 }, partitions: [{ partition: 0, epoch: 1, seq: 1 }] },
  files: [{ ...file, kind: 'partition', seq: 1 }],
};
const restorePoint: RestorePoint = {
  ...{ format: 1, release: '0', number: 1, first: 1, sinceMs: 5, fromEpoch: 1, branch: 0, wallMs: 5 },
  ...{ dataFormat: oldestDataFormat, highestEpoch: 9, partitions: [[1, 50, 0]], files: [file] },
  timeline: 'c/l',
};
const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const paths = {
  manifest: 'c/l/backups/i/manifest.json',
  mark: `c/l/log/${restorePointFileName(1, new Date(5).toISOString(), 'a')}`,
};

/** Adds a valid checksum to a JSON object, unless it is nested too deeply to be serialized. */
function withChecksum(json: string): string {
  try {
    return textOf(encodeMetadata(JSON.parse(json) as object, crc32));
  } catch {
    return json;
  }
}

/** Returns an encrypted backup target whose manifest or restore point has the given content. */
function targetWith(kind: keyof typeof paths, text: string): BackupTarget {
  const files = new Map([
    [`c/l/backups/i/${file.name}`, 'x'],
    [`c/l/log/${file.name}`, 'x'],
    [paths.manifest, textOf(encodeManifest(manifest, crc32))],
    [paths.mark, textOf(encodeRestorePoint(restorePoint, crc32))],
    [paths[kind], text],
  ]);
  return {
    description: 'memory',
    list: () => Readable.from([...files.keys()].map((name) => ({ name, bytes: 1, changedAtMs: 0 }))),
    get: (name) =>
      files.has(name)
        ? Promise.resolve(Readable.from([Buffer.from(files.get(name) ?? '')]))
        : Promise.reject(new TargetError('missing', name)),
    put: () => Promise.reject(new Error('read-only')),
    delete: () => Promise.reject(new Error('read-only')),
  };
}

describe.each([
  {
    kind: 'manifest' as const,
    document: manifest,
    encoded: encodeManifest(manifest, crc32),
    parse: (text) => parseManifest(text, crc32),
  },
  {
    kind: 'mark' as const,
    document: restorePoint,
    encoded: encodeRestorePoint(restorePoint, crc32),
    parse: (text) => parseRestorePoint(text, crc32),
  },
])('$kind', ({ kind, document, encoded, parse }) => {
  const original = parse(textOf(encoded));

  /** Returns whether the text is rejected. Any error other than InvalidMetadataError fails the test. */
  function isRejected(text: string): boolean {
    try {
      parse(text);
      return false;
    } catch (error) {
      if (error instanceof InvalidMetadataError) return true;
      throw error;
    }
  }

  it('backup metadata can be read only with its checksum', () => {
    expect(original).toEqual(document);
    expect(isRejected(JSON.stringify(document))).toBe(true);
  });

  it('backup metadata is written in format 1, with a standard CRC-32 of its compact JSON', () => {
    const { checksum, ...rest } = JSON.parse(textOf(encoded)) as Record<string, unknown>;
    const compact = JSON.stringify(rest).replace('\u00e4', '\\u00e4');
    expect([rest.format, checksum]).toEqual([1, `crc32:${crc32(compact).toString(16).padStart(8, '0')}`]);
  });

  it('the checksum of backup metadata also covers fields that this release does not know', () => {
    const text = textOf(encodeMetadata({ ...document, future: { count: 1 } }, crc32));
    expect([isRejected(text), isRejected(text.replace('"count":1', '"count":3'))]).toEqual([false, true]);
  });

  it('backup metadata is rejected after any truncation, and after any bit flip that changes its meaning', () => {
    const accepted = new Set<string>();
    for (let at = 0; at < encoded.length; at += 1) {
      const flips = [0, 1, 2, 3, 4, 5, 6, 7].map((bit) => encoded.with(at, (encoded[at] ?? 0) ^ (1 << bit)));
      for (const text of [encoded.subarray(0, at), ...flips].map(textOf))
        if (!isRejected(text) && JSON.stringify(parse(text)) !== JSON.stringify(original)) accepted.add(text);
    }
    expect([...accepted]).toEqual([]);
  });

  it('the checksum of backup metadata detects the replacement of any field by any JSON type', async () => {
    const check = (text: string) => isRejected(text) || expect(parse(text)).toEqual(original);
    expect(await failedMutations(JSON.parse(textOf(encoded)), check)).toEqual([]);
  });

  it('backup metadata with a valid checksum never crashes parsing or verification, whatever type a field has', async () => {
    const verify = (text: string) =>
      verifyTarget(targetWith(kind, text), { store: '', backup: '', all: true, workDirectory: '' });
    expect(await verify(textOf(encoded))).toMatchObject({ problems: [] });
    const check = async (json: string) => {
      const text = withChecksum(json);
      const { problems } = await verify(text);
      if (isRejected(text)) expect(problems).not.toEqual([]);
    };
    expect(await failedMutations(document, check)).toEqual([]);
  });
});

/** Test cases that every kind of backup target must pass. */
import { crc32 } from 'node:zlib';
import { expect, it } from '@jest/globals';
import { encodeManifest, type Manifest } from '../../../core/backup/manifest.js';
import { deletionGracePeriodMs, emptyRetentionCounts } from '../../../core/backup/retention.js';
import { BackupReader } from '../../../backup/read/backup-reader.js';
import { findBackups, listBackups } from '../../support/backup-listing.js';
import { pruneBackups } from '../../../backup/retention/prune-backups.js';
import { readEntireFile, type BackupTarget } from '../../../backup/targets/target.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

/** Defines the shared test cases. `open` must return an empty target. */
export function targetCases(open: () => Promise<BackupTarget>, workDirectory: () => string): void {
  it('stores, reads, lists and deletes files', async () => {
    const target = await open();
    const names = ['a/1', 'a/2', 'a/3', 'a/b/4', 'a/b/5', 'ab/6', 'c/7'];
    for (const name of names) await target.put(name, Buffer.from(`content of ${name}`));
    await target.put('a/2', Buffer.from('another'));
    expect((await readEntireFile(target, 'a/2')).toString()).toBe('another');
    expect(await namesIn(target, 'a/')).toEqual(names.slice(0, 5));
    expect(await namesIn(target, 'a')).toEqual(names.slice(0, 6));
    expect(await namesIn(target, 'nothing/')).toEqual([]);
    await target.delete('a/2');
    await target.delete('a/2');
    expect(await namesIn(target, 'a/')).toEqual(['a/1', 'a/3', 'a/b/4', 'a/b/5']);
    await expect(readEntireFile(target, 'a/2')).rejects.toMatchObject({ kind: 'missing' });
  });

  it('reports backups whose manifest is unreadable', async () => {
    const target = await open();
    await target.put('c/life/backups/1/manifest.json', Buffer.from(manifestOf('1', 1)));
    const damaged = 'c/life/backups/2026-01-02T00-00-00Z';
    await target.put(`${damaged}/manifest.json`, Buffer.from(manifestOf('2', 2).slice(0, 40)));
    expect(await findBackups(target)).toMatchObject({
      found: [{ directory: 'c/life/backups/1' }],
      unreadable: [damaged],
    });
  });

  it('deletes a backup in two steps: first its manifest, and two days later its files', async () => {
    const target = await open();
    const at = (id: string) => `c/life/backups/${id}`;
    const ids = ['2026-01-01T00-00-00Z', '2026-01-02T00-00-00Z', '2026-01-03T00-00-00Z'];
    for (const [index, id] of ids.entries()) {
      await target.put(`${at(id)}/p000-1-x.sqlite.gz`, Buffer.from('rows'));
      if (index < 2) await target.put(`${at(id)}/manifest.json`, Buffer.from(manifestOf(id, index)));
    }
    const pruneAndList = (wallMs: number, busy = '') =>
      pruneBackups(target, {
        run: 'r',
        directory: 'c/life',
        wallMs,
        busy,
        keep: emptyRetentionCounts,
        logMs: null,
      });
    const now = Date.now();
    const first = await pruneAndList(now);
    expect(first).toMatchObject({ reason: '', expired: [ids[0]], backups: [{ id: ids[1] }] });
    expect(await namesIn(target, `${at(ids[0] ?? '')}/`)).toHaveLength(2);
    // A restore that was killed must still be able to restart from the expired backup.
    const reader = await BackupReader.open(target, at(ids[0] ?? ''), workDirectory());
    expect(reader.manifest.id).toBe(ids[0]);
    expect(await listBackups(target)).toMatchObject([{ manifest: { id: ids[1] } }]);
    expect(await pruneAndList(now)).toMatchObject({ expired: [], backups: [{ id: ids[1] }] });
    // The third backup has no manifest, and may still be in progress.
    await pruneAndList(now + deletionGracePeriodMs + 60_000, ids[2]);
    expect(await namesIn(target, 'c/')).toEqual([
      `${at(ids[1] ?? '')}/manifest.json`,
      `${at(ids[1] ?? '')}/p000-1-x.sqlite.gz`,
      `${at(ids[2] ?? '')}/p000-1-x.sqlite.gz`,
    ]);
    await pruneAndList(now + deletionGracePeriodMs + 60_000);
    expect(await namesIn(target, `${at(ids[2] ?? '')}/`)).toEqual([]);
  });
}

async function namesIn(target: BackupTarget, prefix: string): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of target.list(prefix)) names.push(name);
  return names.sort();
}

function manifestOf(id: string, startedAtMs: number): string {
  const file = {
    name: 'p000-1-x.sqlite.gz',
    kind: 'partition' as const,
    partitions: [0],
    bytes: 4,
    rows: 1,
    seq: 1,
  };
  const manifest: Manifest = {
    ...{
      format: 1,
      release: '0',
      clusterId: 'c',
      life: 'life',
      id,
      outcome: 'good',
      reason: '',
      startedAtMs,
    },
    ...{
      endedAtMs: 2,
      keepUntilMs: 0,
      dataFormat: oldestDataFormat,
      partitionCount: 1,
      highestEpoch: 1,
      mark: { wallMs: 1 },
    },
    ...{ partitions: [{ partition: 0, epoch: 1, seq: 1 }], files: [{ ...file, sha256: '0'.repeat(64) }] },
  };
  return Buffer.from(encodeManifest(manifest, crc32)).toString();
}

/**
 * Tests the files of the log archive: a worker writes them during client writes, and the tests read them back
 * at each restore point.
 *
 * @level gate
 */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { afterEach, describe, expect, it } from '@jest/globals';
import { encodeManifest } from '../../../core/backup/manifest.js';
import { decodeEntryContent } from '../../../core/protocol/wire/log-entry.js';
import { readArchivedVersions } from '../../../backup/read/key-history.js';
import { BackupCatalog } from '../../../backup/read/backup-catalog.js';
import { BackupFileDownloader } from '../../../backup/read/backup-file-downloader.js';
import { loadEncryptionKeys, withBackupEncryption } from '../../../backup/targets/encrypted-target.js';
import { TargetError, type BackupTarget } from '../../../backup/targets/target.js';
import { generateAgeKeyPair } from '../../../platform/age-encryption.js';
import type { BackupHarness } from './backup-harness.js';
import { bytesOf, textOf } from '../local-store/entries.js';
import { LogArchiveHarness } from './log-archive-harness.js';

const opened: LogArchiveHarness[] = [];

afterEach(() => {
  for (const logged of opened.splice(0)) logged.close();
});

function createHarness(...given: ConstructorParameters<typeof LogArchiveHarness>): LogArchiveHarness {
  const logged = new LogArchiveHarness(...given);
  opened.push(logged);
  return logged;
}

function stateAt(source: BackupHarness, partition: number, throughSeq: number): Record<string, string> {
  const state = new Map<string, string>();
  for (const entry of source.logs.get(partition)?.slice(0, throughSeq) ?? []) {
    const { kind, key, value } = decodeEntryContent(entry);
    if (kind === 'delete') state.delete(textOf(key));
    else state.set(textOf(key), `${entry.seq} ${textOf(value)}`);
  }
  return Object.fromEntries(state);
}

it('a full backup and the log archive together restore the state at every restore point', async () => {
  const logged = createHarness(1_500);
  const { source } = logged;
  const write = (count: number) => {
    for (let at = 0; at < count; at += 1) {
      const kind = at % 5 === 3 ? 'delete' : 'put';
      source.write(at % 2, { key: `key-${(at * 7) % 13}`, kind, value: 'x'.repeat(at) });
    }
  };
  write(20);
  for (const partition of [0, 1]) source.apply(partition);
  logged.follow(0, 1);
  await logged.takeRestorePoint();
  await logged.backUp();
  const instants = new Map<number, number[]>();
  for (let round = 0; round < 4; round += 1) {
    write(11 * round);
    const lengths = [0, 1].map((partition) => source.logs.get(partition)?.length ?? 0);
    instants.set(await logged.takeRestorePoint(), lengths);
  }
  for (const [at, lengths] of instants)
    for (const partition of [0, 1])
      expect(await logged.restored(partition, at)).toEqual(
        stateAt(source, partition, lengths[partition] ?? 0),
      );
  const latest = [...instants].at(-1)?.[1][1] ?? 0;
  expect(await logged.restored(1)).toEqual(stateAt(source, 1, latest));
  const outside = [...instants.keys()].at(-1) ?? 0;
  await expect(logged.restored(0, outside + 1)).rejects.toThrow(/cannot be restored.*from .* to/);
  // Reading leaves no temporary files behind.
  expect(readdirSync(source.directory).filter((name) => /^(log|backup)-/.test(name))).toEqual([]);
});

it('a restore ignores entries beyond a restore point that a rollback has replaced', async () => {
  const logged = createHarness(1e6);
  const { source } = logged;
  const write = (...keys: string[]) => keys.forEach((key) => source.write(0, { key, idempotencyKey: key }));
  write('base');
  source.apply(0);
  logged.follow(0);
  await logged.takeRestorePoint();
  await logged.backUp();
  write('in the point', 'kept', 'lost', 'also lost');
  const before = await logged.takeRestorePoint(0, [{ partition: 0, seq: 2 }]);

  source.logs.get(0)?.splice(3);
  logged.restart();
  write('new', 'newer', 'newest');
  logged.followAfter(2, 0);
  const after = await logged.takeRestorePoint();

  expect(await logged.restored(0, before)).toEqual(stateAt(source, 0, 2));
  expect(await logged.restored(0, after)).toEqual(stateAt(source, 0, 6));
});

it('the lookup of the latest restore point includes the positions of the latest complete backup', async () => {
  const logged = createHarness(1e6);
  const { source } = logged;
  source.write(0, {});
  logged.follow(0);
  await logged.takeRestorePoint();
  expect(await logged.findLatest()).toMatchObject({ partitions: [{ seq: 1 }], backupPositions: [] });
  source.write(0, {});
  source.apply(0);
  await logged.backUp();
  expect(await logged.findLatest()).toMatchObject({
    partitions: [{ seq: 1 }],
    backupPositions: [{ partition: 0, epoch: 5, seq: 2 }],
  });
});

describe('the lookup of the latest restore point', () => {
  /** Writes a restore point at 5-10, and manifests without a pointer to them. Returns the reported positions. */
  async function lookUp(
    ...backups: [highestEpoch: number, epoch: number, seq: number, outcome?: 'partial'][]
  ) {
    const logged = createHarness(1e6);
    const { source } = logged;
    for (let count = 0; count < 10; count += 1) source.write(0, {});
    logged.follow(0);
    await logged.takeRestorePoint();
    for (const [index, [highestEpoch, epoch, seq, outcome]] of backups.entries()) {
      const id = `2030-01-0${index + 1}T00-00-00Z`;
      const partitions = [{ partition: 0, epoch, seq }];
      const manifest = { ...source.manifest(new Map(), []), id, highestEpoch, partitions };
      const content = encodeManifest({ ...manifest, outcome: outcome ?? 'good' }, crc32);
      await source.target.put(`c/life/backups/${id}/manifest.json`, content);
    }
    return (await logged.findLatest())?.backupPositions.map(({ epoch, seq }) => `${epoch}-${seq}`);
  }

  it('finds a backup whose writer failed before it updated the pointer', async () => {
    expect(await lookUp([5, 5, 12])).toEqual(['5-12']);
  });

  it('finds an undone backup behind one that followed the rollback', async () => {
    expect(await lookUp([5, 5, 11], [5, 5, 12], [9, 9, 14])).toEqual(['9-14', '5-12']);
  });

  it('finds a backup of a later epoch whose log is shorter', async () => {
    expect(await lookUp([9, 9, 8])).toEqual(['9-8']);
  });

  it('looks past a partial backup, and omits the backups that the point includes', async () => {
    expect(await lookUp([3, 3, 4], [5, 5, 10], [5, 5, 12], [5, 5, 3, 'partial'])).toEqual(['5-12']);
  });
});

it('the log archive is encrypted with the same key as full backups', async () => {
  const { recipient, identity } = await generateAgeKeyPair();
  const logged = createHarness(1e6, undefined, [recipient]);
  const { source } = logged;
  source.write(0, { key: 'users/42', value: 'Ada Lovelace' });
  source.apply(0);
  logged.follow(0);
  await logged.takeRestorePoint();
  await logged.backUp();
  source.write(0, { key: 'users/43', value: 'Grace Hopper' });
  const at = await logged.takeRestorePoint();
  const { description } = source.target;
  const names = readdirSync(description, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => /\.(age|json|gz)$/.test(name));
  expect(files.filter((name) => name.includes('/log/')).length).toBeGreaterThan(3);
  for (const name of files)
    expect(readFileSync(path.join(description, name), 'latin1')).not.toMatch(/users\/4|Lovelace|Hopper/);
  const reading = withBackupEncryption(
    source.target,
    loadEncryptionKeys([], { KVORUM_BACKUP_IDENTITY: identity }),
  );
  expect(await logged.restored(0, at, reading)).toEqual({
    'users/42': '1 Ada Lovelace',
    'users/43': '2 Grace Hopper',
  });
  await expect(logged.restored(0, at)).rejects.toThrow('is encrypted');
});

it('log archiving resumes at the oldest remaining entry if log compaction deleted entries before they were archived', async () => {
  const logged = createHarness(1e6);
  const { source } = logged;
  for (let count = 0; count < 5; count += 1) source.write(0, {});
  logged.follow(0);
  await logged.takeRestorePoint();
  for (let count = 0; count < 9; count += 1) source.write(0, {});
  source.trimmed.set(0, 11);
  expect(await logged.waitForReports('following', 2)).toMatchObject([
    { items: [{ partition: 0, seq: 0 }] },
    { items: [{ partition: 0, seq: 11 }] },
  ]);
  await logged.takeRestorePoint(11);
  expect((await logged.waitForReports('stored')).at(-1)?.ranges).toEqual([
    { partition: 0, afterSeq: 11, throughSeq: 14 },
  ]);
});

it('log archiving limits buffering while the backup target is unavailable, and resumes when it recovers', async () => {
  let isUnreachable = true;
  const stored = new Map<string, Uint8Array>();
  const target = {
    description: 'a target',
    put(name: string, content: Uint8Array) {
      if (isUnreachable) return Promise.reject(new TargetError('refused', 'disk full'));
      stored.set(name, content);
      return Promise.resolve();
    },
    get: (name: string) => Promise.resolve([stored.get(name)] as never),
  } as Partial<BackupTarget> as BackupTarget;
  const logged = createHarness(1_000, target);
  const { source } = logged;
  logged.source.write(0, {});
  logged.follow(0);
  let read = 0;
  const readHistory = source.readHistory.bind(source);
  source.readHistory = (partition, past, done) =>
    readHistory(partition, past, (outcome) => {
      if (outcome.type === 'found') for (const { bytes } of outcome.entries) read += bytes.length;
      done(outcome);
    });
  for (let count = 0; count < 400; count += 1) {
    source.write(0, { value: 'x'.repeat(100_000) });
    logged.run.feed();
    await nextTurn();
  }
  expect(await logged.waitForReports('delayed')).not.toEqual([]);
  expect(read).toBeLessThan(10 * 1024 * 1024);
  isUnreachable = false;
  await logged.takeRestorePoint();
  expect(stored.size).toBeGreaterThan(2);
});

it('the log archive returns the version history of a key, latest first and without duplicates from overlapping files', async () => {
  const logged = createHarness(1e6);
  const { source } = logged;
  for (const value of ['one', 'two']) source.write(0, { key: 'page', value });
  source.write(0, { key: 'other' });
  logged.follow(0);
  await logged.takeRestorePoint();
  logged.follow(0);
  source.write(0, { key: 'page', kind: 'delete' });
  await logged.takeRestorePoint();
  const found = [];
  const work = path.join(source.directory, 'work');
  const catalog = await BackupCatalog.open(source.target);
  for await (const version of readArchivedVersions(catalog, { store: '' }, bytesOf('page'), work))
    found.push([version.seq, version.isDelete, textOf(version.value)]);
  expect(found).toEqual([
    [4, true, ''],
    [2, false, 'two'],
    [1, false, 'one'],
  ]);
});

it('the version history omits entries that a rollback has undone', async () => {
  const logged = createHarness(1e6);
  const { source } = logged;
  const history = async () => {
    const found = [];
    const catalog = await BackupCatalog.open(source.target);
    const work = path.join(source.directory, 'work');
    for await (const { value } of readArchivedVersions(catalog, { store: '' }, bytesOf('page'), work))
      found.push(textOf(value));
    return found;
  };
  for (const value of ['kept', 'undone']) source.write(0, { key: 'page', value });
  logged.follow(0);
  await logged.takeRestorePoint(0, [{ partition: 0, seq: 1 }]);
  expect(await history()).toEqual(['kept']);

  source.logs.get(0)?.splice(1);
  logged.restart();
  source.write(0, { key: 'other' });
  source.write(0, { key: 'page', value: 'new' });
  logged.followAfter(1, 0);
  await logged.takeRestorePoint();
  expect(await history()).toEqual(['new', 'kept']);
});

it('a fetched log archive file is rejected if its hash does not match', async () => {
  const logged = createHarness(1e6);
  logged.source.write(0, {});
  logged.source.apply(0);
  logged.follow(0);
  await logged.takeRestorePoint();
  const [file] = logged.restorePoints[0]?.files ?? [];
  const { target, directory } = logged.source;
  const changed = { name: file?.name ?? '', bytes: 1, sha256: '0'.repeat(64) };
  const fetched = new BackupFileDownloader(target, 'c/life/log', path.join(directory, 'work'));
  await expect(fetched.file(changed)).rejects.toThrow('hash does not match');
  await fetched.close();
});

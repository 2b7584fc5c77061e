/** @level full */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { quarantineLocalStore, type LocalStore } from '../../../node/storage/open-local-store.js';
import { append, bytesOf, entries, entry, promise, corruptEntry, sync, textOf } from './entries.js';
import {
  apply,
  checkpoint,
  crashImage,
  open,
  createTempDirectory,
  read,
  removeTempDirectory,
  submitDone,
} from './temp-directory.js';
import { until } from '../../support/until.js';

function valueOf(store: LocalStore, partition: number, key: string): string | null {
  const row = store.table.get(partition, bytesOf(key));
  if (row === 'corrupt') throw new Error('corrupt');
  return row === null ? null : textOf(row.value);
}

describe('openStore', () => {
  let directory: string;
  const others: string[] = [];
  beforeEach(() => {
    directory = createTempDirectory();
  });
  afterEach(() => {
    for (const one of [directory, ...others.splice(0)]) removeTempDirectory(one);
  });

  function imageOf(source: string): string {
    const image = crashImage(source);
    others.push(image);
    return image;
  }

  /**
   * Writes five entries to partition 1. Three are known to be committed, and two are durable in the table.
   */
  async function fill(store: LocalStore): Promise<void> {
    await submitDone(store, [promise(1, 5), sync(1, 5), append(1, 5, entries(5, 1, 5))]);
    await apply(store, 1, entries(5, 1, 2));
    await checkpoint(store);
    await submitDone(store, [
      { type: 'recordCommits', commits: [{ partition: 1, seq: 3, acks: [] }] },
      promise(2, 1),
    ]);
  }

  it('creates a local store, and increments its boot count when it is reopened', async () => {
    const first = await open(directory);
    expect(first.recovered).toMatchObject({
      storeId: 'a1',
      bootCount: 1,
      leaseMs: 0,
      ring: null,
      replicas: [],
    });
    await first.close();
    const second = await open(directory, { newStoreId: 'b2' });
    expect(second.recovered).toMatchObject({ storeId: 'a1', bootCount: 2 });
    await second.close();
  });

  it('opens without data loss while other connections read its files', async () => {
    const store = await open(directory);
    await fill(store);
    const image = imageOf(directory);
    await store.close();
    const readers = ['log.db', 'table.db'].map((name) => new Database(path.join(image, name)));
    for (const reader of readers) reader.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    const again = await open(image);
    await submitDone(again, [promise(1, 6)]);
    await again.close();
    for (const reader of readers) reader.close();
    const last = await open(image);
    expect(last.recovered.replicas).toMatchObject([{ partition: 1, promisedEpoch: 6, lastSeq: 5 }, {}]);
    expect(valueOf(last, 1, 'key-1')).not.toBeNull();
    await last.close();
  });

  it('follows a symlink to a log on another disk', async () => {
    await (await open(directory)).close();
    const disk = createTempDirectory();
    others.push(disk);
    renameSync(path.join(directory, 'log.db'), path.join(disk, 'log.db'));
    symlinkSync(path.join(disk, 'log.db'), path.join(directory, 'log.db'));
    const store = await open(directory);
    await submitDone(store, [promise(1, 5)]);
    await store.close();
    const again = await open(directory);
    expect(again.recovered.replicas).toMatchObject([{ partition: 1, promisedEpoch: 5 }]);
    await again.close();
  });

  it.each(['closed', 'crashed'])('recovers all data without applying entries after it %s', async (how) => {
    const store = await open(directory);
    await fill(store);
    const image = imageOf(directory);
    await store.close();
    const again = await open(how === 'closed' ? directory : image);
    expect(again.recovered.replicas).toMatchObject([
      {
        partition: 1,
        promisedEpoch: 5,
        syncedEpoch: 5,
        baseSeq: 0,
        lastSeq: 5,
        commitSeq: 3,
        appliedSeq: 2,
      },
      { partition: 2, promisedEpoch: 1, syncedEpoch: 0, lastSeq: 0, appliedSeq: 0, tail: [] },
    ]);
    expect(again.recovered.replicas[0]?.tail.map(({ seq }) => seq)).toEqual([3, 4, 5]);
    expect(valueOf(again, 1, 'key-2')).toBe('value-2');
    expect(valueOf(again, 1, 'key-3')).toBeNull();
    expect((await read(again, 1, 2)).map(({ seq }) => seq)).toEqual([2, 3, 4, 5]);
    await submitDone(again, [append(1, 5, entries(5, 6, 6))]);
    await again.close();
  });

  it('allows repeated and concurrent calls to close', async () => {
    const store = await open(directory);
    await Promise.all([store.close(), store.close()]);
    await store.close();
    const again = await open(directory);
    expect(again.recovered.bootCount).toBe(2);
    await again.close();
  });

  it('allows only one process to open the data directory', async () => {
    const store = await open(directory);
    await expect(open(directory)).rejects.toMatchObject({ name: 'DataDirectoryLockedError' });
    expect(() => quarantineLocalStore(directory, 'c', '')).toThrow('in use');
    await store.close();
    await (await open(directory)).close();
  });

  it('rejects the files of another cluster', async () => {
    await (await open(directory)).close();
    await expect(open(directory, { clusterId: 'other' })).rejects.toMatchObject({
      name: 'StoreIdentityMismatchError',
    });
    await (await open(directory)).close();
  });

  it.each(['log.db', 'table.db'])(
    'reports data loss when %s is missing, until the local store is quarantined',
    async (name) => {
      const store = await open(directory);
      await fill(store);
      await store.close();
      rmSync(path.join(directory, name));
      await expect(open(directory, { newStoreId: 'b2' })).rejects.toMatchObject({ name: 'DataLossError' });
      expect(quarantineLocalStore(directory, 'c', '')).toHaveLength(1);
      const fresh = await open(directory, { newStoreId: 'b2' });
      expect(fresh.recovered).toMatchObject({ storeId: 'b2', bootCount: 1, replicas: [] });
      await fresh.close();
    },
  );

  it('refuses to create new database files if WAL files of deleted databases remain in the directory', async () => {
    const store = await open(directory);
    await fill(store);
    const image = imageOf(directory);
    await store.close();
    for (const name of ['log.db', 'table.db']) rmSync(path.join(image, name));
    await expect(open(image, { newStoreId: 'b2' })).rejects.toThrow('its write-ahead log exists');
    expect(quarantineLocalStore(image, 'c', '').map((file) => path.basename(file))).toEqual([
      'log.db.disowned-1-wal',
      'table.db.disowned-1-wal',
    ]);
    await (await open(image, { newStoreId: 'b2' })).close();
  });

  it('leaves previously quarantined database files in place when it creates new ones', async () => {
    for (const newStoreId of ['a1', 'b2', 'c3']) {
      await (await open(directory, { newStoreId })).close();
      quarantineLocalStore(directory, 'c', '');
    }
    for (const number of [1, 2, 3]) {
      expect(existsSync(path.join(directory, `log.db.disowned-${number}`))).toBe(true);
      expect(existsSync(path.join(directory, `table.db.disowned-${number}`))).toBe(true);
    }
  });

  it('reports data loss when the log file or the table file is outdated or belongs to another local store', async () => {
    const store = await open(directory);
    await fill(store);
    const older = imageOf(directory);
    await submitDone(store, [append(1, 5, entries(5, 6, 9))]);
    await apply(store, 1, entries(5, 3, 9));
    await checkpoint(store);
    await submitDone(store, [{ type: 'trim', partition: 1, throughSeq: 8 }]);
    await store.close();

    const otherDirectory = createTempDirectory();
    others.push(otherDirectory);
    await (await open(otherDirectory, { newStoreId: 'x9' })).close();
    for (const [name, source] of [
      ['table.db', otherDirectory],
      ['table.db', older],
      ['log.db', older],
    ] as const) {
      const mixed = imageOf(directory);
      rmSync(path.join(mixed, `${name}-wal`), { force: true });
      cpSync(path.join(source, name), path.join(mixed, name));
      const wal = path.join(source, `${name}-wal`);
      if (existsSync(wal)) cpSync(wal, path.join(mixed, `${name}-wal`));
      await expect(open(mixed)).rejects.toMatchObject({ name: 'DataLossError' });
    }
    await (await open(directory)).close();
  });

  it('recreates a local store whose creation was interrupted', async () => {
    await (await open(directory)).close();
    renameSync(path.join(directory, 'log.db'), path.join(directory, 'log.db.new'));
    const store = await open(directory, { newStoreId: 'b2' });
    expect(store.recovered).toMatchObject({ storeId: 'b2', bootCount: 1 });
    await store.close();
  });

  it.each([
    ['before the log switched', false, 'old-1'],
    ['after the log switched', true, 'new-1'],
  ])('installs or discards a fully staged snapshot after a crash %s', async (_title, switched, expected) => {
    const source = await open(directory);
    await submitDone(source, [promise(1, 5), sync(1, 5, 0, [entry(5, 1, { key: 'new-1' })])]);
    await apply(source, 1, [entry(5, 1, { key: 'new-1' })]);
    const copy = await new Promise<{ handle: number; atSeq: number }>((done) =>
      source.table.openSnapshot(1, done),
    );
    const chunk = await new Promise<{ rows: Uint8Array; last: boolean }>((done) =>
      source.table.readSnapshot(copy.handle, 1e6, (read) => read !== 'corrupt' && done(read)),
    );
    source.table.closeSnapshot(copy.handle);
    await source.close();

    const target = createTempDirectory();
    others.push(target);
    const store = await open(target, { newStoreId: 'b2' });
    await submitDone(store, [promise(1, 4), sync(1, 4, 0, [entry(4, 1, { key: 'old-1' })])]);
    await apply(store, 1, [entry(4, 1, { key: 'old-1' })]);
    const outcome = await new Promise((done) =>
      store.table.stage(1, { number: 9, atSeq: copy.atSeq, chunk: 0, ...chunk }, done),
    );
    expect([outcome, chunk.last]).toEqual(['staged', true]);
    const base = { type: 'sync', partition: 1, epoch: 5, cutTo: 1, epochStarts: [], entries: [] } as const;
    if (switched) {
      await submitDone(store, [{ ...base, epochStarts: [], entries: [], snapshot: { number: 9, atSeq: 1 } }]);
    }
    const image = imageOf(target);
    await store.close();
    const again = await open(image);
    expect(valueOf(again, 1, expected)).toBe('value-1');
    expect(valueOf(again, 1, switched ? 'old-1' : 'new-1')).toBeNull();
    expect(again.recovered.replicas[0]).toMatchObject({
      appliedSeq: 1,
      lastSeq: 1,
      baseSeq: switched ? 1 : 0,
    });
    await again.close();
    const partly = new Database(path.join(image, 'table.db'), { readonly: true });
    expect(partly.prepare('SELECT count(*) FROM stages').pluck().get()).toBe(0);
    partly.close();
  });

  it('reports a corrupt table row that the background corruption scan finds', async () => {
    const found: (number | null)[] = [];
    const store = await open(directory, {
      scrubRowsPerSecond: 10_000,
      onCorruption: (one) => found.push(one),
    });
    await submitDone(store, [promise(1, 5), sync(1, 5, 0, entries(5, 1, 9))]);
    await apply(store, 1, entries(5, 1, 9));
    const other = new Database(path.join(directory, 'table.db'));
    other.prepare("UPDATE rows SET value = x'00' WHERE seq = 4").run();
    other.close();
    await until(() => found.length > 0);
    expect(found[0]).toBe(1);
    expect(store.table.get(1, bytesOf('key-4'))).toBe('corrupt');
    expect(store.table.get(1, bytesOf('key-5'))).toMatchObject({ version: { epoch: 5, seq: 5 } });
    await store.close();
  });

  it('discards corrupt replication log entries when the database files are reopened', async () => {
    const failures: Error[] = [];
    const store = await open(directory, { onFailure: (error) => failures.push(error) });
    await fill(store);
    await submitDone(store, [promise(3, 5), sync(3, 5, 0, entries(5, 1, 2))]);
    await apply(store, 3, entries(5, 1, 2));
    const other = new Database(path.join(directory, 'log.db'));
    corruptEntry(other, 1, 4);
    corruptEntry(other, 3, 1);
    other.close();
    void read(store, 1, 1);
    await until(() => failures.length > 0);
    expect(failures[0]).toMatchObject({
      name: 'StorageError',
      message: expect.stringContaining('corrupt'),
    });
    await store.close();

    const again = await open(directory);
    expect(again.recovered.replicas).toMatchObject([
      { partition: 1, lostLog: true, promisedEpoch: 5, syncedEpoch: 0, lastSeq: 0, appliedSeq: 0 },
      { partition: 2, lostLog: false },
      { partition: 3, lostLog: false, syncedEpoch: 5, baseSeq: 1, lastSeq: 2, appliedSeq: 2 },
    ]);
    expect(valueOf(again, 3, 'key-1')).toBe('value-1');
    await again.close();
  });

  it('keeps the stored keys of a replica whose log is corrupt until the replica is rebuilt from a snapshot', async () => {
    const store = await open(directory);
    await fill(store);
    const image = imageOf(directory);
    await store.close();
    const log = new Database(path.join(image, 'log.db'));
    corruptEntry(log, 1, 4);
    log.close();
    const emptied = { partition: 1, lostLog: true, syncedEpoch: 0, lastSeq: 0, leftSeq: 2 };
    for (let start = 1; start <= 2; start += 1) {
      const again = await open(image);
      expect(again.recovered.replicas).toMatchObject([emptied, { partition: 2 }]);
      expect(valueOf(again, 1, 'key-1')).toBe('value-1');
      await again.close();
    }
    const filled = await open(image);
    const chunk = { number: 7, atSeq: 5, chunk: 0, rows: new Uint8Array(0), last: true };
    await new Promise((done) => filled.table.stage(1, chunk, done));
    const copy = { number: 7, atSeq: 5 };
    const log6 = { epoch: 6, cutTo: 5, epochStarts: [{ epoch: 6, firstSeq: 6 }], entries: [] };
    await submitDone(filled, [{ type: 'sync', partition: 1, ...log6, snapshot: copy }]);
    await filled.close();
    const whole = await open(image);
    expect(whole.recovered.replicas[0]).toMatchObject({ lostLog: false, lastSeq: 5, appliedSeq: 5 });
    expect(valueOf(whole, 1, 'key-1')).toBeNull();
    await whole.close();
  });

  it('lets another process query its files with SQLite while it is open', async () => {
    const store = await open(directory);
    await fill(store);
    const query = (file: string, sql: string) => {
      const program = `const D = require('better-sqlite3');
        console.log(JSON.stringify(new D(process.argv[1], { readonly: true }).prepare(process.argv[2]).all()))`;
      return JSON.parse(
        execFileSync(process.execPath, ['-e', program, path.join(directory, file), sql]).toString(),
      ) as unknown;
    };
    expect(query('log.db', 'SELECT partition, seq, key, value FROM entries WHERE seq = 5')).toEqual([
      { partition: 1, seq: 5, key: 'key-5', value: 'value-5' },
    ]);
    expect(query('table.db', 'SELECT key, value FROM entries')).toEqual([
      { key: 'key-1', value: 'value-1' },
      { key: 'key-2', value: 'value-2' },
    ]);
    await store.close();
  });
});

/**
 * Tests quarantined local stores: listing them, deleting them, and unquarantining them.
 *
 * @level full
 */
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { quarantineLocalStore } from '../../../node/storage/open-local-store.js';
import { deleteQuarantinedStore, listQuarantinedStores } from '../../../node/storage/quarantine.js';
import {
  requestUnquarantine,
  unquarantine,
  runPendingUnquarantine,
} from '../../../node/storage/unquarantine.js';
import { createTempDirectory, open, removeTempDirectory } from './temp-directory.js';

let directory = '';
beforeEach(() => {
  directory = createTempDirectory('memory');
});
afterEach(() => removeTempDirectory(directory));

/** Creates local stores for worker `w` and quarantines all but the last. */
async function fill(...storeIds: string[]): Promise<void> {
  for (const [index, newStoreId] of storeIds.entries()) {
    if (index > 0) quarantineLocalStore(directory, 'c', 'w');
    await (await open(directory, { newStoreId, boot: { worker: 'w', bootId: `run-${newStoreId}` } })).close();
  }
}

async function present(): Promise<string> {
  const store = await open(directory, { newStoreId: 'new' });
  await store.close();
  return store.recovered.storeId;
}

describe('quarantined local stores', () => {
  it('are listed oldest first, with their size and whether they are retained', async () => {
    await fill('a1', 'b2');
    quarantineLocalStore(directory, 'c', 'w', 'kept');
    const found = await listQuarantinedStores(directory);
    expect(found.map(({ number, isRetained: isKept }) => [number, isKept])).toEqual([
      [1, false],
      [2, true],
    ]);
    for (const { bytes } of found) expect(bytes).toBeGreaterThan(8_192);
  });

  it('can be deleted by number, unless they are retained for manual review', async () => {
    await fill('a1', 'b2', 'c3');
    quarantineLocalStore(directory, 'c', 'w', 'kept');
    await deleteQuarantinedStore(directory, 1);
    await deleteQuarantinedStore(directory, 3);
    expect((await listQuarantinedStores(directory)).map(({ number }) => number)).toEqual([2, 3]);
  });

  it('get a number higher than that of any existing quarantined store', async () => {
    await fill('a1', 'b2', 'c3');
    await deleteQuarantinedStore(directory, 1);
    quarantineLocalStore(directory, 'c', 'w');
    expect((await listQuarantinedStores(directory)).map(({ number }) => number)).toEqual([2, 3]);
  });
});

describe('recovery from a crash while a local store is being moved into or out of quarantine', () => {
  /** Simulates a crash after only the first file of a local store was renamed. */
  function interrupt(from: string, to: string, note: string): void {
    renameSync(path.join(directory, from), path.join(directory, to));
    writeFileSync(path.join(directory, note), '');
  }

  it('finishes moving both database files into quarantine', async () => {
    await fill('a1', 'b2');
    interrupt('log.db', 'log.db.kept-2', 'put-aside-kept-2');
    expect(await present()).toBe('new');
    expect(
      (await listQuarantinedStores(directory)).map(({ number, isRetained: isKept }) => [number, isKept]),
    ).toEqual([
      [1, false],
      [2, true],
    ]);
    expect(unquarantine(directory, 2)).toMatchObject({ number: 2 });
    expect(await present()).toBe('b2');
  });

  it('leaves the local store in place if the crash happened before any file was renamed', async () => {
    await fill('a1');
    writeFileSync(path.join(directory, 'put-aside-kept-1'), '');
    expect(await present()).toBe('a1');
    expect(quarantineLocalStore(directory, 'c', 'w').map((file) => path.basename(file))).toEqual([
      'log.db.disowned-1',
      'table.db.disowned-1',
    ]);
    expect(readdirSync(directory).filter((name) => name.startsWith('put-aside'))).toEqual([]);
  });

  it('finishes an interrupted restore from quarantine', async () => {
    await fill('a1', 'b2');
    quarantineLocalStore(directory, 'c', 'w');
    interrupt('table.db.disowned-1', 'table.db', 'take-back-1');
    expect(runPendingUnquarantine(directory)).toEqual({ number: 1, quarantinedFiles: [] });
    expect(await present()).toBe('a1');
    expect(runPendingUnquarantine(directory)).toBeNull();
  });
});

describe('restoring a local store from quarantine', () => {
  it('swaps the active local store with the latest or the specified quarantined one', async () => {
    await fill('a1', 'b2', 'c3');
    expect(unquarantine(directory, null)).toMatchObject({ number: 2 });
    expect(await present()).toBe('b2');
    expect(unquarantine(directory, 1)).toMatchObject({ number: 1 });
    expect(await present()).toBe('a1');
    // No data is lost: the third local store was quarantined first.
    expect(unquarantine(directory, 3)).toMatchObject({ number: 3 });
    expect(await present()).toBe('c3');
  });

  it('works when there is no active local store', async () => {
    await fill('a1');
    quarantineLocalStore(directory, 'c', 'w', 'kept');
    expect(unquarantine(directory, null)).toEqual({ number: 1, quarantinedFiles: [] });
    expect(await present()).toBe('a1');
  });

  it('fails while a process holds the data directory', async () => {
    await fill('a1', 'b2');
    const running = await open(directory);
    expect(() => unquarantine(directory, null)).toThrow('in use');
    await running.close();
    expect(await present()).toBe('b2');
  });

  it('is deferred until the next start if the worker is running', async () => {
    await fill('a1', 'b2', 'c3');
    const running = await open(directory);
    expect(requestUnquarantine(directory, 2)).toBe(2);
    expect(requestUnquarantine(directory, 1)).toBe(1);
    expect(() => runPendingUnquarantine(directory)).toThrow('in use');
    await running.close();
    expect(runPendingUnquarantine(directory)).toMatchObject({ number: 1 });
    expect(await present()).toBe('a1');
    expect(runPendingUnquarantine(directory)).toBeNull();
    expect(requestUnquarantine(directory, null)).toBe(3);
    await deleteQuarantinedStore(directory, 3);
    expect(() => runPendingUnquarantine(directory)).toThrow('available: 2');
    expect(runPendingUnquarantine(directory)).toBeNull();
    expect(await present()).toBe('a1');
  });

  it('does not modify a directory that is not a worker’s data directory', () => {
    expect(() => unquarantine(directory, null)).toThrow('the data directory of a single worker');
    expect(readdirSync(directory)).toEqual([]);
  });

  it.each([
    ['worker', 'c', 'other'],
    ['cluster', 'other', 'w'],
  ])('rejects the files of another %s without changing anything', async (_title, clusterId, worker) => {
    await (await open(directory, { clusterId, boot: { worker, bootId: 'r' } })).close();
    quarantineLocalStore(directory, clusterId, worker);
    await (await open(directory, { newStoreId: 'b2', boot: { worker: 'w', bootId: 'r' } })).close();
    const before = readdirSync(directory);
    expect(() => unquarantine(directory, null)).toThrow(/other/);
    expect(readdirSync(directory)).toEqual(before);
    expect(await present()).toBe('b2');
  });

  it('fails while another connection has locked the quarantined files', async () => {
    await fill('a1', 'b2');
    const quarantined = path.join(directory, 'log.db.disowned-1');
    const shell = new Database(quarantined);
    shell.exec('BEGIN IMMEDIATE');
    expect(() => unquarantine(directory, 1)).toThrow('quarantined store 1 is locked by');
    shell.close();
    expect(unquarantine(directory, 1)).toMatchObject({ number: 1 });
    expect(await present()).toBe('a1');
  });

  it('rejects a missing, incomplete or unreadable local store', async () => {
    await fill('a1', 'b2', 'c3');
    expect(() => unquarantine(path.join(directory, 'none'), null)).toThrow('does not exist');
    expect(existsSync(path.join(directory, 'none'))).toBe(false);
    expect(() => unquarantine(directory, 7)).toThrow('available: 1, 2');
    renameSync(path.join(directory, 'table.db.disowned-1'), path.join(directory, 'elsewhere'));
    expect(() => unquarantine(directory, 1)).toThrow('available: 2');
    writeFileSync(path.join(directory, 'log.db.disowned-2'), 'no database');
    expect(() => unquarantine(directory, 2)).toThrow('cannot be read');
    expect(await present()).toBe('c3');
  });
});

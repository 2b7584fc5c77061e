/** Tests quarantined local stores: listing them, deleting them, and unquarantining them. */
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { putStoreAside } from '../../node/storage/open-store.js';
import { deletePutAside, findPutAside } from '../../node/storage/put-aside.js';
import { askToTakeBack, takeBack, takeBackAsAsked } from '../../node/storage/take-back.js';
import { newFolder, open, removeFolder } from './folder.js';

let folder = '';
beforeEach(() => {
  folder = newFolder('memory');
});
afterEach(() => removeFolder(folder));

/** Creates local stores for worker `w` and quarantines all but the last. */
async function fill(...storeIds: string[]): Promise<void> {
  for (const [index, newStoreId] of storeIds.entries()) {
    if (index > 0) putStoreAside(folder, 'c', 'w');
    await (await open(folder, { newStoreId, run: { worker: 'w', runId: `run-${newStoreId}` } })).close();
  }
}

async function present(): Promise<string> {
  const store = await open(folder, { newStoreId: 'new' });
  await store.close();
  return store.recovered.storeId;
}

describe('quarantined local stores', () => {
  it('are listed oldest first, with their size and whether they are retained', async () => {
    await fill('a1', 'b2');
    putStoreAside(folder, 'c', 'w', 'kept');
    const found = await findPutAside(folder);
    expect(found.map(({ number, isKept }) => [number, isKept])).toEqual([
      [1, false],
      [2, true],
    ]);
    for (const { bytes } of found) expect(bytes).toBeGreaterThan(8_192);
  });

  it('are deleted by number, unless they are retained', async () => {
    await fill('a1', 'b2', 'c3');
    putStoreAside(folder, 'c', 'w', 'kept');
    await deletePutAside(folder, 1);
    await deletePutAside(folder, 3);
    expect((await findPutAside(folder)).map(({ number }) => number)).toEqual([2, 3]);
  });

  it('are numbered above all existing ones, so that the latest has the highest number', async () => {
    await fill('a1', 'b2', 'c3');
    await deletePutAside(folder, 1);
    putStoreAside(folder, 'c', 'w');
    expect((await findPutAside(folder)).map(({ number }) => number)).toEqual([2, 3]);
  });
});

describe('crash between the two file renames', () => {
  /** Simulates a crash after only the first file of a local store was renamed. */
  function interrupt(from: string, to: string, note: string): void {
    renameSync(path.join(folder, from), path.join(folder, to));
    writeFileSync(path.join(folder, note), '');
  }

  it('completes the quarantine, so that no part of a retained store becomes deletable', async () => {
    await fill('a1', 'b2');
    interrupt('log.db', 'log.db.kept-2', 'put-aside-kept-2');
    expect(await present()).toBe('new');
    expect((await findPutAside(folder)).map(({ number, isKept }) => [number, isKept])).toEqual([
      [1, false],
      [2, true],
    ]);
    expect(takeBack(folder, 2)).toMatchObject({ number: 2 });
    expect(await present()).toBe('b2');
  });

  it('ignores the marker file if no file was renamed', async () => {
    await fill('a1');
    writeFileSync(path.join(folder, 'put-aside-kept-1'), '');
    expect(await present()).toBe('a1');
    expect(putStoreAside(folder, 'c', 'w').map((file) => path.basename(file))).toEqual([
      'log.db.disowned-1',
      'table.db.disowned-1',
    ]);
    expect(readdirSync(folder).filter((name) => name.startsWith('put-aside'))).toEqual([]);
  });

  it('completes an interrupted unquarantine', async () => {
    await fill('a1', 'b2');
    putStoreAside(folder, 'c', 'w');
    interrupt('table.db.disowned-1', 'table.db', 'take-back-1');
    expect(takeBackAsAsked(folder)).toEqual({ number: 1, putAside: [] });
    expect(await present()).toBe('a1');
    expect(takeBackAsAsked(folder)).toBeNull();
  });
});

describe('unquarantine', () => {
  it('swaps the active local store with the latest or the specified quarantined one', async () => {
    await fill('a1', 'b2', 'c3');
    expect(takeBack(folder, null)).toMatchObject({ number: 2 });
    expect(await present()).toBe('b2');
    expect(takeBack(folder, 1)).toMatchObject({ number: 1 });
    expect(await present()).toBe('a1');
    // No data is lost: the third local store was quarantined first.
    expect(takeBack(folder, 3)).toMatchObject({ number: 3 });
    expect(await present()).toBe('c3');
  });

  it('works when there is no active local store', async () => {
    await fill('a1');
    putStoreAside(folder, 'c', 'w', 'kept');
    expect(takeBack(folder, null)).toEqual({ number: 1, putAside: [] });
    expect(await present()).toBe('a1');
  });

  it('fails while a process holds the data directory', async () => {
    await fill('a1', 'b2');
    const running = await open(folder);
    expect(() => takeBack(folder, null)).toThrow('in use');
    await running.close();
    expect(await present()).toBe('b2');
  });

  it('is deferred to the next start while the worker runs, and attempted once', async () => {
    await fill('a1', 'b2', 'c3');
    const running = await open(folder);
    expect(askToTakeBack(folder, 2)).toBe(2);
    expect(askToTakeBack(folder, 1)).toBe(1);
    expect(() => takeBackAsAsked(folder)).toThrow('in use');
    await running.close();
    expect(takeBackAsAsked(folder)).toMatchObject({ number: 1 });
    expect(await present()).toBe('a1');
    expect(takeBackAsAsked(folder)).toBeNull();
    expect(askToTakeBack(folder, null)).toBe(3);
    await deletePutAside(folder, 3);
    expect(() => takeBackAsAsked(folder)).toThrow('there are 2');
    expect(takeBackAsAsked(folder)).toBeNull();
    expect(await present()).toBe('a1');
  });

  it('does not modify a directory that is not a worker’s data directory', () => {
    expect(() => takeBack(folder, null)).toThrow('the folder of one worker');
    expect(readdirSync(folder)).toEqual([]);
  });

  it.each([
    ['worker', 'c', 'other'],
    ['cluster', 'other', 'w'],
  ])('rejects the files of another %s without changing anything', async (_whose, clusterId, worker) => {
    await (await open(folder, { clusterId, run: { worker, runId: 'r' } })).close();
    putStoreAside(folder, clusterId, worker);
    await (await open(folder, { newStoreId: 'b2', run: { worker: 'w', runId: 'r' } })).close();
    const before = readdirSync(folder);
    expect(() => takeBack(folder, null)).toThrow(/other/);
    expect(readdirSync(folder)).toEqual(before);
    expect(await present()).toBe('b2');
  });

  it('fails while another connection has locked the quarantined files', async () => {
    await fill('a1', 'b2');
    const aside = path.join(folder, 'log.db.disowned-1');
    const shell = new Database(aside);
    shell.exec('BEGIN IMMEDIATE');
    expect(() => takeBack(folder, 1)).toThrow('is at the store under the number 1: end that');
    shell.close();
    expect(takeBack(folder, 1)).toMatchObject({ number: 1 });
    expect(await present()).toBe('a1');
  });

  it('rejects a missing, incomplete or unreadable local store', async () => {
    await fill('a1', 'b2', 'c3');
    expect(() => takeBack(path.join(folder, 'none'), null)).toThrow('no folder');
    expect(existsSync(path.join(folder, 'none'))).toBe(false);
    expect(() => takeBack(folder, 7)).toThrow('there are 1, 2');
    renameSync(path.join(folder, 'table.db.disowned-1'), path.join(folder, 'elsewhere'));
    expect(() => takeBack(folder, 1)).toThrow('there are 2');
    writeFileSync(path.join(folder, 'log.db.disowned-2'), 'no database');
    expect(() => takeBack(folder, 2)).toThrow('cannot be read');
    expect(await present()).toBe('c3');
  });
});

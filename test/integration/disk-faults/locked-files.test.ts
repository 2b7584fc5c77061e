/**
 * Tests database files locked by another process, such as a sqlite3 shell: the local store waits and loses no
 * data.
 *
 * @level full
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import type { LockedFile } from '../../../node/storage/lock-holders.js';
import { append, entries, promise, sync } from '../local-store/entries.js';
import {
  apply,
  createTempDirectory,
  open,
  removeTempDirectory,
  submit,
  submitDone,
} from '../local-store/temp-directory.js';
import { until } from '../../support/until.js';

let directory: string;
const others: ChildProcess[] = [];

beforeEach(() => {
  directory = createTempDirectory();
});

afterEach(() => {
  for (const other of others.splice(0)) other.kill('SIGKILL');
  removeTempDirectory(directory);
});

const shell = `
const database = new (require('better-sqlite3'))(process.argv[1]);
database.exec(process.argv[2]);
console.log('done');
setInterval(() => undefined, 1000);`;

/** Runs SQL on a database file in another process, which keeps its transaction open. */
async function inAnotherProcess(file: string, sql: string): Promise<ChildProcess> {
  const given = ['-e', shell, path.join(directory, file), sql];
  const other = spawn(process.execPath, given, { stdio: ['ignore', 'pipe', 'ignore'] });
  others.push(other);
  await once(other.stdout, 'data');
  return other;
}

async function end(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL');
  await once(child, 'exit');
}

describe('a local store whose database files are locked by another process', () => {
  it.each(['here', 'on the thread'])(
    'rejects a commit made %s, and accepts the retry after the lock is released',
    async (where) => {
      const locked: LockedFile[] = [];
      const commitStrategy = { shouldCommitInline: () => where === 'here', recordCommit: () => undefined };
      const store = await open(directory, { commitStrategy, onLocked: (found) => locked.push(found) });
      await submitDone(store, [promise(1, 5), sync(1, 5)]);
      const child = await inAnotherProcess('log.db', 'BEGIN IMMEDIATE');
      const first = append(1, 5, entries(5, 1, 1));
      expect(await submit(store, [first])).toEqual([{ status: 'locked' }]);
      expect(locked).toMatchObject([{ file: 'log.db', reason: 'written' }]);
      if (process.platform === 'linux') expect(locked[0]?.holders).toContain(`(process ${child.pid})`);
      await end(child);
      expect(await submit(store, [first])).toEqual([{ status: 'done' }]);
      await store.close();
      const again = await open(directory);
      expect(again.recovered.replicas).toMatchObject([{ partition: 1, lastSeq: 1 }]);
      await again.close();
    },
  );

  it('waits while the table file is locked, and applies log entries once the lock is released', async () => {
    const locked: LockedFile[] = [];
    const store = await open(directory, { onLocked: (found) => locked.push(found) });
    await submitDone(store, [promise(1, 5), sync(1, 5), append(1, 5, entries(5, 1, 3))]);
    const child = await inAnotherProcess('table.db', 'BEGIN IMMEDIATE');
    let outcome = '';
    const applied = apply(store, 1, entries(5, 1, 3)).then((found) => (outcome = found));
    await until(() => locked.length > 0);
    expect([outcome, locked[0]?.file]).toEqual(['', 'table.db']);
    await end(child);
    expect(await applied).toBe('applied');
    await store.close();
  });

  it.each(['log.db', 'table.db'])('closes without data loss while %s is locked', async (file) => {
    const store = await open(directory);
    await submitDone(store, [promise(1, 5), sync(1, 5), append(1, 5, entries(5, 1, 3))]);
    const child = await inAnotherProcess(file, 'BEGIN IMMEDIATE');
    const closing = store.close();
    // A clean shutdown is recorded in the log, which fails while it is locked.
    if (file === 'log.db') await expect(closing).rejects.toThrow('database is locked');
    else await closing;
    await end(child);
    const again = await open(directory);
    expect(again.recovered.replicas).toMatchObject([{ partition: 1, lastSeq: 3 }]);
    await again.close();
  });

  it.each([
    ['log.db', 'BEGIN IMMEDIATE'],
    ['table.db', 'BEGIN IMMEDIATE'],
    ['log.db', 'PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE'],
    ['table.db', 'PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE'],
  ])('waits at startup for a lock on %s (%s)', async (file, sql) => {
    const first = await open(directory);
    await submitDone(first, [promise(1, 5), sync(1, 5), append(1, 5, entries(5, 1, 3))]);
    await first.close();
    const child = await inAnotherProcess(file, sql);
    let report: (found: LockedFile) => void = () => undefined;
    const reported = new Promise<LockedFile>((resolve) => (report = resolve));
    const opening = open(directory, { onLocked: (found) => report(found) });
    expect((await reported).file).toBe(file);
    await end(child);
    const store = await opening;
    expect(store.recovered.replicas).toMatchObject([{ partition: 1, lastSeq: 3 }]);
    await store.close();
  });

  it('reports the ID of a process whose open read transaction blocks WAL checkpoints, on Linux', async () => {
    const held: LockedFile[] = [];
    const store = await open(directory, { walBytes: 4_096, onLocked: (found) => held.push(found) });
    await submitDone(store, [promise(1, 5), sync(1, 5)]);
    const child = await inAnotherProcess('log.db', 'BEGIN; SELECT count(*) FROM log');
    for (let seq = 1; seq <= 200 && held.length === 0; seq += 1)
      await submitDone(store, [append(1, 5, entries(5, seq, seq))]);
    const holders = expect.stringContaining(`(process ${child.pid})`);
    const named = [{ file: 'log.db', reason: 'read', holders }];
    expect(held).toEqual(process.platform === 'linux' ? named : []);
    await end(child);
    await store.close();
  });

  it('opens without waiting for other processes that only read the files', async () => {
    const first = await open(directory);
    await submitDone(first, [promise(1, 5), sync(1, 5), append(1, 5, entries(5, 1, 3))]);
    for (const file of ['log.db', 'table.db']) {
      await inAnotherProcess(file, 'BEGIN; SELECT count(*) FROM sqlite_schema');
    }
    await first.close();
    await (await open(directory)).close();
  });
});

/** @level full */
import { statSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import type { OpenLocalStoreOptions } from '../../../node/storage/open-local-store.js';
import { append, entries, entry, promise, sync } from '../local-store/entries.js';
import {
  crashImage,
  createTempDirectory,
  open,
  read,
  removeTempDirectory,
  submit,
  submitDone,
} from '../local-store/temp-directory.js';
import { commitStrategies } from './commit-strategies.js';
import { until } from '../../support/until.js';

describe.each(commitStrategies)('log adapter, committing %s', (where, commitStrategy) => {
  let directory: string;
  const others: string[] = [];
  beforeEach(() => {
    directory = createTempDirectory();
  });
  afterEach(() => {
    for (const one of [directory, ...others.splice(0)]) removeTempDirectory(one);
  });

  function openHere(changes: Partial<OpenLocalStoreOptions> = {}) {
    return open(directory, { commitStrategy: commitStrategy(), ...changes });
  }

  function imageOf(source: string): string {
    const image = crashImage(source);
    others.push(image);
    return image;
  }

  it('the log store rejects invalid commands individually and returns all results in order', async () => {
    const store = await openHere();
    const order: string[] = [];
    const note = (name: string) => (results: { status: string }[]) => {
      order.push(`${name} ${results.map(({ status }) => status).join(' ')}`);
    };
    store.log.submit([promise(1, 5), sync(1, 5)], note('a'));
    store.log.submit([append(1, 5, entries(5, 2, 2)), append(1, 5, entries(5, 1, 1))], note('b'));
    store.log.submit([{ type: 'recordCommits', commits: [] }], note('c'));
    const last = await submit(store, [append(1, 4, [])]);
    expect(last).toMatchObject([{ status: 'refused' }]);
    expect(order).toEqual(['a done done', 'b refused done', 'c done']);
    await store.close();
  });

  it('the log store writes a new commit position to disk without waiting for another write', async () => {
    const store = await openHere();
    await submitDone(store, [promise(1, 5), sync(1, 5, 0, entries(5, 1, 1))]);
    await submitDone(store, [{ type: 'recordCommits', commits: [{ partition: 1, seq: 1, acks: [] }] }]);
    const image = imageOf(directory);
    await store.close();
    const again = await open(image);
    expect(again.recovered.replicas[0]).toMatchObject({ commitSeq: 1 });
    await again.close();
  });

  it('the log store batches queued commands into one transaction', async () => {
    const store = await openHere();
    await submitDone(store, [promise(1, 5), sync(1, 5)]);
    const before = store.log.commitCount;
    const all: Promise<void>[] = [];
    for (let seq = 1; seq <= 640; seq += 1) {
      all.push(submitDone(store, [append(1, 5, entries(5, seq, seq))]));
      if (seq % 64 === 0) await new Promise((done) => setImmediate(done));
    }
    await Promise.all(all);
    expect(store.log.commitCount - before).toBeGreaterThan(0);
    expect(store.log.commitCount - before).toBeLessThanOrEqual(10);
    expect(store.log.queuedBytes).toBe(0);
    await store.close();
  });

  it('the log store returns a separate result for each command, regardless of batching', async () => {
    const store = await openHere();
    await submitDone(store, [promise(1, 5), sync(1, 5)]);
    const all: ReturnType<typeof submit>[] = [];
    const submitCommand = (...commands: Parameters<typeof submit>[1]) => all.push(submit(store, commands));
    const nextTurn = () => new Promise((done) => setImmediate(done));
    submitCommand(append(1, 5, entries(5, 1, 2)));
    await nextTurn();
    submitCommand(append(1, 5, entries(5, 9, 9)));
    submitCommand(append(1, 5, entries(5, 3, 3)), append(2, 5, entries(5, 1, 1)));
    await nextTurn();
    submitCommand(promise(2, 7), append(1, 5, entries(5, 4, 4)), promise(1, 4));
    const results = await Promise.all(all);
    expect(results.map((own) => own.map(({ status }) => status))).toEqual([
      ['done'],
      ['refused'],
      ['done', 'refused'],
      ['done', 'done', 'refused'],
    ]);
    expect(await read(store, 1, 1)).toMatchObject([{ seq: 1 }, { seq: 2 }, { seq: 3 }, { seq: 4 }]);
    await store.close();
  });

  it('the log store keeps its SQLite WAL small during continuous writes', async () => {
    const store = await openHere({ walBytes: 256 * 1024 });
    await submitDone(store, [promise(1, 5), sync(1, 5)]);
    let seq = 0;
    for (let round = 0; round < 400; round += 1) {
      const batch = entries(5, seq + 1, seq + 50);
      seq += 50;
      await submitDone(store, [append(1, 5, batch)]);
      if (round % 100 === 99) await submitDone(store, [{ type: 'trim', partition: 1, throughSeq: seq - 10 }]);
    }
    const wal = new Database(path.join(directory, 'log.db'), { readonly: true });
    const kept = wal.prepare<[], number>('SELECT count(*) FROM log').pluck().get() ?? 0;
    wal.close();
    expect(kept).toBeLessThan(20_000 / 10);
    expect((await read(store, 1, seq - 5)).map((one) => one.seq)).toEqual([
      seq - 5,
      seq - 4,
      seq - 3,
      seq - 2,
      seq - 1,
      seq,
    ]);
    const { size } = statSync(path.join(directory, 'log.db-wal'));
    // The 20,000 entries amount to about 4 MB of pages, and more with rewritten pages.
    expect(size).toBeLessThan(4 * 1024 * 1024);
    await store.close();
  });

  it('the log store commits on the thread that the commit strategy selects', async () => {
    const store = await openHere();
    const before = store.log.commitCount;
    await submitDone(store, [promise(1, 5), sync(1, 5)]);
    for (let seq = 1; seq <= 11; seq += 1) await submitDone(store, [append(1, 5, [entry(5, seq)])]);
    const { commitCount, inlineCommits: commitsHere } = store.log;
    const expected = { 'on the thread that asks': 12, 'on a thread of its own': 0 }[where] ?? 6;
    expect([commitCount - before, commitsHere]).toEqual([12, expected]);
    await store.close();
  });

  it('the log store makes a command durable before reporting its result', async () => {
    const store = await openHere();
    await submitDone(store, [promise(1, 5), sync(1, 5)]);
    for (let seq = 1; seq <= 9; seq += 1) {
      await submitDone(store, [append(1, 5, [entry(5, seq)])]);
      const again = await open(imageOf(directory));
      expect(again.recovered.replicas).toMatchObject([{ partition: 1, lastSeq: seq }]);
      await again.close();
    }
    await store.close();
  });

  it('the log store executes a read after all previously submitted commands', async () => {
    const store = await openHere();
    await submitDone(store, [promise(1, 5), sync(1, 5, 0, entries(5, 1, 3))]);
    const seen: Promise<number[]>[] = [];
    const poll = () => seen.push(read(store, 1, 2).then((found) => found.map(({ seq }) => seq)));
    poll();
    store.log.submit([append(1, 5, entries(5, 4, 5))], () => undefined);
    poll();
    await Promise.all(seen);
    store.log.submit([{ type: 'trim', partition: 1, throughSeq: 3 }], () => undefined);
    poll();
    await submitDone(store, [append(1, 5, entries(5, 6, 6))]);
    const [first, second, third] = await Promise.all(seen);
    // The result may also include later entries that were durable by then.
    expect(first?.slice(0, 2)).toEqual([2, 3]);
    expect(second?.slice(0, 4)).toEqual([2, 3, 4, 5]);
    expect(third).toEqual([]);
    expect((await read(store, 1, 4)).map(({ seq }) => seq)).toEqual([4, 5, 6]);
    await store.close();
  });

  it('the log store syncs once for writes that alternate with reads', async () => {
    const store = await openHere();
    await submitDone(store, [promise(1, 5), sync(1, 5, 0, entries(5, 1, 1))]);
    const before = store.log.commitCount;
    const operations: Promise<unknown>[] = [];
    for (let seq = 2; seq <= 20; seq += 1)
      operations.push(submitDone(store, [append(1, 5, [entry(5, seq)])]), read(store, 1, 1));
    await Promise.all(operations);
    expect(store.log.commitCount - before).toBe(1);
    await store.close();
  });

  it('the log store commits queued commands before closing its file', async () => {
    const store = await openHere();
    await submitDone(store, [promise(1, 5), sync(1, 5)]);
    const responded: string[] = [];
    for (let seq = 1; seq <= 40; seq += 1) {
      store.log.submit([append(1, 5, [entry(5, seq)])], ([result]) => responded.push(result?.status ?? ''));
      if (seq % 10 === 0) await new Promise((done) => setImmediate(done));
    }
    await store.close();
    expect(responded).toEqual(new Array(40).fill('done'));
    const again = await open(directory);
    expect(again.recovered.replicas).toMatchObject([{ lastSeq: 40 }]);
    await again.close();
  });

  it('the log store reports a disk failure once and returns no further results', async () => {
    const failures: Error[] = [];
    const store = await openHere({ onFailure: (error) => failures.push(error) });
    await submitDone(store, [promise(1, 5), sync(1, 5, 0, entries(5, 1, 3))]);
    const other = new Database(path.join(directory, 'log.db'));
    other.exec("CREATE TRIGGER broken BEFORE UPDATE ON log BEGIN SELECT RAISE(ABORT, 'broken'); END");
    other.close();
    let responses = 0;
    const receive = () => (responses += 1);
    store.log.submit([append(1, 5, entries(5, 4, 4))], receive);
    await until(() => failures.length > 0);
    store.log.submit([append(1, 5, entries(5, 5, 5))], receive);
    await new Promise((done) => setTimeout(done, 50));
    expect(failures).toMatchObject([{ name: 'StorageError', message: expect.stringContaining('broken') }]);
    expect(responses).toBe(0);
    await store.close();
  });
});

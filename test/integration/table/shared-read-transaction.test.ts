/**
 * Tests that reads in one event loop iteration share a read transaction, which is never older than the data
 * evicted from memory.
 */
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { SharedReadTransaction } from '../../../node/storage/table/shared-read-transaction.js';
import { append, bytesOf, entries, sync, textOf } from '../local-store/entries.js';
import {
  apply,
  createTempDirectory,
  open,
  removeTempDirectory,
  submitDone,
} from '../local-store/temp-directory.js';

describe('SharedReadTransaction', () => {
  let directory: string;
  beforeEach(() => {
    directory = createTempDirectory('memory');
  });
  afterEach(() => removeTempDirectory(directory));

  it('hides concurrent writes until the read transaction ends', () => {
    const file = path.join(directory, 'any.db');
    const writer = new Database(file);
    writer.pragma('journal_mode = WAL');
    writer.exec('CREATE TABLE numbers (n INTEGER); INSERT INTO numbers VALUES (1)');
    const reader = new Database(file, { readonly: true });
    const ends: (() => void)[] = [];
    const snapshot = new SharedReadTransaction(reader, (run) => ends.push(run));
    const sum = () => {
      snapshot.begin();
      return reader.prepare('SELECT sum(n) FROM numbers').pluck().get();
    };
    expect(sum()).toBe(1);
    writer.exec('INSERT INTO numbers VALUES (2)');
    expect(sum()).toBe(1);
    expect(ends).toHaveLength(1);
    snapshot.end();
    expect(sum()).toBe(3);
    writer.exec('INSERT INTO numbers VALUES (3)');
    // Runs both scheduled callbacks. The first ends the read transaction that started after it was scheduled.
    for (const end of ends) end();
    expect(reader.inTransaction).toBe(false);
    expect(sum()).toBe(6);
    reader.close();
    writer.close();
  });

  it('ends as soon as log entries are applied, so the next read sees the new values', async () => {
    const turn: (() => void)[] = [];
    const store = await open(directory, { endOfTurn: (run) => turn.push(run) });
    const submitted = submitDone(store, [sync(1, 5), append(1, 5, entries(5, 1, 2))]);
    for (const end of turn.splice(0)) end();
    await submitted;
    const found = () => {
      const row = store.table.get(1, bytesOf('key-1'));
      return row === null || row === 'corrupt' ? row : textOf(row.value);
    };
    expect(found()).toBeNull();
    expect(turn).toHaveLength(1);
    // The iteration never ends here, so the read would miss the row if the apply did not end the transaction.
    expect(await apply(store, 1, entries(5, 1, 2))).toBe('applied');
    expect(found()).toBe('value-1');
    for (const end of turn) end();
    await store.close();
  });
});

/** Expiry times and large values in the table file. */
import { statSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';
import { encodeLogEntryChanges, type Change } from '../../../core/protocol/wire/log-entry-changes.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableScrubber } from '../../../node/storage/table/table-scrub.js';
import { bytesOf, entry, textOf } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';

const large = 'x'.repeat(1 << 20);
const sizes = [
  ['small', 'x'],
  ['large', large],
];
let directory: string;
let table: TableFile;

beforeEach(() => {
  directory = createTempDirectory();
  table = new TableFile(path.join(directory, 'table.db'), { newStoreId: 'a1', limits: defaultLimits });
});
afterEach(() => {
  table.close();
  removeTempDirectory(directory);
});

function change(kind: Change['kind'], key: string, expiresAt = 0, value = '', releaseAt = 0): Change {
  const metadata = createMetadata(expiresAt, releaseAt);
  return { kind, created: false, key: bytesOf(key), contentType: '', value: bytesOf(value), metadata };
}

/** Applies one entry per change, in one batch. */
function apply(...changes: Change[]): void {
  const first = (table.replica(1)?.appliedSeq ?? 0) + 1;
  const entries = changes.map((each, at) =>
    entry(5, first + at, { kind: 'changes', value: encodeLogEntryChanges([each], new Uint8Array(0)) }),
  );
  table.apply([{ partition: 1, entries }]);
}

function stateOf(key: string, headOnly = false) {
  const row = table.reader.get(1, bytesOf(key), headOnly);
  if (row === null || row === 'corrupt') return row;
  return { seq: row.version.seq, bytes: row.value.length, expiresAt: row.metadata?.expiresAt };
}

function deadlines({ at = 0, key = '', through = Infinity, limit = 10 } = {}) {
  const found = table.reader.readDeadlines(1, { after: { at, key: bytesOf(key) }, through, limit });
  return found === 'corrupt' ? found : found.map((each) => `${each.at} ${textOf(each.key)}`);
}

const scrub = () => [...new TableScrubber(table.database).step(100)];
const largeValueCount = () => table.database.prepare('SELECT count(*) FROM large_values').pluck().get();

it.each(sizes)('a renewal keeps a %s value and its version, also in a snapshot', (_size, value) => {
  apply(change('put', 'a', 10, value), change('renew', 'a', 20));
  expect(stateOf('a')).toEqual({ seq: 1, bytes: value.length, expiresAt: 20 });
  apply(change('renew', 'a', 30), change('renew', 'a', 40));
  const snapshot = table.openSnapshot(1);
  expect(table.stage(1, { number: 2, atSeq: 4, chunk: 0, ...snapshot.read(1e9) })).toBe('staged');
  snapshot.close();
  table.installSnapshot(1, 2);
  while (table.reclaim(1));
  expect(stateOf('a')).toEqual({ seq: 1, bytes: value.length, expiresAt: 40 });
  expect([deadlines(), scrub(), largeValueCount()]).toEqual([['40 a'], [], value === large ? 1 : 0]);
});

it('a renewal neither reads nor writes a large value, and does not hide its corruption', () => {
  apply(change('put', 'a', 10, large));
  table.database.exec('UPDATE large_values SET value = zeroblob(length(value))');
  table.makeDurable();
  apply(change('renew', 'a', 2 ** 40));
  expect(statSync(path.join(directory, 'table.db-wal')).size).toBeLessThan(32 * 1024);
  expect(stateOf('a', true)).toEqual({ seq: 1, bytes: 0, expiresAt: 2 ** 40 });
  expect([stateOf('a'), scrub()]).toEqual(['corrupt', [1]]);
});

it.each(sizes)('corrupt metadata of a %s value is detected', (_size, value) => {
  for (const damage of ['expires_at = 9', 'expires_at = 0', 'release_at = 1', "job = x'01'"]) {
    apply(change('put', 'a', 10, value));
    table.database.exec(`UPDATE rows SET ${damage}`);
    expect([stateOf('a'), stateOf('a', true), scrub()]).toEqual(['corrupt', 'corrupt', [1]]);
  }
});

it('the scrub detects a row that is missing from the index of deadlines', () => {
  apply(change('put', 'a', 10));
  table.database.unsafeMode().exec(`DROP INDEX rows_by_deadline;
    CREATE INDEX rows_by_deadline ON rows (slot, due_at, key) WHERE due_at <> 10;
    PRAGMA writable_schema = ON;
    UPDATE sqlite_schema SET sql = replace(sql, '<> 10', '<> 0');
    PRAGMA writable_schema = RESET`);
  expect(scrub()).toEqual([1]);
});

it('overwriting or deleting a key leaves no deadline or large value behind', () => {
  apply(change('put', 'a', 10, 'x'));
  apply(change('put', 'a', 10, large), change('put', 'b', 10, large, 5));
  apply(change('renew', 'a', 20), change('put', 'a', 0, 'x'), change('delete', 'b'));
  expect([stateOf('a'), stateOf('b')]).toEqual([{ seq: 5, bytes: 1 }, null]);
  expect([deadlines(), largeValueCount()]).toEqual([[], 0]);
});

it('the earliest deadline of each key is read in order and in pages', () => {
  apply(change('put', 'd', 10, '', 50), change('put', 'c', 50, '', 10), change('put', 'permanent'));
  apply(change('put', 'b', 0, '', 20), change('put', 'a', 30));
  expect(deadlines()).toEqual(['10 c', '10 d', '20 b', '30 a']);
  expect(deadlines({ at: 10, limit: 1 })).toEqual(['10 c']);
  expect(deadlines({ at: 10, key: 'c', through: 10 })).toEqual(['10 d', '20 b']);
});

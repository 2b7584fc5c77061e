/** Tests range reads of the table across several partitions. */
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import type { PartitionRangeRead } from '../../../core/protocol/messages/range-read.js';
import { unreadKeyRange, type KeyRange } from '../../../core/protocol/model/key-range.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableReader } from '../../../node/storage/table/table-reader.js';
import '../../support/property-seed.js';
import { bytesOf, entry, textOf } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';
import { unpackRows } from '../../../core/protocol/wire/packed-rows.js';
import { LocalRangePageReader } from '../../../node/cluster/coordinator/ranges/local-range-page-reader.js';
import { EventLoopBudget } from '../../../node/cluster/event-loop-budget.js';
import type { LocalReplicas } from '../../../node/ports.js';
import { CommittedChanges } from '../../../core/replication/state/committed-changes.js';
import { mergeUnapplied } from '../../../core/replication/primary/merge-unapplied-entries.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';

const partitions = Array.from({ length: 12 }, (_, partition) => partition);
const everything: KeyRange = { start: bytesOf(''), end: null };
const keysOnly = buildRangeQuery(everything, 1, 'keys');

type Write = readonly [partition: number, key: string];

function tableOf(writes: readonly Write[], file = ':memory:'): TableFile {
  const limits = { idempotencyTtlMs: 1_000, maxIdempotencyKeysPerPartition: 3, idempotencyMinTtlMs: 100 };
  const table = new TableFile(new Database(file), { newStoreId: 'a1', limits });
  for (const partition of new Set(writes.map(([of]) => of))) {
    const own = writes.filter(([of]) => of === partition);
    table.apply([{ partition, entries: own.map(([, key], index) => entry(5, index + 1, { key })) }]);
  }
  return table;
}

function readOnce(table: TableFile | TableReader, from: readonly number[], read: PartitionRangeRead) {
  const found = (table instanceof TableFile ? table.reader : table).readRange(from, read);
  if (found === 'corrupt') throw new Error('the table is corrupt');
  const rows = unpackRows(found);
  return { ...found, rows, keys: rows.map(({ key }) => Buffer.from(key).toString()) };
}

/** Reads a range page by page, and checks that every page is within the limit and makes progress. */
function readAll(table: TableFile, from: readonly number[], read: PartitionRangeRead): string[] {
  const { keys, next } = readOnce(table, from, read);
  expect(keys.length).toBeLessThanOrEqual(read.limit);
  if (next === null) return keys;
  expect(keys.length).toBeGreaterThan(0);
  const rest = readAll(table, from, { ...read, range: unreadKeyRange(read.range, next, read.isReverse) });
  expect(rest.length).toBeGreaterThan(0);
  return [...keys, ...rest];
}

const compare = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));

describe('reading keys from several partitions', () => {
  it('returns exactly the keys of the requested partitions, in byte order', async () => {
    const key = fc.string({
      unit: fc.constantFrom('a', 'b', '"', 'é', '\0', '\u{10ffff}'),
      minLength: 1,
      maxLength: 4,
    });
    const writes = fc.uniqueArray(fc.tuple(fc.constantFrom(...partitions), key), {
      selector: ([, name]) => name,
      maxLength: 200,
      size: 'max',
    });
    const query = fc.record({
      from: fc.shuffledSubarray(partitions, { minLength: 1 }),
      start: fc.oneof(fc.constant(''), key),
      end: fc.option(key, { freq: 2 }),
      isReverse: fc.boolean(),
      limit: fc.integer({ min: 1, max: 40 }),
    });
    await fc.assert(
      fc.property(writes, query, (written, { from, start, end, ...order }) => {
        const isInRange = (name: string) =>
          compare(name, start) >= 0 && (end === null || compare(name, end) < 0);
        const expected = written.flatMap(([partition, name]) =>
          from.includes(partition) && isInRange(name) ? name : [],
        );
        expected.sort(compare);
        if (order.isReverse) expected.reverse();
        const range = { start: bytesOf(start), end: end === null ? null : bytesOf(end) };
        const table = tableOf(written);
        expect(readAll(table, from, { ...keysOnly, ...order, range })).toEqual(expected);
        table.close();
      }),
    );
  });

  it.each([0, 11].flatMap((crowded) => [false, true].map((isReverse) => ({ crowded, isReverse }))))(
    'omits no key if partition $crowded holds most of them (reverse: $isReverse)',
    ({ crowded, isReverse }) => {
      const keys = Array.from({ length: 600 }, (_, index) => String(1_000 + index));
      const table = tableOf(keys.map((key, index) => [index % 25 === 0 ? index % 12 : crowded, key]));
      const found = readAll(table, partitions, { ...keysOnly, range: everything, limit: 50, isReverse });
      expect(found).toEqual(isReverse ? keys.reverse() : keys);
    },
  );

  it.each([17, 128, 1_100])('lists %i partitions, with one statement for every 128', (length) => {
    const keys = Array.from({ length: 2_000 }, (_, index) => String(1_000 + index));
    const table = tableOf(keys.map((key, index) => [(index * 37) % length, key]));
    const all = Array.from({ length }, (_, partition) => ({ partition, epoch: 5 }));
    for (const wanted of ['keys', 'values'] as const)
      for (const isReverse of [false, true]) {
        let reads = 0;
        let found: string[] = [];
        const readRange: LocalReplicas['readRange'] = (group, read, done) => {
          reads += 1;
          done({
            type: 'found',
            ...readOnce(
              table,
              group.map(({ partition }) => partition),
              read,
            ),
          });
        };
        const request = { partitions: all, query: { ...keysOnly, wanted, isReverse, limit: 300 } };
        new LocalRangePageReader(
          { readRange },
          new EventLoopBudget(Infinity, () => undefined),
          request,
          (page) => {
            found = unpackRows(page).map(({ key }) => textOf(key));
          },
        ).start();
        expect(found).toEqual((isReverse ? keys.toReversed() : keys).slice(0, 300));
        expect(reads).toBe(Math.ceil(length / 128));
      }
  });

  it('merges the index without sorting the range', () => {
    const statements: string[] = [];
    const image = tableOf([[1, 'a']]).database.serialize();
    const database = new Database(image, { verbose: (sql) => statements.push(String(sql)) });
    for (const wanted of ['keys', 'values'] as const)
      for (const isReverse of [false, true]) {
        readOnce(new TableReader(database), partitions, { ...keysOnly, wanted, isReverse });
        const page = statements.findLast((sql) => sql.includes('AS page')) ?? '';
        const plan = JSON.stringify(database.prepare(`EXPLAIN QUERY PLAN ${page}`).all());
        expect(plan).toContain('MERGE (UNION ALL)');
        expect(plan).not.toMatch(/TEMP B-TREE|MATERIALIZE|SCAN rows/);
      }
  });

  it('skips unapplied deletes in large steps, and yields between them', () => {
    const keys = Array.from({ length: 5_001 }, (_, index) => String(1_000 + index));
    const table = tableOf(keys.map((key) => [0, key]));
    const changes = new CommittedChanges(keys.length);
    for (const key of keys.slice(0, -1))
      changes.add(entry(5, changes.throughSeq + 1, { key, kind: 'delete', created: false }));
    const turns: (() => void)[] = [];
    let reads = 0;
    let found: string[] = [];
    const readRange: LocalReplicas['readRange'] = (_group, read, done) => {
      reads += 1;
      done({
        type: 'found',
        ...mergeUnapplied(readOnce(table, [0], read), [{ changes, logTime: null }], read),
      });
    };
    const request = { partitions: [{ partition: 0, epoch: 5 }], query: keysOnly };
    new LocalRangePageReader(
      { readRange },
      new EventLoopBudget(1_500, (run) => turns.push(run)),
      request,
      (page) => {
        found = unpackRows(page).map(({ key }) => textOf(key));
      },
    ).start();
    expect(found).toEqual([]);
    while (turns.length > 0) turns.shift()?.();
    expect(found).toEqual(keys.slice(-1));
    expect(reads).toBeLessThan(16);
  });

  it('reports a value that fails its checksum', () => {
    const table = tableOf([[1, 'a']]);
    table.database.exec("UPDATE rows SET value = x'00'");
    expect(table.reader.readRange(partitions, { ...keysOnly, wanted: 'values' })).toBe('corrupt');
  });

  it('reports versions and applied positions, and omits dropped partitions whose rows still exist', () => {
    const table = tableOf([
      [1, 'a'],
      [2, 'b'],
      [3, 'c'],
      [3, 'd'],
    ]);
    table.drop(2);
    const read = { ...keysOnly, range: everything, limit: 9, isReverse: false };
    const { keys, rows, appliedSeqs } = readOnce(table, [3, 2, 7, 1], read);
    expect(keys).toEqual(['a', 'c', 'd']);
    expect(rows.map(({ version }) => version)).toEqual([1, 1, 2].map((seq) => ({ epoch: 5, seq })));
    expect(appliedSeqs).toEqual([2, 0, 0, 1]);
  });

  it('reports the applied positions of the rows that it returns, while another connection writes', () => {
    const directory = createTempDirectory('memory');
    const file = path.join(directory, 'table.db');
    const table = tableOf([[1, 'a']], file);
    const connection = new Database(file, { readonly: true });
    const reader = new TableReader(connection);
    const read = { ...keysOnly, range: everything, limit: 9, isReverse: false };
    const [before, after] = [
      { keys: ['a'], appliedSeqs: [1, 0] },
      { keys: ['a', 'b'], appliedSeqs: [1, 1] },
    ];
    connection.exec('BEGIN');
    for (const source of [table, reader]) expect(readOnce(source, [1, 2], read)).toMatchObject(before);
    table.apply([{ partition: 2, entries: [entry(5, 1, { key: 'b' })] }]);
    expect(readOnce(reader, [1, 2], read)).toMatchObject(before);
    connection.exec('COMMIT; BEGIN');
    for (const source of [table, reader]) expect(readOnce(source, [1, 2], read)).toMatchObject(after);
    connection.close();
    table.close();
    removeTempDirectory(directory);
  });
});

import path from 'node:path';
import { statSync } from 'node:fs';
import { describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import type { LogWriterCommand } from '../../../core/protocol/messages/log-writer-command.js';
import { BlockBuilder, readBlockHeader } from '../../../node/storage/log/log-block.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { LogRecordReader } from '../../../node/storage/log/log-record-reader.js';
import { append, entries, entry, promise, entryOfSize, sync } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';
import {
  initialBoot,
  expectAllSlotsFree,
  storedEntries,
  entriesAfterReopen,
  identity,
  open,
  slotCount,
} from './log-contents.js';

describe('block storage in the replication log file', () => {
  it('fills one block with the entries of several commits', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit(initialBoot);
    for (let seq = 1; seq <= 60; seq += 1) log.commit([append(1, 5, [entryOfSize(seq, 380)])]);
    expect(slotCount(database)).toBe(6);
    expect(entriesAfterReopen(database, 1)).toHaveLength(60);
  });

  it('writes exactly one SQLite page per small commit', () => {
    const directory = createTempDirectory('memory');
    const file = path.join(directory, 'log.db');
    const log = new LogFile(file, identity);
    log.commit([...initialBoot, append(1, 5, entries(5, 1, 500))]);
    log.commit([{ type: 'trim', partition: 1, throughSeq: 500 }]);
    log.makeDurable();
    for (let seq = 501; seq <= 600; seq += 1) log.commit([append(1, 5, [entryOfSize(seq, 380)])]);
    const frames = (statSync(`${file}-wal`).size - 32) / (4_096 + 24);
    expect(frames).toBe(100);
    log.close();
    removeTempDirectory(directory);
  });

  it('frees a block only when all of its entries have been compacted', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([...initialBoot, append(1, 5, entries(5, 1, 5)), append(2, 5, entries(5, 1, 5))]);
    log.commit([{ type: 'trim', partition: 1, throughSeq: 5 }]);
    expect(log.slots.freeCount).toBe(0);
    expect(entriesAfterReopen(database, 2)).toHaveLength(5);
    log.commit([{ type: 'trim', partition: 2, throughSeq: 5 }]);
    expect(log.slots.freeCount).toBe(1);
    log.commit([append(2, 5, entries(5, 6, 6))]);
    expect([slotCount(database), log.slots.freeCount]).toEqual([1, 0]);
    expect(entriesAfterReopen(database, 2)).toEqual([[5, 6]]);
  });

  it('reads back entries that span several blocks, even after earlier entries are compacted', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([
      ...initialBoot,
      append(1, 5, [entry(5, 1), entryOfSize(2, 20_000), entryOfSize(3, 9_000), entry(5, 4)]),
    ]);
    expect(entriesAfterReopen(database, 1)).toHaveLength(4);
    expect(log.read(1, 2, 1)[0]?.bytes).toEqual(entryOfSize(2, 20_000).bytes);
    log.commit([{ type: 'trim', partition: 1, throughSeq: 2 }]);
    // Reuses two slots of the compacted entries.
    log.commit([append(2, 5, [entryOfSize(1, 6_000)])]);
    expect(entriesAfterReopen(database, 1)).toEqual([
      [5, 3],
      [5, 4],
    ]);
    expect(entriesAfterReopen(database, 2)).toEqual([[5, 1]]);
    expect(open(database).slots.freeCount).toBe(log.slots.freeCount);
  });

  it('packs the large entries of one transaction contiguously', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([...initialBoot, append(1, 5, entries(5, 1, 2))]);
    const large = (from: number, to: number) =>
      Array.from({ length: to - from + 1 }, (_, index) => entryOfSize(from + index, 4_200));
    const before = slotCount(database);
    // Seven 4,200-byte entries and their 21-byte items fill 8 blocks; five more and a small entry fill 6.
    log.commit([append(1, 5, large(3, 8)), append(2, 5, [entry(5, 1)]), append(1, 5, large(9, 14))]);
    expect(slotCount(database) - before).toBe(14);
    log.commit([append(1, 5, [entry(5, 15)]), append(2, 5, [entry(5, 2)])]);
    for (const one of [log, open(database)]) {
      expect(storedEntries(one, 1)).toEqual(entries(5, 1, 15).map(({ epoch, seq }) => [epoch, seq]));
      expect(storedEntries(one, 2)).toHaveLength(2);
      expect(one.read(1, 7, 1)[0]?.bytes).toEqual(entryOfSize(7, 4_200).bytes);
    }
    // A record keeps all of its slots while any of its entries is live.
    log.commit([{ type: 'trim', partition: 1, throughSeq: 14 }]);
    expect(log.slots.freeCount).toBeLessThan(14);
    expect(entriesAfterReopen(database, 2)).toHaveLength(2);
    expectAllSlotsFree(log);
  });

  it('removes truncated entries from a record that spans several blocks, and keeps the other entries', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([
      ...initialBoot,
      append(1, 5, [entryOfSize(1, 5_000), entryOfSize(2, 5_000), entry(5, 3)]),
      append(2, 5, [entryOfSize(1, 3_000)]),
      sync(1, 6, 1, [entry(6, 2)]),
      append(2, 5, [entryOfSize(2, 3_000)]),
    ]);
    log.commit([sync(2, 6, 1, [entry(6, 2)])]);
    for (const one of [log, open(database)]) {
      expect([...one.corruptSeqs]).toEqual([]);
      for (const partition of [1, 2])
        expect(storedEntries(one, partition)).toEqual([
          [5, 1],
          [6, 2],
        ]);
    }
    expectAllSlotsFree(log);
  });

  it('removes the truncated entries of one partition without affecting other partitions in the same block', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit(initialBoot);
    for (let seq = 1; seq <= 8; seq += 1)
      log.commit([append(1, 5, [entry(5, seq)]), append(2, 5, [entry(5, seq)])]);
    log.commit([sync(1, 6, 3, [entry(6, 4)])]);
    const expected: [number, number][] = [
      [5, 1],
      [5, 2],
      [5, 3],
      [6, 4],
    ];
    expect(storedEntries(log, 1)).toEqual(expected);
    expect(entriesAfterReopen(database, 1)).toEqual(expected);
    expect(entriesAfterReopen(database, 2)).toHaveLength(8);
    expectAllSlotsFree(log);
  });

  it('distinguishes the entries of a deleted replica from new entries at the same log positions', () => {
    const database = new Database(':memory:');
    const log = open(database);
    // A single transaction, so a naive implementation would put all entries into one block.
    log.commit([
      ...initialBoot,
      append(1, 5, entries(5, 1, 4)),
      append(2, 5, entries(5, 1, 2)),
      { type: 'delete', partition: 1, recordEpoch: 5 },
      sync(1, 6, 0, entries(6, 1, 2)),
    ]);
    const expected: [number, number][] = [
      [6, 1],
      [6, 2],
    ];
    expect(storedEntries(log, 1)).toEqual(expected);
    expect(entriesAfterReopen(database, 1)).toEqual(expected);
    expect(entriesAfterReopen(database, 2)).toHaveLength(2);
  });

  it.each([
    ['a large entry', append(2, 5, [entryOfSize(26, 100_000)])],
    ['an invalid entry', { type: 'ring', version: 1, bytes: new Uint8Array(100_000) }],
  ] as [string, LogWriterCommand][])(
    'leaves the stored blocks unchanged when there is no space for %s',
    (_title, tooMuch) => {
      const database = new Database(':memory:');
      const log = open(database);
      log.commit([...initialBoot, append(1, 5, entries(5, 1, 12)), append(2, 5, entries(5, 1, 3))]);
      log.commit([{ type: 'trim', partition: 1, throughSeq: 4 }]);
      const pages = database.pragma('page_count', { simple: true }) as number;
      database.pragma(`max_page_count = ${pages + 5}`);
      const results = log.commit([
        append(2, 5, entries(5, 4, 5)),
        sync(1, 6, 6, [entry(6, 7)]),
        append(2, 5, entries(5, 6, 25)),
        tooMuch,
      ]);
      expect(new Set(results.map(({ status }) => status))).toEqual(new Set(['full']));
      database.pragma('max_page_count = 100000');
      expect(storedEntries(log, 1)).toEqual(entries(5, 5, 12).map(({ epoch, seq }) => [epoch, seq]));
      expect(open(database).slots.freeCount).toBe(log.slots.freeCount);
      log.commit([append(1, 5, entries(5, 13, 14)), append(2, 5, entries(5, 4, 9))]);
      expect(open(database).slots.freeCount).toBe(log.slots.freeCount);
      for (const one of [log, open(database)]) {
        expect(storedEntries(one, 1)).toEqual(entries(5, 5, 14).map(({ epoch, seq }) => [epoch, seq]));
        expect(storedEntries(one, 2)).toHaveLength(9);
      }
      expectAllSlotsFree(log);
    },
  );

  it('returns no entries for an outdated location whose block now holds other data', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([...initialBoot, append(1, 5, entries(5, 1, 5))]);
    const places = log.locate(1, 1, 10);
    const reader = new LogRecordReader(database);
    expect(reader.read(1, 1, places, 1e9)).toHaveLength(5);
    log.commit([{ type: 'trim', partition: 1, throughSeq: 5 }]);
    log.commit([append(2, 5, entries(5, 1, 5))]);
    expect(reader.read(1, 1, places, 1e9)).toEqual([]);
    expect(reader.read(2, 1, places, 1e9)).toEqual([]);
  });

  it('returns the entries that precede a missing block in a record that spans several blocks', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([
      ...initialBoot,
      append(1, 5, [entryOfSize(1, 5_000), entryOfSize(2, 5_000), entryOfSize(3, 5_000)]),
    ]);
    const places = log.locate(1, 1, 10);
    expect(places.map(({ slots }) => slots.length)).toEqual([4]);
    const other = new BlockBuilder();
    other.add(9, entry(5, 1));
    database.prepare('UPDATE log SET block = ? WHERE slot = ?').run(other.seal(1_000), places[0]?.slots[3]);
    const found = new LogRecordReader(database).read(1, 1, places, 1e9);
    expect(found.map(({ seq, bytes }) => [seq, bytes.length])).toEqual([
      [1, 5_000],
      [2, 5_000],
    ]);
  });

  it('refuses to open the log if a corrupt block cannot be attributed to a partition', () => {
    const database = new Database(':memory:');
    open(database).commit([...initialBoot, append(1, 5, entries(5, 1, 3))]);
    const corrupt = (sql: string) => {
      const copy = new Database(database.serialize());
      copy.exec(sql);
      return () => open(copy);
    };
    expect(corrupt('UPDATE log SET block = CAST(zeroblob(4) || substr(block, 5) AS BLOB)')).toThrow(
      'corrupt',
    );
    expect(corrupt('INSERT INTO log (block) SELECT block FROM log')).toThrow(/block \d+ of record \d+ twice/);
    expect(corrupt('UPDATE log SET slot = 69')).toThrow('row 1 of the log file is missing');
    expect(() => readBlockHeader(null)).toThrow('corrupt');
  });

  it('reports which entries were lost when a block was overwritten', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([
      ...initialBoot,
      append(1, 5, entries(5, 1, 60)),
      append(1, 5, [entryOfSize(61, 9_000), entryOfSize(62, 9_000), entry(5, 63)]),
    ]);
    const [, second = 0] = log.locate(1, 1, 60).map(({ slots }) => slots[0] ?? 0);
    const [large] = log.locate(1, 61, 1);
    const corrupted = (slot: number) => {
      const copy = new Database(database.serialize());
      const dead = new BlockBuilder();
      dead.add(9, entry(5, 1));
      copy.prepare('UPDATE log SET block = ? WHERE slot = ?').run(dead.seal(1_000), slot);
      return [...new LogFile(copy, identity).corruptSeqs];
    };
    // The following entries exist, but there is a gap before them.
    expect(corrupted(second)).toEqual([[1, 61]]);
    // The items exist but a piece of the record is missing. Each case affects a different entry.
    expect(large?.slots).toHaveLength(5);
    expect(corrupted(large?.slots[1] ?? 0)).toEqual([[1, 61]]);
    expect(corrupted(large?.slots[3] ?? 0)).toEqual([[1, 62]]);
    expect(corrupted(large?.slots[4] ?? 0)).toEqual([[1, 63]]);
  });

  it('still returns the unaffected entries when one block of a multi-block record is lost', () => {
    const database = new Database(':memory:');
    const log = open(database);
    const large = [1, 2, 3].map((partition) => append(partition, 5, [entryOfSize(1, 7_000)]));
    log.commit([...initialBoot, promise(3, 5), sync(3, 5), ...large]);
    const [place] = log.locate(1, 1, 1);
    const other = new BlockBuilder();
    other.add(9, entry(5, 1));
    database.prepare('UPDATE log SET block = ? WHERE slot = ?').run(other.seal(1_000), place?.slots[2]);
    const again = open(database);
    expect([...again.corruptSeqs]).toEqual([[2, 1]]);
    expect(again.read(1, 1, 1)[0]?.bytes).toEqual(entryOfSize(1, 7_000).bytes);
    expect(again.read(3, 1, 1)[0]?.bytes).toEqual(entryOfSize(1, 7_000).bytes);
    again.commit([{ type: 'trim', partition: 3, throughSeq: 1 }]);
    expectAllSlotsFree(again);
  });

  it.each([4_028 - 21, 4_028, 2 * 4_028 - 21, 2 * 4_028])(
    'reads an entry of %i bytes at a block boundary',
    (bytes) => {
      const database = new Database(':memory:');
      const log = open(database);
      const pair = [entryOfSize(2, bytes), entryOfSize(3, 2_500)];
      log.commit([
        ...initialBoot,
        append(1, 5, [entryOfSize(1, bytes)]),
        promise(2, 5),
        sync(2, 5, 0, [entry(5, 1)]),
      ]);
      log.commit([append(1, 5, pair)]);
      for (const one of [log, open(database)]) {
        const all = one.read(1, 1, 1e9);
        expect(all.map((each) => each.bytes)).toEqual(
          [entryOfSize(1, bytes), ...pair].map((each) => each.bytes),
        );
      }
    },
  );

  it('does not mix up the old and new entries of a replica that is deleted and recreated across restarts', () => {
    const database = new Database(':memory:');
    open(database).commit([...initialBoot, append(1, 5, entries(5, 1, 50))]);
    const log = open(database);
    log.commit([{ type: 'delete', partition: 1, recordEpoch: 5 }]);
    open(database).commit([append(2, 5, entries(5, 1, 60))]);
    const again = open(database);
    again.commit([sync(1, 6, 0, entries(6, 1, 2))]);
    expect(entriesAfterReopen(database, 1)).toHaveLength(2);
    expect(entriesAfterReopen(database, 2)).toHaveLength(60);
  });

  it('frees blocks incrementally when a long log is compacted', () => {
    const database = new Database(':memory:');
    const log = open(database);
    log.commit([...initialBoot, append(1, 5, entries(5, 1, 50_000)), append(2, 5, entries(5, 1, 9))]);
    log.commit([{ type: 'trim', partition: 1, throughSeq: 50_000 }]);
    const first = log.slots.freeCount;
    expect(first).toBeGreaterThan(0);
    expect(first).toBeLessThan(slotCount(database) / 2);
    expect(entriesAfterReopen(database, 2)).toHaveLength(9);
    for (let seq = 10; seq <= 14; seq += 1) log.commit([append(2, 5, entries(5, seq, seq))]);
    expect(log.slots.freeCount).toBeGreaterThan(slotCount(database) - 5);
    expectAllSlotsFree(log);
    expect(entriesAfterReopen(database, 1)).toEqual([]);
  });
});

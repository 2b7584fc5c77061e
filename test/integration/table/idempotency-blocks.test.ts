import { describe, expect, it, jest } from '@jest/globals';
import Database from 'better-sqlite3';
import { crc32 } from 'node:zlib';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import {
  encodeLogEntryChanges,
  maxStoredResultBytes,
} from '../../../core/protocol/wire/log-entry-changes.js';
import { messageBytesMax } from '../../../core/protocol/wire/message-fields.js';
import { idempotencyRecordIdOf } from '../../../node/replica/idempotency-record-id.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableScrubber } from '../../../node/storage/table/table-scrub.js';
import { put } from '../../unit/replication/sample-entries.js';
import { entry } from '../local-store/entries.js';

const limits = { idempotencyTtlMs: 1_000, maxIdempotencyKeysPerPartition: 3, idempotencyMinTtlMs: 100 };

function open(): TableFile {
  return new TableFile(new Database(':memory:'), { newStoreId: 'a1', limits });
}

function write(table: TableFile, entries: Entry[]): void {
  expect(table.apply([{ partition: 1, entries }])).toBe('applied');
}

function keyed(seq: number, idempotencyKey: string, logTime = 5_000): Entry {
  return entry(5, seq, { idempotencyKey, logTime });
}

function seqOf(table: TableFile, idempotencyKey: string): number | null | 'corrupt' {
  const record = table.reader.getIdempotencyRecord(1, idempotencyKey);
  return record === 'corrupt' ? record : (record?.version.seq ?? null);
}

function blocksIn(table: TableFile): number {
  return Number(table.database.prepare('SELECT count(*) FROM reply_blocks').pluck().get());
}

function copy(source: TableFile, target: TableFile): void {
  const view = source.openSnapshot(1);
  for (let chunk = 0, last = false; !last; chunk += 1) {
    const part = view.read(1);
    last = part.last;
    expect(target.stage(1, { number: 7, atSeq: view.atSeq, chunk, ...part })).toBe('staged');
  }
  view.close();
  expect(target.installSnapshot(1, 7)).toBe('installed');
}

describe('idempotency records (saved results of writes, stored on disk in blocks)', () => {
  it('share one database row per batch of writes, and can be looked up individually', () => {
    const table = open();
    write(table, [keyed(1, 'a'), entry(5, 2), keyed(3, 'b')]);
    write(table, [entry(5, 4)]);
    write(table, [keyed(5, 'c')]);
    expect(blocksIn(table)).toBe(2);
    expect(['a', 'b', 'c', 'd'].map((key) => seqOf(table, key))).toEqual([1, 3, 5, null]);
    expect(table.reader.getIdempotencyRecord(1, 'b')).toEqual({
      idempotencyKey: 'b',
      version: { epoch: 5, seq: 3 },
      created: true,
      kind: 'put',
    });
  });

  it('are parsed once per block when a batch is retried', () => {
    const table = open();
    write(table, [keyed(1, 'a'), keyed(2, 'b'), keyed(3, 'c')]);
    seqOf(table, 'a');
    const parse = jest.spyOn(JSON, 'parse');
    const found = [seqOf(table, 'b'), seqOf(table, 'c'), parse.mock.calls.length];
    parse.mockRestore();
    expect(found).toEqual([2, 3, 0]);
  });

  it.each([
    [4, 16],
    [32, 16],
    [64, 8],
    [256, 2],
    [4_096, 2],
  ])('are limited, in a cluster of %i partitions, to %i of the configured 16', (partitionCount, retained) => {
    const options = { newStoreId: 'a1', limits: { ...limits, maxIdempotencyKeysPerPartition: 16 } };
    const table = new TableFile(new Database(':memory:'), options);
    for (let seq = 1; seq <= 20; seq += 1) write(table, [keyed(seq, `key-${seq}`)]);
    table.apply([{ partition: 1, entries: [keyed(21, 'last', 5_500)] }], undefined, partitionCount);
    expect(seqOf(table, `key-${22 - retained}`)).not.toBeNull();
    expect(seqOf(table, `key-${20 - retained}`)).toBeNull();
  });

  it('are split into blocks that each fit in one snapshot transfer message', () => {
    const table = open();
    const change = { kind: 'put', created: true, key: Buffer.from('k'), contentType: '' } as const;
    const value = encodeLogEntryChanges(
      [{ ...change, value: Buffer.alloc(0) }],
      Buffer.alloc(maxStoredResultBytes, 'r'),
    );
    const count = messageBytesMax / maxStoredResultBytes + 1;
    const entries = Array.from({ length: count }, (_, at) =>
      entry(5, at + 1, { kind: 'changes', key: 'k', value, idempotencyKey: `id-${at + 1}`, logTime: 5_000 }),
    );
    write(table, entries);
    const view = table.openSnapshot(1);
    for (let isLast = false; !isLast;) {
      const { rows, last } = view.read(1);
      expect(rows.length).toBeLessThan(messageBytesMax);
      isLast = last;
    }
    view.close();
    expect(entries.map(({ seq }) => seqOf(table, `id-${seq}`))).toEqual(entries.map(({ seq }) => seq));
  });

  it('return the latest result if the same idempotency key was used more than once', () => {
    const table = open();
    write(table, [keyed(1, 'a'), keyed(2, 'b')]);
    write(table, [keyed(3, 'b', 5_090)]);
    write(table, [keyed(4, 'c', 5_090), keyed(5, 'c', 5_090)]);
    expect(['a', 'b', 'c'].map((key) => seqOf(table, key))).toEqual([1, 3, 5]);
    write(table, [entry(5, 6, { logTime: 6_001 })]);
    expect(['a', 'b', 'c'].map((key) => seqOf(table, key))).toEqual([null, 3, 5]);
  });

  it('match a retried write by its idempotency key and target key, even if its value differs', () => {
    const table = open();
    const idOf = (key: string, value: string) =>
      idempotencyRecordIdOf({ ...put(key), value: Buffer.from(value), idempotencyKey: 'i' });
    write(table, [keyed(1, idOf('a', '1')), keyed(2, idOf('b', '1')), keyed(3, 'i')]);
    expect(table.reader.getIdempotencyRecord(1, idOf('a', '2'))).toMatchObject({
      idempotencyKey: idOf('a', '1'),
    });
    const ids = [idOf('a', '1'), idOf('b', '2'), idOf('c', '1'), 'i'];
    expect(ids.map((id) => seqOf(table, id))).toEqual([1, 2, null, 3]);
  });

  it('are evicted by age or count, but only after a minimum retention time', () => {
    const table = open();
    for (let seq = 1; seq <= 50; seq += 1) write(table, [keyed(seq, `i${seq}`)]);
    write(table, [keyed(51, 'i51', 5_100)]);
    expect([seqOf(table, 'i1'), table.replica(1)?.idempotencyCount]).toEqual([1, 51]);
    write(table, [keyed(52, 'i52', 5_101)]);
    expect(['i49', 'i50', 'i51'].map((key) => seqOf(table, key))).toEqual([null, 50, 51]);
    expect([blocksIn(table), table.replica(1)?.idempotencyCount]).toEqual([3, 3]);
    write(table, [entry(5, 53, { logTime: 7_000 })]);
    expect([blocksIn(table), seqOf(table, 'i52')]).toEqual([0, null]);
  });

  it('are distinguished even if their idempotency keys have the same hash', () => {
    const [one, other] = ['plumless', 'buckeroo'];
    expect(crc32(one)).toBe(crc32(other));
    const table = open();
    write(table, [keyed(1, one)]);
    expect([seqOf(table, one), seqOf(table, other)]).toEqual([1, null]);
    write(table, [keyed(2, other, 5_900)]);
    expect([seqOf(table, one), seqOf(table, other)]).toEqual([1, 2]);
    write(table, [entry(5, 3, { logTime: 6_001 })]);
    expect([seqOf(table, one), seqOf(table, other)]).toEqual([null, 2]);
  });

  it('are still found after an older block with colliding key hashes is evicted', () => {
    const [one, other] = ['plumless', 'buckeroo'];
    const table = open();
    write(table, [keyed(1, one), keyed(2, other)]);
    write(table, [keyed(3, one, 5_900)]);
    expect([seqOf(table, one), seqOf(table, other)]).toEqual([3, 2]);
    write(table, [entry(5, 4, { logTime: 6_001 })]);
    expect([seqOf(table, one), seqOf(table, other)]).toEqual([3, null]);
  });

  it('are included in a snapshot of the partition', () => {
    const [source, target] = [open(), open()];
    write(source, [keyed(1, 'a'), keyed(2, 'b')]);
    write(source, [keyed(3, 'c')]);
    write(target, [keyed(1, 'old')]);
    copy(source, target);
    expect(['a', 'b', 'c', 'old'].map((key) => seqOf(target, key))).toEqual([1, 2, 3, null]);
    expect(target.replica(1)?.idempotencyCount).toBe(3);
    while (target.reclaim(100));
    write(target, [keyed(4, 'd')]);
    expect(seqOf(target, 'd')).toBe(4);
  });

  it('are reported as corrupt when their block is corrupt, instead of being treated as missing', () => {
    const table = open();
    write(table, [keyed(1, 'a')]);
    table.database.exec("UPDATE reply_blocks SET replies = replace(replies, '5000', '6000')");
    expect(seqOf(table, 'a')).toBe('corrupt');
    const scrub = new TableScrubber(table.database);
    const found = new Set<number | null>();
    while (scrub.rounds === 0) for (const partition of scrub.step(100)) found.add(partition);
    expect([...found]).toEqual([1]);
  });

  it('are readable through a SQL view', () => {
    const table = open();
    write(table, [keyed(1, 'a')]);
    write(table, [keyed(2, 'b')]);
    const rows = table.database.prepare('SELECT * FROM remembered_replies').all();
    const logTime = '1970-01-01 00:00:05';
    expect(rows).toEqual([
      { partition: 1, idempotency_key: 'a', version: '5-1', kind: 'put', created: 1, log_time: logTime },
      { partition: 1, idempotency_key: 'b', version: '5-2', kind: 'put', created: 1, log_time: logTime },
    ]);
  });

  it('are not saved for a write that fails because the disk is full', () => {
    const table = open();
    table.database.pragma('max_page_count = 1');
    const large = entry(5, 1, { idempotencyKey: 'b', value: 'x'.repeat(20_000) });
    expect(table.apply([{ partition: 1, entries: [large] }])).toBe('full');
    table.database.pragma('max_page_count = 10000');
    write(table, [keyed(1, 'a')]);
    expect([blocksIn(table), seqOf(table, 'a'), seqOf(table, 'b')]).toEqual([1, 1, null]);
  });
});

/**
 * Damages the pages that hold idempotency records, and checks that no record silently disappears.
 *
 * @level gate
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { CorruptPartitionError, dumpPartition } from '../../../node/backup/snapshot/partition-dump.js';
import { isCorruptionError } from '../../../node/storage/storage-error.js';
import { parseSnapshotChunk } from '../../../node/storage/table/snapshot-record.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableScrubber } from '../../../node/storage/table/table-scrub.js';
import { entry } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';

const partitions = [2, 3];
const seqs = [2, 3, 4];
const logTime = 5_000;
const pageNames = ['reply_blocks', 'sqlite_autoindex_reply_blocks_1'];
let directory: string;
let file: string;
let image: Buffer;
/** The file before its last blocks were written. */
let olderImage: Buffer;
/** The start and end offsets of each page in `pageNames`. */
let pages: Map<string, [number, number]>;

function withTable<T>(use: (table: TableFile) => T, onCorruption?: (partition: number) => void): T {
  const table = new TableFile(file, { newStoreId: 'a1', limits: defaultLimits, onCorruption });
  try {
    return use(table);
  } finally {
    table.close();
  }
}

function writeBlocks(seq: number, idempotencyKey = `id-${seq}`): Buffer {
  const entries = [entry(5, seq, { idempotencyKey, logTime })];
  withTable((table) => table.apply(partitions.map((partition) => ({ partition, entries }))));
  return readFileSync(file);
}

beforeAll(() => {
  directory = createTempDirectory('memory');
  file = path.join(directory, 'table.db');
  image = writeBlocks(1, '');
  for (const seq of seqs) [olderImage, image] = [image, writeBlocks(seq)];
  const sql = 'SELECT pgoffset, pgoffset + pgsize FROM dbstat WHERE name = ?';
  pages = withTable(({ database }) => {
    const select = database.prepare<[string], [number, number]>(sql).raw();
    return new Map(pageNames.map((name) => [name, select.get(name) ?? [0, 0]]));
  });
});
afterAll(() => removeTempDirectory(directory));

function unlessCorrupt<T>(read: () => T): T | 'corrupt' {
  try {
    return read();
  } catch (error) {
    if (isCorruptionError((error as Error).cause)) return 'corrupt';
    throw error;
  }
}

function readSnapshot(table: TableFile, partition: number): number[] {
  const snapshot = table.openSnapshot(partition);
  try {
    const records = parseSnapshotChunk(partition, snapshot.atSeq, snapshot.read(1e6).rows) ?? [];
    return records.flatMap((record) => (record.type === 'reply' && record.idempotencyKey ? record.seq : []));
  } finally {
    snapshot.close();
  }
}

/** Returns the outcomes of the lookups, a snapshot and an eviction: `intact`, `corrupt` or `wrong ...`. */
function useRecords(table: TableFile, partition: number): string[] {
  const lookups = seqs.map((seq) => {
    const record = table.reader.getIdempotencyRecord(partition, `id-${seq}`);
    return record === 'corrupt' ? record : record?.version.seq === seq;
  });
  const snapshot = unlessCorrupt(() => readSnapshot(table, partition).join() === seqs.join());
  const eviction = unlessCorrupt(() => {
    const replicas = [{ partition, logTime: defaultLimits.idempotencyTtlMs + logTime, keepsStage: false }];
    table.cleanUp({ replicas, partitionCount: 1 });
    return table.replica(partition)?.idempotencyCount === seqs.length;
  });
  const describe = (name: string, outcome: boolean | 'corrupt') =>
    outcome === 'corrupt' ? outcome : outcome ? 'intact' : `wrong ${name}`;
  return [
    ...lookups.map((outcome) => describe('lookup', outcome)),
    describe('snapshot', snapshot),
    describe('eviction', eviction),
  ];
}

function outcomesOf(damaged: Buffer): string[] {
  writeFileSync(file, damaged);
  return withTable((table) => partitions.flatMap((partition) => useRecords(table, partition)));
}

function withStalePage(name: string): Buffer {
  const [start, end] = pages.get(name) ?? [0, 0];
  const damaged = Buffer.from(image);
  olderImage.copy(damaged, start, start, end);
  return damaged;
}

it('intact records are not reported as corrupt', () => {
  expect(new Set(outcomesOf(image))).toEqual(new Set(['intact']));
});

it.each(pageNames)('a flipped bit in any used byte of %s is harmless or reported', (name) => {
  const [start, end] = pages.get(name) ?? [0, 0];
  // See "B-tree Pages" in SQLite's file format: the header, the cell pointers, a gap, and the cells.
  const gapStart = start + 8 + 2 * image.readUInt16BE(start + 3);
  const gapEnd = start + image.readUInt16BE(start + 5);
  const outcomes = new Set<string>();
  for (let at = start; at < end; at = at + 1 === gapStart ? gapEnd : at + 1) {
    for (const bit of name === 'reply_blocks' ? [at % 8] : [0, 1, 2, 3, 4, 5, 6, 7]) {
      const damaged = Buffer.from(image);
      damaged.writeUInt8(damaged.readUInt8(at) ^ (1 << bit), at);
      for (const outcome of outcomesOf(damaged)) outcomes.add(outcome);
    }
  }
  expect([...outcomes].sort()).toEqual(['corrupt', 'intact']);
});

it.each(pageNames)('a stale page of %s fails lookups, snapshots and backups', async (name) => {
  writeFileSync(file, withStalePage(name));
  const outcomes = withTable((table) => [
    table.reader.getIdempotencyRecord(2, 'id-4'),
    unlessCorrupt(() => readSnapshot(table, 2)),
  ]);
  expect(outcomes).toEqual(['corrupt', 'corrupt']);
  const dump = dumpPartition(file, 1e6, { partition: 2, epoch: 5, afterSeq: 0 });
  await expect(dump.next()).rejects.toThrow(CorruptPartitionError);
});

it('an eviction that is visible before the writer reports it does not count as corruption', () => {
  writeFileSync(file, image);
  withTable(({ reader }) => {
    expect(reader.getIdempotencyRecord(2, 'id-2')).toMatchObject({ version: { seq: 2 } });
    const replicas = [{ partition: 2, logTime: 2 * defaultLimits.idempotencyTtlMs, keepsStage: false }];
    withTable((writer) => writer.cleanUp({ replicas, partitionCount: 1 }));
    expect(reader.getIdempotencyRecord(2, 'id-2')).toBeNull();
  });
});

it('a lost block is noticed although a stale block makes up the count, also by the scrub', () => {
  writeFileSync(file, image);
  withTable((table) => {
    const { database } = table;
    database.exec('CREATE TEMP TABLE stale AS SELECT * FROM reply_blocks');
    const entries = [entry(5, 5, { idempotencyKey: 'id-5', logTime: 2 * defaultLimits.idempotencyTtlMs })];
    table.apply([{ partition: 2, entries }]);
    expect(table.replica(2)?.idempotencyCount).toBe(1);
    database.exec(`DELETE FROM reply_blocks WHERE last_seq = 5;
      INSERT OR IGNORE INTO reply_blocks SELECT * FROM stale WHERE last_seq = 4`);
    expect(table.reader.getIdempotencyRecord(2, 'id-5')).toBe('corrupt');
    expect(unlessCorrupt(() => readSnapshot(table, 2))).toBe('corrupt');
    const scrub = new TableScrubber(database);
    expect([1, 2, 3].flatMap(() => [...scrub.step(1_000)])).toEqual([2]);
  });
});

it('an eviction that finds a corrupt header reports the partition once, and writes continue', () => {
  writeFileSync(file, image);
  const reports: number[] = [];
  const write = (table: TableFile, seq: number) => {
    const entries = [entry(5, seq, { logTime: 2 * defaultLimits.idempotencyTtlMs })];
    return table.apply([{ partition: 2, entries }]);
  };
  const outcomes = withTable(
    (table) => {
      table.database.exec("UPDATE reply_blocks SET hashes = x'00000000' WHERE last_seq = 3");
      return [write(table, 5), write(table, 6)];
    },
    (partition) => reports.push(partition),
  );
  expect([outcomes, reports]).toEqual([['applied', 'applied'], [2]]);
});

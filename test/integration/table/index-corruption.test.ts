/**
 * Flips bits in parts of the table file that have no checksum, and checks that no row silently disappears.
 *
 * @level full
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { CorruptPartitionError, dumpPartition } from '../../../node/backup/snapshot/partition-dump.js';
import { isCorruptionError } from '../../../node/storage/storage-error.js';
import { parseSnapshotChunk } from '../../../node/storage/table/snapshot-record.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableScrubber } from '../../../node/storage/table/table-scrub.js';
import { until } from '../../support/until.js';
import { bytesOf, entry, promise, sync } from '../local-store/entries.js';
import {
  apply,
  createTempDirectory,
  open,
  removeTempDirectory,
  submitDone,
} from '../local-store/temp-directory.js';

const partitions = [1, 2, 3];
/** Long keys give the index two levels. */
const keys = Array.from({ length: 60 }, (_, index) => `key-${100 + index}-${'x'.repeat(80)}`);
const written = keys.map((key, index) => entry(5, index + 1, { key }));
let directory: string;
let file: string;
let image: Buffer;

beforeEach(async () => {
  directory = createTempDirectory('memory');
  file = path.join(directory, 'table.db');
  const store = await open(directory);
  for (const partition of partitions) {
    await submitDone(store, [promise(partition, 5), sync(partition, 5, 0, written)]);
    await apply(store, partition, written);
  }
  await store.close();
  image = readFileSync(file);
});
afterEach(() => removeTempDirectory(directory));

/** The size of the page header, by the page type in SQLite's file format. */
const indexPages = { 2: 12, 10: 8 };
const rowPages = { 13: 8 };

/** Returns the file offsets of the keys in the entries or rows of the second slot. The slot precedes its key. */
function keyOffsets(pages: Partial<Record<number, number>> = indexPages): number[] {
  const pageBytes = image.readUInt16BE(16);
  const offsets: number[] = [];
  for (let page = pageBytes; page < image.length; page += pageBytes) {
    const headerBytes = pages[image.readUInt8(page)];
    if (headerBytes === undefined) continue;
    for (let cell = 0; cell < image.readUInt16BE(page + 3); cell += 1) {
      const at = image.indexOf('key-', page + image.readUInt16BE(page + headerBytes + 2 * cell));
      if (at < page + pageBytes && image[at - 1] === 2) offsets.push(at);
    }
  }
  expect(offsets).toHaveLength(keys.length);
  return offsets;
}

function flip(at: number, mask: number): void {
  const bytes = Buffer.from(image);
  bytes.writeUInt8(bytes.readUInt8(at) ^ mask, at);
  writeFileSync(file, bytes);
}

/** The offset from the start of a key, and the bit, of each kind of corruption. */
const flips: [string, number, number][] = [
  ['a higher slot', -1, 64],
  ['a lower slot', -1, 2],
  ['a much higher key', 0, 16],
  ['a much lower key', 0, 64],
  ['the key of a neighbor', 6, 1],
  ['a slightly higher key', 20, 1],
];

function countSnapshotRows(table: TableFile, partition: number): number | 'corrupt' {
  const snapshot = table.openSnapshot(partition);
  try {
    // A corrupt entry must not make the snapshot repeat rows forever.
    for (let count = 0, chunks = 0; chunks < keys.length; chunks += 1) {
      const { rows, last } = snapshot.read(1_000);
      const records = parseSnapshotChunk(partition, snapshot.atSeq, rows);
      if (records === null) return 'corrupt';
      count += records.filter(({ type }) => type === 'row').length;
      if (last) return count;
    }
    return Infinity;
  } catch (error) {
    if (isCorruptionError((error as Error).cause)) return 'corrupt';
    throw error;
  } finally {
    snapshot.close();
  }
}

function countListedRows(table: TableFile, partition: number, isReverse: boolean): number | 'corrupt' {
  const query = {
    wanted: 'values',
    limit: 1_000,
    bytesMax: 1e6,
    isReverse,
    consistency: 'linearizable',
  } as const;
  const range = { start: bytesOf('key-'), end: bytesOf('key.') };
  const found = table.reader.readRange([partition], {
    ...query,
    range,
    prefix: range.start,
    delimiter: bytesOf(''),
  });
  return found === 'corrupt' ? found : found.count;
}

it.each(flips)(
  'reads return every row or report corruption if an index entry has %s',
  (_name, offset, mask) => {
    const failures = new Set<string>();
    for (const at of keyOffsets()) {
      flip(at + offset, mask);
      const table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
      for (const partition of partitions) {
        if (keys.some((key) => table.reader.get(partition, bytesOf(key)) === null)) failures.add('get');
        const counts = {
          snapshot: countSnapshotRows(table, partition),
          listing: countListedRows(table, partition, false),
          'reverse listing': countListedRows(table, partition, true),
        };
        for (const [name, count] of Object.entries(counts))
          if (count !== 'corrupt' && count !== keys.length) failures.add(name);
      }
      table.close();
    }
    expect([...failures]).toEqual([]);
  },
);

it('an intact index reports no corruption', () => {
  const table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
  for (const partition of [...partitions, 4]) {
    const absent = ['a', 'key-130', 'z'].map((key) => table.reader.get(partition, bytesOf(key)));
    const counts = [countSnapshotRows(table, partition), countListedRows(table, partition, false)];
    const count = partition === 4 ? 0 : keys.length;
    expect([absent, counts]).toEqual([Array(3).fill(null), [count, count]]);
  }
  table.close();
});

it.each(flips)(
  'a backup does not read a partition with an index entry that has %s',
  async (name, offset, mask) => {
    flip((keyOffsets()[30] ?? 0) + offset, mask);
    const dump = async () => {
      for await (const dumped of dumpPartition(file, 1e6, { partition: 2, epoch: 5, afterSeq: 0 }))
        return dumped.rows;
      return 0;
    };
    // SQLite does not compare an entry with the start of the scan, so a lower slot hides nothing.
    if (name === 'a lower slot') expect(await dump()).toBe(keys.length);
    else await expect(dump()).rejects.toThrow(CorruptPartitionError);
  },
);

it.each(flips)(
  'a store asks to be replaced if an obsolete index entry has %s',
  async (_name, offset, mask) => {
    flip((keyOffsets()[30] ?? 0) + offset, mask);
    const table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
    table.drop(2);
    table.close();
    const reports: unknown[] = [];
    const report = (found: unknown) => void reports.push(found);
    const store = await open(directory, { scrubRowsPerSecond: 0, onCorruption: report, onFailure: report });
    await until('a report', () => reports.length > 0);
    await store.close();
    expect(reports).toEqual([null]);
  },
);

it('a snapshot that finds corruption reports its partition, and does not block later requests', async () => {
  flip((keyOffsets()[30] ?? 0) - 1, 64);
  const reports: unknown[] = [];
  const report = (found: unknown) => void reports.push(found);
  const store = await open(directory, { scrubRowsPerSecond: 0, onCorruption: report, onFailure: report });
  store.table.openSnapshot(2, ({ handle }) => store.table.readSnapshot(handle, 1e6, report));
  await until('a report', () => reports.length > 0);
  expect(reports[0]).toBe(2);
  await apply(store, 1, [entry(5, keys.length + 1)]);
  await store.close();
  expect(reports).toEqual([2, 'corrupt']);
});

it('a store closes although corruption blocks one of its requests', async () => {
  flip((keyOffsets()[30] ?? 0) - 1, 64);
  const reports: unknown[] = [];
  const report = (found: unknown) => void reports.push(found);
  const store = await open(directory, { scrubRowsPerSecond: 0, onCorruption: report, onFailure: report });
  const overwrites = keys.map((key, index) => entry(5, keys.length + index + 1, { key }));
  void apply(store, 2, overwrites).then(report);
  await until('a report', () => reports.length > 0);
  await store.close();
  expect(reports).toEqual([null]);
});

it.each(flips)('a write is applied exactly or fails if an index entry has %s', (_name, offset, mask) => {
  const rowCounts = new Set<number | undefined>();
  for (const at of keyOffsets()) {
    flip(at + offset, mask);
    const table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
    const countRows = table.database.prepare<[], number>('SELECT count(*) FROM rows NOT INDEXED').pluck();
    try {
      for (const [index, key] of keys.entries())
        table.apply([{ partition: 2, entries: [entry(5, keys.length + index + 1, { key })] }]);
    } catch (error) {
      if (!isCorruptionError((error as Error).cause)) throw error;
    }
    // A write that overlooks a key would give it a second row.
    rowCounts.add(countRows.get());
    table.close();
  }
  expect([...rowCounts]).toEqual([partitions.length * keys.length]);
});

function scrubOnePass(table: TableFile): (number | null)[] {
  const scrub = new TableScrubber(table.database);
  return [1, 2, 3].flatMap(() => [...scrub.step(1_000)]);
}

it('a corrupt row header is reported as corruption, not as an I/O error', () => {
  const rowAt = keyOffsets(rowPages)[30] ?? 0;
  const key = image.toString('latin1', rowAt, rowAt + (keys[0]?.length ?? 0));
  const outcomes = new Set<string>();
  for (let bit = 0; bit < 8 * 14; bit += 1) {
    flip(rowAt - 1 - (bit >> 3), 1 << (bit & 7));
    const table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
    for (const partition of partitions) {
      table.reader.get(partition, bytesOf(key));
      countSnapshotRows(table, partition);
    }
    outcomes.add(scrubOnePass(table).length > 0 ? 'reported' : 'harmless');
    table.close();
  }
  expect(outcomes).toContain('reported');
});

it('the scrub reports a wrong hash of an idempotency key', () => {
  const table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
  table.apply([{ partition: 2, entries: [entry(5, keys.length + 1, { idempotencyKey: 'id' })] }]);
  expect(scrubOnePass(table)).toEqual([]);
  table.database.exec("UPDATE reply_blocks SET hashes = x'00000000'");
  expect(scrubOnePass(table)).toEqual([2]);
  table.close();
});

it('the scrub reports a job that the index of ready jobs lacks', () => {
  const id = '0000000000000002.8o7i83';
  let table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
  table.apply([{ partition: 2, entries: [entry(5, keys.length + 1, { key: `{q}/${id}` })] }]);
  expect(scrubOnePass(table)).toEqual([]);
  const page = table.database.prepare("SELECT pageno FROM dbstat WHERE name = 'ready_jobs'").pluck().get();
  table.close();
  image = readFileSync(file);
  flip(image.indexOf(`{q}/${id}`, (Number(page) - 1) * image.readUInt16BE(16)) + 1, 2);
  table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
  expect(scrubOnePass(table)).toEqual([2]);
  table.close();
});

it.each([
  'UPDATE replicas SET partition = 66',
  'UPDATE replicas SET slot = 66',
  'UPDATE replicas SET applied_seq = 1',
  'DELETE FROM replicas',
])(
  'a partition does not appear empty or older if its metadata is damaged while the table is open: %s',
  async (change) => {
    const table = new TableFile(file, { newStoreId: '', limits: defaultLimits });
    table.database.exec(`${change} WHERE partition = 2`);
    expect(table.reader.get(2, bytesOf(keys[0] ?? ''))).not.toBeNull();
    expect([
      table.reader.getIdempotencyRecord(2, 'id'),
      table.reader.readJobs(2, (jobs) => jobs.lastId('{q}/')),
      table.reader.readDeadlines(2, { after: { at: 0, key: bytesOf('') }, through: 1, limit: 1 }),
    ]).toEqual(Array(3).fill('corrupt'));
    expect([countListedRows(table, 2, false), countSnapshotRows(table, 2)]).toEqual(['corrupt', keys.length]);
    const dump = dumpPartition(file, 1e6, { partition: 2, epoch: 5, afterSeq: 0 });
    await expect(dump.next()).rejects.toThrow(CorruptPartitionError);
    expect(scrubOnePass(table)).toContain(null);
    table.close();
  },
);

it('a read of a page that SQLite rejects does not fail the store when its transaction ends', async () => {
  const pageBytes = image.readUInt16BE(16);
  const rowAt = keyOffsets(rowPages)[30] ?? 0;
  flip(rowAt - (rowAt % pageBytes), 16);
  const endings: (() => void)[] = [];
  const store = await open(directory, { scrubRowsPerSecond: 0, endOfTurn: (end) => endings.push(end) });
  expect(keys.map((key) => store.table.get(2, bytesOf(key)))).toContain('corrupt');
  expect(endings).toHaveLength(1);
  for (const end of endings) expect(end).not.toThrow();
  await store.close();
});

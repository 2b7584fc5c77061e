/** @level gate */
import { cpSync, existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { decodeEntryContent, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type { RecoveredLocalStore } from '../../../core/protocol/messages/log-writer-command.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { recoverLocalStore } from '../../../node/storage/crash-recovery.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableScrubber } from '../../../node/storage/table/table-scrub.js';
import { append, bytesOf, entry, promise, sync, textOf } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';

const files = ['log.db', 'log.db-wal', 'table.db', 'table.db-wal'];
const partitions = [1, 2, 3];
const lastSeq = 60;
const committedSeq = 50;
const appliedSeq = 40;
const trials = 50;

/** Returns a seeded pseudorandom number generator, so that every run injects the same corruption. */
function randomFrom(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

function written(partition: number, seq: number): Entry {
  // Small entries share a log block, and large entries span several blocks.
  const value = `${partition}-${seq}-`.repeat(seq % 4 === 0 ? 1_000 : 20);
  return entry(5, seq, { value, idempotencyKey: seq % 5 === 0 ? `id-${seq}` : '' });
}

function writtenAll(partition: number, fromSeq: number, throughSeq: number): Entry[] {
  return Array.from({ length: throughSeq - fromSeq + 1 }, (_, index) => written(partition, fromSeq + index));
}

function openFiles(directory: string): { log: LogFile; table: TableFile } {
  const log = new LogFile(path.join(directory, 'log.db'), {
    clusterId: 'c',
    newStoreId: 'a1',
    verify: 'afterUncleanEnd',
  });
  const table = new TableFile(path.join(directory, 'table.db'), { newStoreId: 'a1', limits: defaultLimits });
  return { log, table };
}

/**
 * Creates the files that a crash leaves behind, with all data in the main files or the newer half in the
 * WALs.
 */
function makeImage(image: string, where: 'main' | 'wal'): void {
  const directory = createTempDirectory('memory');
  const { log, table } = openFiles(directory);
  recoverLocalStore(log, table);
  for (const partition of partitions) {
    log.commit([promise(partition, 5), sync(partition, 5, 0, writtenAll(partition, 1, appliedSeq))]);
    table.apply([{ partition, entries: writtenAll(partition, 1, appliedSeq / 2) }]);
  }
  log.makeDurable();
  table.makeDurable();
  for (let seq = appliedSeq + 1; seq <= lastSeq; seq += 1) {
    log.commit(partitions.map((partition) => append(partition, 5, [written(partition, seq)])));
  }
  const commits = partitions.map((partition) => ({ partition, seq: committedSeq, acks: [] }));
  log.commit([{ type: 'recordCommits', commits }]);
  for (const partition of partitions) {
    table.apply([{ partition, entries: writtenAll(partition, appliedSeq / 2 + 1, appliedSeq) }]);
  }
  if (where === 'main') {
    log.makeDurable();
    table.makeDurable();
  }
  for (const name of files) {
    if (existsSync(path.join(directory, name))) cpSync(path.join(directory, name), path.join(image, name));
  }
  log.close();
  table.close();
  removeTempDirectory(directory);
}

function flipByte(file: string, at: number, mask: number): void {
  const bytes = readFileSync(file);
  bytes[at] = (bytes[at] ?? 0) ^ mask;
  writeFileSync(file, bytes);
}

/** Outcome of opening corrupt files. In every case, the data that the local store returns must be correct. */
type Outcome = 'whole' | 'shorter' | 'forgotten' | 'found' | 'lostData' | 'failed';

function check(directory: string): Outcome {
  let log: LogFile | null = null;
  let table: TableFile | null = null;
  try {
    log = new LogFile(path.join(directory, 'log.db'), {
      clusterId: 'c',
      newStoreId: 'a1',
      verify: 'afterUncleanEnd',
    });
    table = new TableFile(path.join(directory, 'table.db'), { newStoreId: 'a1', limits: defaultLimits });
    const recovered = recoverLocalStore(log, table);
    return checkOpened(recovered, log, table);
  } catch (error) {
    // Only the expected storage errors are acceptable; any other error fails the test.
    const name = error instanceof Error ? error.name : '';
    if (name === 'DataLossError' || name === 'StoreIdentityMismatchError') return 'lostData';
    if (name === 'StorageError') return 'failed';
    throw error;
  } finally {
    log?.database.close();
    table?.database.close();
  }
}

/**
 * Faster equivalent of `expect(seen).toEqual(expected)`, which would dominate the run time of these tests.
 */
function judge(seen: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(seen, expected)) expect(seen).toEqual(expected);
}

function checkOpened(recovered: RecoveredLocalStore, log: LogFile, table: TableFile): Outcome {
  let outcome: Outcome = 'whole';
  expect(recovered.storeId).toBe('a1');
  const found = new Set(recovered.replicas.map(({ partition }) => partition));
  for (const replica of recovered.replicas) {
    const { partition } = replica;
    expect(partitions).toContain(partition);
    expect(replica.promisedEpoch).toBe(5);
    if (replica.lostLog) {
      expect(replica).toMatchObject({ syncedEpoch: 0, lastSeq: 0, appliedSeq: 0, tail: [] });
      outcome = 'forgotten';
      continue;
    }
    if (replica.lastSeq < lastSeq) outcome = outcome === 'forgotten' ? outcome : 'shorter';
    let seq = replica.baseSeq;
    for (const one of log.read(partition, replica.baseSeq + 1, 1e9)) {
      seq += 1;
      judge(Buffer.compare(one.bytes, written(partition, seq).bytes), 0);
    }
    expect(seq).toBe(replica.lastSeq);
    if (!checkTable(table, partition, replica.appliedSeq)) outcome = 'found';
  }
  if (found.size < partitions.length) outcome = 'shorter';
  return outcome;
}

/**
 * Returns false if a row is missing or corrupt and the scrub reports it. Wrong data or an unreported loss
 * fails the test.
 */
function checkTable(table: TableFile, partition: number, throughSeq: number): boolean {
  let intact = true;
  for (let seq = 1; seq <= throughSeq; seq += 1) {
    const expected = decodeEntryContent(written(partition, seq));
    const row = table.reader.get(partition, bytesOf(`key-${seq}`));
    if (row === null || row === 'corrupt') intact = false;
    else judge([textOf(row.value), row.version], [textOf(expected.value), expected.version]);
    if (expected.idempotencyKey !== '') {
      const reply = table.reader.getIdempotencyRecord(partition, expected.idempotencyKey);
      if (reply === null || reply === 'corrupt') intact = false;
      else judge([reply.version, reply.idempotencyKey], [expected.version, expected.idempotencyKey]);
    }
  }
  if (intact) return true;
  const scrub = new TableScrubber(table.database);
  const corrupt = new Set<number | null>();
  for (let step = 0; step < 20; step += 1) for (const one of scrub.step(100)) corrupt.add(one);
  expect([...corrupt].some((one) => one === partition || one === null)).toBe(true);
  return false;
}

it('the background corruption scan slows down on a small table, so that a full pass takes ten minutes', () => {
  const directory = createTempDirectory('memory');
  const table = new TableFile(path.join(directory, 'table.db'), { newStoreId: 'a1', limits: defaultLimits });
  const scrub = new TableScrubber(table.database);
  const insert = table.database.prepare(`INSERT INTO rows VALUES (?, 1, ?, 1, 1, '', 0, 0, NULL, 0, x'')`);
  const paces = [1, 60_000, 10_000_000].map((id) => {
    insert.run(id, bytesOf(String(id)));
    return scrub.rowsPerSecond;
  });
  expect(paces).toEqual([20, 100, 200]);
  table.close();
  removeTempDirectory(directory);
});

it('the background corruption scan reports a corrupt last page of the table instead of throwing', () => {
  const directory = createTempDirectory('memory');
  const file = path.join(directory, 'table.db');
  const table = new TableFile(file, { newStoreId: 'a1', limits: defaultLimits });
  const insert = table.database.prepare(`INSERT INTO rows VALUES (?, 1, ?, 1, 1, '', 0, 0, NULL, 0, ?)`);
  for (let id = 1; id <= 100; id += 1) insert.run(id, bytesOf(String(id)), new Uint8Array(500));
  const { page } = table.database
    .prepare<[], { page: number }>(`SELECT max(pageno) AS page FROM dbstat WHERE name = 'rows'`)
    .get() ?? { page: 0 };
  const pageBytes = table.database.pragma('page_size', { simple: true }) as number;
  table.database.pragma('wal_checkpoint(TRUNCATE)');
  table.close();
  const bytes = readFileSync(file);
  bytes.fill(0, (page - 1) * pageBytes, page * pageBytes);
  writeFileSync(file, bytes);
  const corrupt = new TableFile(file, { newStoreId: 'a1', limits: defaultLimits });
  expect([...new TableScrubber(corrupt.database).step(null)]).toEqual([null]);
  corrupt.close();
  removeTempDirectory(directory);
});

describe.each(['main', 'wal'] as const)('corrupt files, with the latest data in the %s files', (where) => {
  let image: string;
  let directory: string;
  beforeAll(() => {
    image = createTempDirectory('memory');
    directory = createTempDirectory('memory');
    makeImage(image, where);
  });
  afterAll(() => {
    removeTempDirectory(image);
    removeTempDirectory(directory);
  });

  function restore(): void {
    for (const name of [...files, 'log.db-shm', 'table.db-shm'])
      rmSync(path.join(directory, name), { force: true });
    for (const name of files) {
      if (existsSync(path.join(image, name))) cpSync(path.join(image, name), path.join(directory, name));
    }
  }

  it('a local store recovers all its data when its files are not corrupted', () => {
    restore();
    expect(check(directory)).toBe('whole');
  });

  it.each(files)('never returns wrong data after a bit flip in %s', (name) => {
    const file = path.join(directory, name);
    const random = randomFrom(files.indexOf(name) + 1);
    const outcomes = new Map<Outcome, number>();
    for (let trial = 0; trial < trials; trial += 1) {
      restore();
      if (!existsSync(file) || statSync(file).size === 0) return;
      flipByte(file, random(statSync(file).size), 1 << random(8));
      const outcome = check(directory);
      outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    }
    // Most of a file is row data, so some corruption must be detected. Other files are exempt, because a WAL
    // supersedes their pages or the log replays their data.
    const isNewest = where === 'main' || name === 'log.db-wal';
    if (isNewest) expect(outcomes.get('whole') ?? 0).toBeLessThan(trials * 0.95);
  });

  it.each(files.filter((name) => name.endsWith('-wal')))(
    'never returns wrong data after %s is truncated',
    (name) => {
      const file = path.join(directory, name);
      const random = randomFrom(77);
      for (let trial = 0; trial < 25; trial += 1) {
        restore();
        if (!existsSync(file) || statSync(file).size === 0) return;
        truncateSync(file, random(statSync(file).size));
        const outcome = check(directory);
        // A table that is behind is rolled forward from the log. A lost log tail must be detected by the
        // peers.
        expect(name.startsWith('table') ? ['whole'] : ['whole', 'shorter', 'lostData']).toContain(outcome);
      }
    },
  );
});

/** @level full */
import { statSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { defaultLimits } from '../../../core/limits.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { TableVacuum, vacuumDelay } from '../../../node/storage/table/table-vacuum.js';
import { bytesOf, entry, promise, sync, append } from '../local-store/entries.js';
import {
  apply,
  checkpoint,
  createTempDirectory,
  open,
  removeTempDirectory,
  submitDone,
} from '../local-store/temp-directory.js';
import { until } from '../../support/until.js';

const mebibyte = 1024 * 1024;
const value = 'v'.repeat(mebibyte);
const restMs = 60_000;
const plenty = () => ({ freeBytes: 1e12, reserveBytes: 64 * mebibyte });

let directory: string;
let file: string;
beforeEach(() => {
  directory = createTempDirectory('memory');
  file = path.join(directory, 'table.db');
});
afterEach(() => removeTempDirectory(directory));

const openTable = () => new TableFile(file, { newStoreId: 'a1', limits: defaultLimits });
const fileMebibytes = () => statSync(file).size / mebibyte;
const emptyMebibytes = (table: TableFile) => table.freeBytes / mebibyte;

/** Writes `values` values of 1 MiB, then deletes the first `deleted` of them. */
function fill(table: TableFile, values: number, deleted: number): void {
  for (let seq = 1; seq <= values + deleted; seq += 1) {
    const isPut = seq <= values;
    const key = `key-${isPut ? seq : seq - values}`;
    const one = isPut ? entry(1, seq, { key, value }) : entry(1, seq, { key, kind: 'delete' });
    table.apply([{ partition: 1, entries: [one] }]);
  }
  table.makeDurable();
}

function keysOf(table: TableFile, values: number): string[] {
  const keys = Array.from({ length: values }, (_, index) => `key-${index + 1}`);
  return keys.filter((key) => {
    const row = table.reader.get(1, bytesOf(key));
    if (row === 'corrupt') throw new Error(`${key} is damaged`);
    return row?.value.length === mebibyte;
  });
}

/** Calls `step` once per simulated second from `fromMs` to `toMs`. */
function runVacuum(vacuum: TableVacuum, fromMs: number, toMs: number, disk = plenty): void {
  for (let now = fromMs; now <= toMs; now += 1_000) vacuum.step(now, disk);
}

describe('reclaiming free space in the table file', () => {
  it('shrinks the file after a delay and keeps every row', () => {
    const table = openTable();
    fill(table, 100, 90);
    const vacuum = new TableVacuum(table.database, restMs);
    runVacuum(vacuum, 0, restMs - 1_000);
    expect(fileMebibytes()).toBeGreaterThan(100);
    runVacuum(vacuum, restMs, 2 * restMs);
    expect(fileMebibytes()).toBeLessThan(11);
    expect(keysOf(table, 100)).toEqual(Array.from({ length: 10 }, (_, index) => `key-${index + 91}`));
    expect(table.database.pragma('integrity_check', { simple: true })).toBe('ok');
    table.close();
  });

  it('leaves a little free space for reuse, and returns a large amount without delay at any file size', () => {
    const delay = (free: number, used: number) => vacuumDelay(free * mebibyte, used * mebibyte, restMs);
    expect([delay(7, 1), delay(9, 1), delay(60, 1_000), delay(70, 1_000)]).toEqual([
      Infinity,
      restMs,
      Infinity,
      restMs,
    ]);
    expect([delay(256, 1_000_000), delay(100_000, 1_000_000)]).toEqual([0, 0]);
  });

  it('rewrites a file that has little data left, without disturbing a reader', () => {
    const table = openTable();
    fill(table, 270, 265);
    const reader = new Database(file, { readonly: true });
    const count = reader.prepare('SELECT count(*) FROM entries WHERE length(value) > 0').pluck();
    expect(count.get()).toBe(5);
    new TableVacuum(table.database, restMs).step(0, plenty);
    expect(fileMebibytes()).toBeLessThan(6);
    expect(statSync(`${file}-wal`).size).toBe(0);
    expect(count.get()).toBe(5);
    reader.close();
    expect(table.apply([{ partition: 2, entries: [entry(1, 1)] }])).toBe('applied');
    expect(keysOf(table, 270)).toHaveLength(5);
    table.close();
  });

  it('shrinks in steps if the disk has no space for a rewrite, and reports its backlog', () => {
    const table = openTable();
    fill(table, 270, 260);
    const vacuum = new TableVacuum(table.database, restMs);
    const disk = () => ({ freeBytes: 16 * mebibyte, reserveBytes: 4 * mebibyte });
    vacuum.step(0, disk);
    expect([vacuum.isBehind, Math.round(fileMebibytes() / 10)]).toEqual([true, 27]);
    // Deleting dropped partitions must resume when the vacuum cannot run, because that frees space.
    vacuum.step(1, () => ({ ...disk(), freeBytes: 0 }));
    expect(vacuum.isBehind).toBe(false);
    runVacuum(vacuum, 1_000, 1_000_000, disk);
    expect(fileMebibytes()).toBeLessThan(11);
    expect(keysOf(table, 270)).toHaveLength(10);
    table.close();
  });

  it('does not temporarily consume extra disk space while it shrinks the file', () => {
    const table = openTable();
    fill(table, 100, 80);
    const vacuum = new TableVacuum(table.database, restMs);
    const walBytes = () => statSync(`${file}-wal`).size / mebibyte;
    const all = () => emptyMebibytes(table) - fileMebibytes() - walBytes();
    runVacuum(vacuum, 0, restMs - 1_000);
    const before = all();
    for (let now = restMs; now < 2 * restMs; now += 1_000) {
      vacuum.step(now, plenty);
      // Allows for the WAL of one step.
      expect(all()).toBeGreaterThan(before - 9);
    }
    expect(fileMebibytes()).toBeLessThan(30);
    table.close();
  });

  it('is postponed while the disk is nearly full', () => {
    const table = openTable();
    fill(table, 100, 80);
    const vacuum = new TableVacuum(table.database, restMs);
    runVacuum(vacuum, 0, 3 * restMs, () => ({ freeBytes: mebibyte, reserveBytes: mebibyte }));
    runVacuum(vacuum, 3 * restMs, 6 * restMs, () => ({
      freeBytes: 16 * mebibyte,
      reserveBytes: 64 * mebibyte,
    }));
    expect(fileMebibytes()).toBeGreaterThan(100);
    runVacuum(vacuum, 6 * restMs, 10 * restMs, () => ({
      freeBytes: 16 * mebibyte,
      reserveBytes: 8 * mebibyte,
    }));
    expect(fileMebibytes()).toBeLessThan(30);
    table.close();
  });

  it('waits while a reader is active, because the WAL would only grow', () => {
    const table = openTable();
    fill(table, 100, 80);
    const vacuum = new TableVacuum(table.database, restMs);
    const reader = new Database(file, { readonly: true });
    reader.exec('BEGIN');
    reader.prepare('SELECT count(*) FROM rows').get();
    runVacuum(vacuum, 0, 3 * restMs);
    expect(statSync(`${file}-wal`).size).toBeLessThan(12 * mebibyte);
    expect(fileMebibytes()).toBeGreaterThan(100);
    reader.exec('COMMIT');
    reader.close();
    runVacuum(vacuum, 3 * restMs, 5 * restMs);
    expect(fileMebibytes()).toBeLessThan(30);
    table.close();
  });

  it('runs on the table thread of an open local store', async () => {
    const store = await open(directory, { vacuumDelayMs: 1 });
    await submitDone(store, [promise(1, 1), sync(1, 1)]);
    for (let seq = 1; seq <= 160; seq += 1) {
      const key = `key-${(seq - 1) % 80}`;
      const one = seq <= 80 ? entry(1, seq, { key, value }) : entry(1, seq, { key, kind: 'delete' });
      await submitDone(store, [append(1, 1, [one])]);
      await apply(store, 1, [one]);
    }
    await checkpoint(store);
    await until(() => store.space().emptyInTableBytes <= 8 * mebibyte && fileMebibytes() <= 9);
    expect(store.table.get(1, bytesOf('key-79'))).toBeNull();
    await store.close();
  });
});

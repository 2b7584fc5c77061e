/** Helpers that open a `LogFile` on an existing database connection and inspect its contents. */
import { expect } from '@jest/globals';
import type Database from 'better-sqlite3';
import type { LogWriterCommand } from '../../../core/protocol/messages/log-writer-command.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { promise, sync } from '../local-store/entries.js';

export const identity = { clusterId: 'c', newStoreId: 'a1' };
export const initialBoot: LogWriterCommand[] = [promise(1, 5), sync(1, 5), promise(2, 5), sync(2, 5)];

export function open(database: Database.Database): LogFile {
  return new LogFile(database, { ...identity, verify: true });
}

/** Returns the epoch and sequence number of every log entry of the partition. */
export function storedEntries(log: LogFile, partition: number): [number, number][] {
  const found: [number, number][] = [];
  const { baseSeq = 0 } = log.replica(partition) ?? {};
  for (;;) {
    // Each read returns a limited number of entries.
    const some = log.read(partition, baseSeq + found.length + 1, 1e9);
    if (some.length === 0) return found;
    for (const { epoch, seq } of some) found.push([epoch, seq]);
  }
}

export function slotCount(database: Database.Database): number {
  return database.prepare<[], number>('SELECT count(*) FROM log').pluck().get() ?? 0;
}

/** Compacts the whole log, then asserts that all slots are free and numbered without gaps. */
export function expectAllSlotsFree(log: LogFile): void {
  log.commit([1, 2].map((partition) => ({ type: 'trim', partition, throughSeq: 1e9 })));
  const latest = log.database.prepare('SELECT max(slot) FROM log').pluck().get();
  expect([log.slots.freeCount, latest]).toEqual([slotCount(log.database), slotCount(log.database)]);
}

/** Reopens the log, verifies all checksums, and returns the partition's entries as `storedEntries` does. */
export function entriesAfterReopen(database: Database.Database, partition: number): [number, number][] {
  const log = open(database);
  expect([...log.corruptSeqs]).toEqual([]);
  return storedEntries(log, partition);
}

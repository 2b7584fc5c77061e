/** The space that the table uses for rows and for internal records. */
import { createHash } from 'node:crypto';
import { expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { defaultLimits as limits } from '../../../core/limits.js';
import { metadataOfPut } from '../../../core/operations/key-operations.js';
import { jobKey, maxQueueNameBytes } from '../../../core/protocol/model/queue.js';
import { buildPutChange, encodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import { estimateTableBytes } from '../../../core/replication/table/table-growth.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { usedPageBytes } from '../../../node/storage/vacuum.js';
import { entry } from '../local-store/entries.js';

const open = () => new TableFile(new Database(':memory:'), { newStoreId: 'a1', limits });
const nameOf = (seq: number, length: number) =>
  ''.padEnd(length, createHash('sha256').update(String(seq)).digest('hex'));

function cleanUp(table: TableFile, logTime: number, keepsStage = false): boolean {
  return table.cleanUp({ replicas: [{ partition: 1, logTime, keepsStage }], partitionCount: 1 });
}

function withResult(seq: number) {
  const value = encodeLogEntryChanges([], Buffer.alloc(60_000));
  const entries = [entry(1, seq, { kind: 'changes', value, idempotencyKey: `id-${seq}`, logTime: seq })];
  return [{ partition: 1, entries }];
}

it.each<[string, (seq: number) => string, number | null]>([
  ['short keys', (seq) => nameOf(seq, 12), null],
  ['keys with a TTL', (seq) => nameOf(seq, 900), 1_000],
  ['the longest keys', (seq) => nameOf(seq, 1_024), 1_000],
  ['jobs', (seq) => jobKey(`{${nameOf(seq, maxQueueNameBytes - 2)}}`, { epoch: 1, seq }, seq), 1_000],
])('does not grow by more than the estimate for %s', (_name, keyOf, ttlMs) => {
  const table = open();
  const before = usedPageBytes(table.database);
  const entries = Array.from({ length: 1_000 }, (_, at) => {
    const key = Buffer.from(keyOf(at + 1));
    const change = {
      ...buildPutChange(key, Buffer.from('v'), true),
      metadata: metadataOfPut({ key, ttlMs }, 1),
    };
    return entry(1, at + 1, { kind: 'changes', value: encodeLogEntryChanges([change], Buffer.alloc(0)) });
  });
  table.apply([{ partition: 1, entries }]);
  const estimate = entries.reduce((sum, each) => sum + estimateTableBytes(each), 0);
  expect(usedPageBytes(table.database) - before).toBeLessThan(estimate);
});

it('evicts idempotency records without a write, but not before their TTL', () => {
  const table = open();
  expect(table.idempotencyBytes).toBe(0);
  table.apply(withResult(1));
  expect(cleanUp(table, 1 + limits.idempotencyTtlMs)).toBe(false);
  expect(table.reader.getIdempotencyRecord(1, 'id-1')).toMatchObject({ result: '\0'.repeat(60_000) });
  expect(table.idempotencyBytes).toBeGreaterThan(60_000);
  expect(table.idempotencyBytes).toBeLessThan(90_000);
  expect(cleanUp(table, 2 + limits.idempotencyTtlMs)).toBe(true);
  expect([table.reader.getIdempotencyRecord(1, 'id-1'), table.idempotencyBytes]).toEqual([null, 0]);
});

it('counts the records of a staged snapshot until it is abandoned and reclaimed', () => {
  const [source, table] = [open(), open()];
  source.apply(withResult(1));
  const snapshot = source.openSnapshot(1);
  table.stage(1, { number: 7, atSeq: 1, chunk: 0, ...snapshot.read(1e6) });
  snapshot.close();
  expect(cleanUp(table, 1, true)).toBe(false);
  expect(table.idempotencyBytes).toBe(source.idempotencyBytes);
  expect(cleanUp(table, 1)).toBe(true);
  while (table.reclaim(100));
  expect([table.partitions(), table.idempotencyBytes]).toEqual([[], 0]);
});

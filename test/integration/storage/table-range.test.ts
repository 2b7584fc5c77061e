/** Tests range reads of the table across several partitions. */
import { expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import fc from 'fast-check';
import type { PartitionRangeRead } from '../../../core/protocol/messages/range-read.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { bytesOf, entry } from './entries.js';

const keys = ['a', 'a/1', 'b', 'b"', 'é', 'z', '\u0000k1', '\u{10ffff}'];
const partitions = [1, 2, 3, 9];

function tableOf(writes: readonly [partition: number, key: string][]): TableFile {
  const limits = { idempotencyTtlMs: 1_000, maxIdempotencyKeysPerPartition: 3, idempotencyMinTtlMs: 100 };
  const table = new TableFile(new Database(':memory:'), { newStoreId: 'a1', limits });
  for (const partition of partitions) {
    const own = writes.filter(([of]) => of === partition);
    if (own.length > 0)
      table.apply([{ partition, entries: own.map(([, key], index) => entry(5, index + 1, { key })) }]);
  }
  return table;
}

it('reading a key range from several partitions in one query returns the same rows as reading each partition separately', () => {
  const write = fc.tuple(fc.constantFrom(...partitions.slice(1)), fc.constantFrom(...keys));
  const range = fc.record({
    start: fc.constantFrom(...keys, ''),
    end: fc.option(fc.constantFrom(...keys)),
    isReverse: fc.boolean(),
    limit: fc.integer({ min: 1, max: 5 }),
  });
  fc.assert(
    fc.property(fc.array(write, { maxLength: 20 }), range, (writes, { start, end, ...form }) => {
      const table = tableOf(writes);
      const read: PartitionRangeRead = {
        range: { start: bytesOf(start), end: end === null ? null : bytesOf(end) },
        ...{ ...form, wanted: 'keys', bytesMax: 1, consistency: 'eventual' },
      };
      const alone = partitions.map((partition) => table.readRange(partition, read));
      const together = { ...read, together: partitions };
      expect(partitions.map((partition) => table.readRange(partition, together))).toEqual(alone);
      // A repeated request reads the partition again.
      expect(table.readRange(2, together)).toEqual(alone[1]);
    }),
  );
});

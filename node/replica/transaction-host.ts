/** Performs the table lookups that the cross-partition transaction protocol requests. */
import type { KeyRange } from '../../core/protocol/model/key-range.js';
import { notAppliedOutcome, type WriteOperation } from '../../core/protocol/model/operation.js';
import {
  malformedTransaction,
  type LoadedPart,
  type TransactionHost,
} from '../../core/replication/transactions/transaction-runtime.js';
import type { KeyValueTable } from '../ports.js';
import { lookUpIdempotency } from './idempotency-lookup.js';
import type { KeyLookup } from './key-lookup.js';
import { unpackRows, type RangeRow } from '../../core/protocol/wire/packed-rows.js';

/** The outcome of a request that needs a row which fails its checksum. */
export const corruptRow = notAppliedOutcome('moved', 'a row of this replica is corrupt');

const readDefaults = {
  wanted: 'values',
  isReverse: false,
  limit: 1_000,
  bytesMax: 8 * 1024 * 1024,
  consistency: 'linearizable',
  prefix: new Uint8Array(0),
  delimiter: new Uint8Array(0),
} as const;

/** @param lookup - Returns the worker's key lookup, which is created after the state machine. */
export function createTransactionHost(
  table: KeyValueTable,
  lookup: () => KeyLookup,
  resume: TransactionHost['resume'],
  memory: TransactionHost['memory'],
): TransactionHost {
  return {
    resume,
    memory,
    loadPart: (partition, operation, valueBytesMax) =>
      loadPart(table, lookup(), partition, operation, valueBytesMax),
    findIdempotencyRecord: (partition, recordId) => table.getIdempotencyRecord(partition, recordId),
    readAll: (partition, range) => readAll(lookup(), partition, range),
  };
}

function loadPart(
  table: KeyValueTable,
  lookup: KeyLookup,
  partition: number,
  operation: WriteOperation,
  valueBytesMax: number,
): LoadedPart {
  if (lookup.isTooLarge(partition, operation)) return 'tooLarge';
  if (valueBytesMax < Infinity && lookup.returnedBytes(partition, operation) > valueBytesMax) return 'large';
  const rows = lookup.transactionRows(partition, operation);
  if (rows === 'corrupt') return corruptRow;
  if (rows === null) return malformedTransaction;
  return { version: null, idempotency: lookUpIdempotency(table, partition, operation), rows };
}

function readAll(lookup: KeyLookup, partition: number, { start, end }: KeyRange): RangeRow[] | 'corrupt' {
  const rows: RangeRow[] = [];
  for (let next: Uint8Array | null = start; next !== null;) {
    const chunk = lookup.range([partition], { ...readDefaults, range: { start: next, end } });
    if ('corrupt' in chunk) return 'corrupt';
    rows.push(...unpackRows(chunk));
    next = chunk.next;
  }
  return rows;
}

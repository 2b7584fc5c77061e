/** Performs the table lookups that the cross-partition transaction protocol requests. */
import type { KeyRange } from '../../core/protocol/model/key-range.js';
import { notAppliedOutcome } from '../../core/protocol/model/operation.js';
import {
  malformedTransaction,
  type TransactionHost,
} from '../../core/replication/transactions/transaction-runtime.js';
import type { KeyLookup } from './key-lookup.js';
import { unpackRows, type RangeRow } from '../../core/protocol/wire/packed-rows.js';
import { buildRangeQuery } from '../../core/protocol/model/range-query.js';

/** The outcome of a request that needs a row which fails its checksum. */
export const corruptRow = notAppliedOutcome('moved', 'a row of this replica is corrupt');

const pageRows = 1_000;

/** @param lookup - Returns the worker's key lookup, which is created after the state machine. */
export function createTransactionHost(
  lookup: () => KeyLookup,
  resume: TransactionHost['resume'],
  memory: TransactionHost['memory'],
): TransactionHost {
  return {
    resume,
    memory,
    loadPart(partition, operation, valueBytesMax) {
      if (lookup().isTooLarge(partition, operation)) return 'tooLarge';
      if (valueBytesMax < Infinity && lookup().returnedBytes(partition, operation) > valueBytesMax)
        return 'large';
      const rows = lookup().transactionRows(partition, operation);
      const idempotency = lookup().idempotency(partition, operation);
      if (rows === 'corrupt' || idempotency === 'corrupt') return corruptRow;
      if (rows === null) return malformedTransaction;
      return { version: null, idempotency, rows };
    },
    findIdempotencyRecord: (partition, recordId) => lookup().idempotencyRecord(partition, recordId),
    readAll: (partition, range) => readAll(lookup(), partition, range),
  };
}

function readAll(lookup: KeyLookup, partition: number, { start, end }: KeyRange): RangeRow[] | 'corrupt' {
  const rows: RangeRow[] = [];
  for (let next: Uint8Array | null = start; next !== null;) {
    const chunk = lookup.range([partition], buildRangeQuery({ start: next, end }, pageRows, 'values'));
    if ('corrupt' in chunk) return 'corrupt';
    rows.push(...unpackRows(chunk));
    next = chunk.next;
  }
  return rows;
}

/**
 * Evaluates the parts of a cross-partition transaction and combines their results. The combined result is the
 * one that a single partition with all of the keys would produce.
 */
import { valueBytesUpperBound } from '../../limits.js';
import {
  partResultBytes,
  valueBytesOf,
  type PartResult,
} from '../../protocol/messages/transaction-message.js';
import type { TransactionPart } from '../../protocol/model/transaction-parts.js';
import {
  maxResultValueBytes,
  type Transaction,
  type TransactionResult,
  type TransactionRow,
} from '../../protocol/model/transaction.js';
import {
  conditionsAreMet,
  CurrentState,
  performOperations,
  type StoredRowsByKey,
  type TransactionOutput,
} from '../primary/transactions.js';
import type { Change, TransactionContext } from '../primary/ttl-operations.js';
import type { Primary } from './transaction-runtime.js';

export interface EvaluatedPart {
  result: PartResult;
  /** Empty if a condition or an operation of the part has failed. */
  changes: Change[];
  /** The log position that must be committed before `result` is revealed. */
  needSeq: number;
}

/** Evaluates one part against the latest state of its partition. */
export function evaluatePart(
  { replica, leader }: Primary,
  transaction: Transaction,
  stored: StoredRowsByKey,
  evaluation: TransactionContext,
): EvaluatedPart {
  const { conditions, operations, reads } = transaction;
  const state = new CurrentState(replica, leader, stored, evaluation, operations);
  const result: PartResult = {
    conditionsAreMet: conditionsAreMet(conditions, state),
    conditionRows: state.rowsOf(conditions.map(({ key }) => key)),
    failure: null,
    hasChanges: false,
    numbers: [],
    jobs: [],
    readRows: [],
  };
  let changes: Change[] = [];
  const performed = result.conditionsAreMet ? performOperations(operations, state) : null;
  if (performed !== null && 'outcome' in performed) {
    const { index, outcome, keys } = performed;
    result.failure = { index, outcome, rows: state.rowsOf(keys) ?? [] };
  } else if (performed !== null) {
    changes = performed.changes;
    result.hasChanges = changes.length > 0;
    result.numbers = performed.numbers;
    result.jobs = performed.jobs;
    result.readRows = state.rowsOf(reads);
  }
  // A vote must fit in one message, even if values have the largest configurable size.
  if (partResultBytes(result) > valueBytesUpperBound) result.conditionRows = null;
  return { result, changes, needSeq: state.newestSeq };
}

/** The rows of one list of a transaction, in request order. They are dropped if they exceed the result limit. */
class RowList {
  private rows: TransactionRow[] | null = [];
  private bytes = 0;

  constructor(private readonly length: number) {}

  get isTooLarge(): boolean {
    return this.rows === null;
  }

  add(rows: readonly TransactionRow[] | null, indexes: readonly number[]): void {
    if (indexes.length === 0) return;
    this.bytes += valueBytesOf(rows);
    if (rows === null || (this.bytes > maxResultValueBytes && this.length > 1)) this.rows = null;
    for (const [at, index] of indexes.entries()) {
      const row = rows?.[at];
      if (row !== undefined && this.rows !== null) this.rows[index] = row;
    }
  }

  toArray(): TransactionRow[] {
    return withoutGaps(this.rows ?? []);
  }
}

/** Collects the results of the parts of one attempt, in any order. */
export class CombinedResult {
  readonly conditionRows: RowList;
  readonly readRows: RowList;
  hasChanges = false;
  private conditionsAreMet = true;
  /** The failed operation that comes first in the whole transaction. */
  private failure: PartResult['failure'] = null;
  /** The numbers and the enqueued jobs, by the index of their operation. */
  private readonly numbers: number[] = [];
  private readonly jobs: TransactionRow[] = [];

  constructor({ conditions, reads }: Transaction) {
    this.conditionRows = new RowList(conditions.length);
    this.readRows = new RowList(reads.length);
  }

  add({ transaction, indexes }: TransactionPart, result: PartResult): void {
    this.conditionsAreMet &&= result.conditionsAreMet;
    this.hasChanges ||= result.hasChanges;
    this.conditionRows.add(result.conditionRows, indexes.conditions);
    this.readRows.add(result.readRows, indexes.reads);
    if (result.failure !== null) {
      const index = indexes.operations[result.failure.index] ?? 0;
      if (index < (this.failure?.index ?? Infinity)) this.failure = { ...result.failure, index };
    }
    const [numbers, jobs] = [result.numbers.values(), result.jobs.values()];
    for (const [at, index] of indexes.operations.entries()) {
      const type = transaction.operations[at]?.type;
      const number = type === 'increment' || type === 'keep' ? numbers.next().value : undefined;
      const job = type === 'append' ? jobs.next().value : undefined;
      if (number !== undefined) this.numbers[index] = number;
      // The version of a job is not known until its part is resolved.
      if (job !== undefined) this.jobs[index] = { ...job, version: null };
    }
  }

  /** Returns the result to send to the client if the transaction has failed, and otherwise null. */
  rejection(): TransactionResult | null {
    const { failure } = this;
    if (!this.conditionsAreMet)
      return { outcome: 'condition', numbers: [], rows: this.conditionRows.toArray() };
    if (failure !== null) return { outcome: failure.outcome, numbers: [], rows: failure.rows };
    return this.readRows.isTooLarge ? { outcome: 'tooLarge', numbers: [], rows: [] } : null;
  }

  /** Returns the output of a transaction that has no {@link rejection}. */
  output(): TransactionOutput {
    return {
      numbers: withoutGaps(this.numbers),
      jobs: withoutGaps(this.jobs),
      rows: this.readRows.toArray(),
    };
  }
}

/** Returns the assigned elements of a sparse array. */
function withoutGaps<T>(items: readonly (T | undefined)[]): T[] {
  return items.filter((item) => item !== undefined);
}

/**
 * Evaluates the parts of a cross-partition transaction and combines their results. The combined result is the
 * one that a single partition with all of the keys would produce.
 */
import { valueBytesUpperBound } from '../../limits.js';
import {
  conditionsAreMet,
  evaluateOperations,
  readResultRows,
} from '../../operations/evaluate-transaction.js';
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
import type { Change } from '../../protocol/wire/log-entry-changes.js';
import type { LatestState } from '../primary/latest-state.js';

export interface EvaluatedPart {
  result: PartResult;
  /** Empty if a condition or an operation of the part has failed. */
  changes: Change[];
  /** The log position that must be committed before `result` is revealed. */
  needSeq: number;
}

/** Evaluates one part against the latest state of its partition. */
export function evaluatePart(
  { conditions, operations, reads }: Transaction,
  state: LatestState,
): EvaluatedPart {
  const conditionKeys = conditions.map(({ key }) => key);
  const result: PartResult = {
    conditionsAreMet: conditionsAreMet(conditions, state),
    conditionRows: readResultRows(conditionKeys, state),
    failure: null,
    hasChanges: false,
    results: [],
    readRows: [],
  };
  let changes: Change[] = [];
  const evaluated = result.conditionsAreMet ? evaluateOperations(operations, state) : null;
  if (evaluated !== null && 'outcome' in evaluated) {
    const { index, outcome, key } = evaluated;
    result.failure = { index, outcome, rows: readResultRows([key], state) ?? [] };
  } else if (evaluated !== null) {
    changes = evaluated.changes;
    result.hasChanges = changes.length > 0;
    result.results = evaluated.results;
    result.readRows = readResultRows(reads, state);
  }
  // A vote must fit in one message, even if values have the largest configurable size.
  if (partResultBytes(result) > valueBytesUpperBound) result.conditionRows = null;
  return { result, changes, needSeq: state.needSeq };
}

/** The rows of one list of a transaction, in request order. They are dropped if they exceed the result limit. */
class RowList {
  private rows: (TransactionRow | undefined)[] | null = [];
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
    return this.rows?.filter((row) => row !== undefined) ?? [];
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
  private readonly results: TransactionResult['results'];

  constructor({ conditions, operations, reads }: Transaction) {
    this.results = operations.map(() => null);
    this.conditionRows = new RowList(conditions.length);
    this.readRows = new RowList(reads.length);
  }

  add({ indexes }: TransactionPart, result: PartResult): void {
    this.conditionsAreMet &&= result.conditionsAreMet;
    this.hasChanges ||= result.hasChanges;
    this.conditionRows.add(result.conditionRows, indexes.conditions);
    this.readRows.add(result.readRows, indexes.reads);
    if (result.failure !== null) {
      const index = indexes.operations[result.failure.index] ?? 0;
      if (index < (this.failure?.index ?? Infinity)) this.failure = { ...result.failure, index };
    }
    for (const [at, index] of indexes.operations.entries()) this.results[index] = result.results[at] ?? null;
  }

  /** Returns the result to send to the client if the transaction has failed, and otherwise null. */
  rejection(): TransactionResult | null {
    const { failure } = this;
    if (!this.conditionsAreMet)
      return { outcome: 'condition', results: [], rows: this.conditionRows.toArray() };
    if (failure !== null) return { outcome: failure.outcome, results: [], rows: failure.rows };
    return this.readRows.isTooLarge ? { outcome: 'tooLarge', results: [], rows: [] } : null;
  }

  /** Returns the output of a transaction that has no {@link rejection}. */
  output(): TransactionResult {
    return { outcome: 'done', results: this.results, rows: this.readRows.toArray() };
  }
}

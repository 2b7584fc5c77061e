/** Evaluates a transaction on one partition. Its changes go into one log entry, so they commit atomically. */
import { valueBytesOf } from '../protocol/messages/transaction-message.js';
import { isSameVersion } from '../protocol/model/operation.js';
import {
  operationResultCodec,
  type OperationResult,
  type Rejection,
  type TransactionOperation,
} from '../protocol/model/transaction-operations.js';
import {
  encodeTransactionResult,
  maxResultValueBytes,
  type Transaction,
  type TransactionResult,
  type TransactionRow,
} from '../protocol/model/transaction.js';
import { emptyValueBytes, maxStoredResultBytes, type Change } from '../protocol/wire/log-entry-changes.js';
import { toKeyString } from '../protocol/wire/log-entry.js';
import { encode } from '../protocol/wire/wire.js';
import { KeyView, type PartitionState } from './definition.js';
import { definitionOf } from './registry.js';

/**
 * Returns the changes and the result of a transaction. A rejected transaction has no changes.
 *
 * @param headOnly - Omits the values of the returned rows (see `WriteOperation.headOnly`).
 */
export function evaluateTransaction(
  { conditions, operations, reads }: Transaction,
  state: PartitionState,
  headOnly = false,
): { changes: Change[]; result: TransactionResult } {
  const reject = (outcome: TransactionResult['outcome'], causes: readonly { key: Uint8Array }[]) => {
    const keys = causes.map(({ key }) => key);
    return {
      changes: [],
      result: { outcome, results: [], rows: readResultRows(keys, state, headOnly) ?? [] },
    };
  };
  if (!conditionsAreMet(conditions, state)) return reject('condition', conditions);
  const evaluated = evaluateOperations(operations, state);
  if ('outcome' in evaluated) return reject(evaluated.outcome, [evaluated]);
  const rows = readResultRows(reads, state, headOnly);
  if (rows === null) return reject('tooLarge', []);
  return { changes: evaluated.changes, result: { outcome: 'done', results: evaluated.results, rows } };
}

export function conditionsAreMet(conditions: Transaction['conditions'], state: PartitionState): boolean {
  return conditions.every(({ key, version, exists }) => {
    const current = state.get(toKeyString(key))?.version ?? null;
    return exists === (version === null ? current !== null : isSameVersion(current, version));
  });
}

/** Returns the changes and results of all operations, or the first operation that rejects the transaction. */
export function evaluateOperations(
  operations: readonly TransactionOperation[],
  state: PartitionState,
):
  { changes: Change[]; results: OperationResult[] } | { index: number; key: Uint8Array; outcome: Rejection } {
  const view = new KeyView(state, operations);
  const results: OperationResult[] = [];
  for (const operation of operations) {
    const evaluated = definitionOf(operation).evaluate(operation, view);
    if (typeof evaluated === 'string')
      return { index: results.length, key: operation.key, outcome: evaluated };
    view.changes.push(...evaluated.changes);
    results.push(evaluated.result);
  }
  return { changes: view.changes, results };
}

/** Returns the rows of `keys`, or null if there are several and their values exceed the result size limit. */
export function readResultRows(
  keys: readonly Uint8Array[],
  state: PartitionState,
  headOnly = false,
): TransactionRow[] | null {
  const rows = keys.map((key) => {
    const row = state.get(toKeyString(key));
    const version = row?.version ?? null;
    if (row === null || headOnly) return { key, version, contentType: '', value: emptyValueBytes };
    return { key, version, contentType: row.contentType, value: row.value };
  });
  return rows.length > 1 && valueBytesOf(rows) > maxResultValueBytes ? null : rows;
}

/** An operation's result of up to this size is always stored, even in the largest transaction. */
const smallResultBytes = 32;

/**
 * Encodes a result for the response, and as `stored` for retries. If it is too large to store, its rows are
 * dropped first, and then the large results of operations.
 */
export function encodeResultForLog(full: TransactionResult): { result: Uint8Array; stored: Uint8Array } {
  const result = encodeTransactionResult(full);
  const results = full.results.map((each) => each && (definitionOf(each).toStoredResult?.(each) ?? each));
  const isUnchanged = results.every((each, index) => each === full.results[index]);
  let stored = isUnchanged ? result : encodeTransactionResult({ ...full, results });
  if (stored.length > maxStoredResultBytes) stored = encodeTransactionResult({ ...full, results, rows: [] });
  if (stored.length <= maxStoredResultBytes) return { result, stored };
  const small = results.map((each) =>
    each && encode(operationResultCodec, each).length <= smallResultBytes ? each : null,
  );
  return { result, stored: encodeTransactionResult({ ...full, results: small, rows: [] }) };
}

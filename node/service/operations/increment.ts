/** Adds to an integer that is stored as text. An absent key counts as 0. */
import {
  transactionOpDefaults,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import {
  toTransactionConditions,
  runTransaction,
  incompleteResultFailure,
  type AppliedWrite,
  type TransactionFailure,
} from '../store-operations.js';
import {
  checkKeyLengthForTtl,
  checkTransactionalCondition,
  readWritePermissionsOf,
  type Condition,
} from '../write.js';

export interface IncrementFields {
  type: 'increment';
  key: Uint8Array;
  by: number;
  /** Inclusive bounds for the new value; null for none. */
  min: number | null;
  max: number | null;
  condition: Condition;
  /**
   * The TTL of a counter that this increment creates; null for none. An existing counter keeps its expiry.
   */
  ttlMs: number | null;
}

export type IncrementCommand = IncrementFields & IdempotentCommand;

export type IncrementResult = (AppliedWrite & { value: number | undefined }) | TransactionFailure;

/** Throws `KvorumError` if an increment is invalid. */
export function checkIncrement({ key, condition, ttlMs }: IncrementFields, where: string | null): void {
  checkTransactionalCondition(condition, where);
  if (ttlMs !== null) checkKeyLengthForTtl(key, where);
}

/** Returns the transaction operations of an increment. */
export function buildIncrementOperations(increment: IncrementFields): TransactionOperation[] {
  const { key, by, min, max, ttlMs } = increment;
  const add: TransactionOperation = { ...transactionOpDefaults, type: 'increment', key, by, min, max };
  return ttlMs === null ? [add] : [add, { ...transactionOpDefaults, type: 'limit', key, by: ttlMs }];
}

export const incrementKeyOperation: Operation<IncrementCommand, IncrementResult> = {
  access: 'write',
  validate: checkIncrement,
  permissions: readWritePermissionsOf,

  run(command, caller, context, done) {
    const conditions = toTransactionConditions(command.key, command.condition);
    const transaction = { conditions, operations: buildIncrementOperations(command), reads: [] };
    runTransaction(transaction, command.idempotencyKey, caller, context, (result) => {
      if (result.type === 'applied') done({ ...result, value: result.numbers[0] });
      else done(result.type === 'unchanged' ? incompleteResultFailure : result);
    });
  },
};

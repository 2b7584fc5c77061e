/** Adds to an integer that is stored as text. An absent key counts as 0. */
import { resultsOfType, type OperationOf } from '../../../core/protocol/model/transaction-operations.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import {
  toTransactionConditions,
  runTransaction,
  incompleteResultFailure,
  type AppliedWrite,
  type TransactionFailure,
} from '../store-operations.js';
import { checkTransactionalCondition, readWritePermissionsOf, type Condition } from '../write.js';

export type IncrementFields = OperationOf<'increment'> & { condition: Condition };

export type IncrementCommand = IncrementFields & IdempotentCommand;

export type IncrementResult = (AppliedWrite & { value: number | undefined }) | TransactionFailure;

export const incrementKeyOperation: Operation<IncrementCommand, IncrementResult> = {
  access: 'write',
  validate: ({ condition }, where) => checkTransactionalCondition(condition, where),
  permissions: readWritePermissionsOf,

  run(command, caller, context, done) {
    const conditions = toTransactionConditions(command.key, command.condition);
    const transaction = { conditions, operations: [command], reads: [] };
    runTransaction(transaction, command.idempotencyKey, caller, context, (result) => {
      if (result.type === 'applied')
        done({ ...result, value: resultsOfType('increment', result.results)[0]?.value });
      else done(result.type === 'unchanged' ? incompleteResultFailure : result);
    });
  },
};

/** Adds a job to a queue. */
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import { resultsOfType, type OperationOf } from '../../../core/protocol/model/transaction-operations.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import { checkQueueName } from '../write.js';
import {
  runTransaction,
  incompleteResultFailure,
  type AppliedWrite,
  type TransactionFailure,
} from '../store-operations.js';

export type EnqueueFields = OperationOf<'enqueue'>;

export type EnqueueCommand = EnqueueFields & IdempotentCommand;

/** The result of adding a job to a queue. On success, `job` is the key that was generated for the job. */
export type EnqueueResult = (AppliedWrite & { job: Uint8Array }) | TransactionFailure;

/**
 * Returns the permissions that an enqueue requires. They cover the whole queue, because the job's key is not
 * known in advance.
 */
export function permissionsOfEnqueue({ key }: EnqueueFields): RequiredPermission[] {
  return [{ verb: 'write', keys: rangeOfPrefix(key) }];
}

export const enqueueJobOperation: Operation<EnqueueCommand, EnqueueResult> = {
  access: 'write',
  validate: ({ key }, where) => checkQueueName(key, 'key', where),
  permissions: permissionsOfEnqueue,

  run(command, caller, context, done) {
    const transaction = { conditions: [], operations: [command], reads: [] };
    runTransaction(transaction, command.idempotencyKey, caller, context, (result) => {
      if (result.type !== 'applied')
        return done(result.type === 'unchanged' ? incompleteResultFailure : result);
      const [enqueued] = resultsOfType('enqueue', result.results);
      done(enqueued === undefined ? incompleteResultFailure : { ...result, job: enqueued.job });
    });
  },
};

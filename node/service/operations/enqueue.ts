/** Adds a job to a queue. */
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import {
  transactionOpDefaults,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import { checkQueueName } from '../write.js';
import {
  runTransaction,
  incompleteResultFailure,
  type AppliedWrite,
  type TransactionFailure,
} from '../store-operations.js';

export interface EnqueueFields {
  type: 'enqueue';
  /** The name of the queue. */
  key: Uint8Array;
  value: Uint8Array;
  contentType: string;
  /** The time until the job can be claimed. */
  delayMs: number;
}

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

/** Returns the transaction operations of an enqueue. */
export function buildEnqueueOperations(job: EnqueueFields): TransactionOperation[] {
  const { key, value, contentType, delayMs } = job;
  return [{ ...transactionOpDefaults, type: 'append', key, value, contentType, by: delayMs }];
}

export const enqueueJobOperation: Operation<EnqueueCommand, EnqueueResult> = {
  access: 'write',
  validate: ({ key }, where) => checkQueueName(key, 'key', where),
  permissions: permissionsOfEnqueue,

  run(command, caller, context, done) {
    const transaction = { conditions: [], operations: buildEnqueueOperations(command), reads: [] };
    runTransaction(transaction, command.idempotencyKey, caller, context, (result) => {
      if (result.type !== 'applied')
        return done(result.type === 'unchanged' ? incompleteResultFailure : result);
      const [job] = result.rows;
      done(job === undefined ? incompleteResultFailure : { ...result, job: job.key });
    });
  },
};

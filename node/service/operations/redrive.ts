/** Moves one dead-lettered job back to its queue. */
import { deadLetterToJobKey } from '../../../core/protocol/model/queue.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import {
  incompleteResultFailure,
  runTransaction,
  type AppliedWrite,
  type StoreFailure,
} from '../store-operations.js';
import { notAppliedError } from '../json-fields.js';

export interface RedriveCommand extends IdempotentCommand {
  type: 'redrive';
  /** The job's key in the dead-letter queue. */
  key: Uint8Array;
}

/**
 * The result of moving a job from the dead-letter queue back to its original queue.
 * - On success, `job` is the job's key in the original queue.
 * - `absent`: the job is not in the dead-letter queue.
 * - `blocked`: the job cannot be moved, because its destination key is in use.
 */
export type RedriveResult =
  (AppliedWrite & { job: Uint8Array }) | { type: 'absent' } | { type: 'blocked' } | StoreFailure;

function targetOf(key: Uint8Array): Uint8Array {
  const original = deadLetterToJobKey(key);
  if (original !== null) return original;
  throw notAppliedError('malformed-key', 'key must be a dead-lettered job, with the prefix QUEUE~dead/');
}

export const redriveJobsOperation: Operation<RedriveCommand, RedriveResult> = {
  access: 'write',

  validate: ({ key }) => void targetOf(key),

  // The move discloses the value under the new key, and the result shows whether that key exists.
  permissions: ({ key }) => [
    { verb: 'read', keys: key },
    { verb: 'delete', keys: key },
    { verb: 'read', keys: targetOf(key) },
    { verb: 'write', keys: targetOf(key) },
  ],

  run({ key, idempotencyKey }, caller, context, done) {
    const operations = [{ type: 'redrive', key } as const];
    const transaction = { conditions: [], operations, reads: [] };
    runTransaction(transaction, idempotencyKey, caller, context, (result) => {
      if (result.type === 'applied') done({ ...result, job: targetOf(key) });
      else if (result.type === 'rejected')
        done({ type: result.rows?.[0]?.version === null ? 'absent' : 'blocked' });
      else done(result.type === 'unchanged' ? incompleteResultFailure : result);
    });
  },
};

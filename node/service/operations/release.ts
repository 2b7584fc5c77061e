/** Ends the claim on a job without completing it. */
import { resultsOfType } from '../../../core/protocol/model/transaction-operations.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { maxAllowedJobAttempts } from '../../../core/protocol/model/retry-policy.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import { runTransaction, type AppliedWrite, type TransactionFailure } from '../store-operations.js';
import { malformedQueryError, readWritePermissionsOf } from '../write.js';

export interface ReleaseCommand extends IdempotentCommand {
  type: 'release';
  key: Uint8Array;
  /** The job's version, as returned when it was claimed. */
  version: Version;
  /**
   * When the job can be claimed again:
   *
   * - A number: after that many milliseconds.
   * - `backoff`: after the exponential backoff that was configured when the job was claimed.
   * - `cancel`: immediately. This delivery does not count toward the job's maximum number of attempts.
   */
  retry: number | 'backoff' | 'cancel';
  /**
   * Lower bound on the attempt number from which the job's `backoff` delay is computed. Normally the job's
   * stored attempt count is used, but overwriting the job with a put resets that count. A client that has
   * overwritten the job passes the real count here, so that the delay keeps growing.
   */
  minAttempt?: number | undefined;
}

export type ReleaseResult =
  /**
   * The job was released. If it has used up its delivery attempts, `deadLetter` is its new key in the
   * dead-letter queue.
   */
  | (AppliedWrite & { deadLetter: Uint8Array | null })
  /** There was no claim to release: the job exists with the expected version, but no client holds it. */
  | { type: 'unchanged' }
  | TransactionFailure;

export const releaseJobOperation: Operation<ReleaseCommand, ReleaseResult> = {
  access: 'write',

  validate(command, where) {
    const { minAttempt, retry } = command;
    const problem = `minAttempt requires release=backoff, and must be from 1 to ${maxAllowedJobAttempts}`;
    if (
      minAttempt !== undefined &&
      (retry !== 'backoff' || minAttempt < 1 || minAttempt > maxAllowedJobAttempts)
    )
      throw malformedQueryError(problem, where);
  },

  // A move to the dead-letter queue was authorized with the claim, which needs the whole queue.
  permissions: readWritePermissionsOf,

  run(command, caller, context, done) {
    const { type, key, version, retry, minAttempt = 0, idempotencyKey } = command;
    const conditions = [{ key, version, exists: true }];
    const transaction = { conditions, operations: [{ type, key, retry, minAttempt }], reads: [] };
    runTransaction(transaction, idempotencyKey, caller, context, (result) => {
      if (result.type !== 'applied') return done(result);
      done({ ...result, deadLetter: resultsOfType('release', result.results)[0]?.deadLetter ?? null });
    });
  },
};

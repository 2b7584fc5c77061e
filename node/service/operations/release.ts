/** Ends the claim on a job without completing it. */
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { deadLetterToJobKey } from '../../../core/protocol/model/queue.js';
import { maxAllowedJobAttempts } from '../../../core/protocol/model/retry-policy.js';
import {
  transactionOpDefaults,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import { runTransaction, type AppliedWrite, type TransactionFailure } from '../store-operations.js';
import { checkKeyLengthForTtl, malformedQueryError, readWritePermissionsOf } from '../write.js';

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

const flag = Uint8Array.of(1);

function operationOf({ key, retry, minAttempt }: ReleaseCommand): TransactionOperation {
  const operation = { ...transactionOpDefaults, key };
  if (retry === 'cancel') return { ...operation, type: 'release', value: flag };
  if (retry !== 'backoff') return { ...operation, type: retry === 0 ? 'release' : 'defer', by: retry };
  return { ...operation, type: 'defer', value: flag, min: minAttempt ?? null };
}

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
    // A delay is stored as a claim, whose internal keys are longer than the key of the job.
    if (operationOf(command).type === 'defer') checkKeyLengthForTtl(command.key, where);
  },

  // A move to the dead-letter queue was authorized with the claim, which needs the whole queue.
  permissions: readWritePermissionsOf,

  run(command, caller, context, done) {
    const { key, version, idempotencyKey } = command;
    const conditions = [{ key, version, exists: true }];
    const transaction = { conditions, operations: [operationOf(command)], reads: [] };
    runTransaction(transaction, idempotencyKey, caller, context, (result) => {
      if (result.type !== 'applied') return done(result);
      const moved = result.rows[0]?.key;
      done({ ...result, deadLetter: moved !== undefined && isDeadLetterOf(moved, key) ? moved : null });
    });
  },
};

/**
 * Returns whether `deadLetter` is the key that `job` has after it is moved to the dead-letter queue.
 *
 * This is a security check for retried requests. The stored result of the original request is sometimes
 * matched to the retry only by a checksum. Without this check, a client could forge the checksum and learn
 * the key of another client's job.
 */
function isDeadLetterOf(deadLetter: Uint8Array, job: Uint8Array): boolean {
  const original = deadLetterToJobKey(deadLetter);
  return original !== null && toKeyString(original) === toKeyString(job);
}

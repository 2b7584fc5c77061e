/** Claims the first available job of a queue, and optionally waits for one. */
import { rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import type { RetryPolicy } from '../../../core/protocol/model/retry-policy.js';
import { resultsOfType } from '../../../core/protocol/model/transaction-operations.js';
import type { TransactionRow } from '../../../core/protocol/model/transaction.js';
import type { WaitResult } from '../key-change-waiter.js';
import type { Caller, Operation, OperationContext, IdempotentCommand } from '../operation.js';
import { checkQueueName } from '../write.js';
import {
  runTransaction,
  incompleteResultFailure,
  type AppliedWrite,
  type TransactionFailure,
} from '../store-operations.js';
import { releaseJobOperation } from './release.js';

export interface ClaimCommand extends IdempotentCommand {
  type: 'claim';
  queue: Uint8Array;
  /** How long the job stays reserved for the claiming client, in milliseconds. */
  ttlMs: number;
  /** How long to wait if no job is available. */
  waitMs: number;
  policy: RetryPolicy;
}

/** A successfully claimed job. `attempt` counts its deliveries. */
type Claimed = AppliedWrite & { job: TransactionRow; attempt: number };

/**
 * The outcome of trying to claim a job from a queue. `empty` means that no job was available. `claimLost`
 * occurs only on a retry: the original request claimed a job, but that claim is no longer valid.
 */
type Outcome = Claimed | { type: 'empty' } | { type: 'claimLost' } | TransactionFailure;

export type ClaimResult = WaitResult<Outcome>;

export const claimJobOperation: Operation<ClaimCommand, ClaimResult> = {
  access: 'write',

  validate: ({ queue }, where) => checkQueueName(queue, 'prefix', where),

  // A claim can return and rewrite any job. The dead-letter queue is within the same prefix.
  permissions: ({ queue }) => [
    { verb: 'read', keys: rangeOfPrefix(queue) },
    { verb: 'write', keys: rangeOfPrefix(queue) },
  ],

  run(command, caller, context, done) {
    const { queue, waitMs } = command;
    if (waitMs === 0) {
      attemptClaim(command, caller, context, done);
      return;
    }
    let last: Outcome = { type: 'empty' };
    context.claimWaiters.add({
      ...{ queue, waitMs, caller },
      attempt: (attempted) =>
        attemptClaim(command, caller, context, (outcome) => {
          last = outcome;
          attempted(outcome.type === 'empty');
        }),
      finish: (waitedMs) => done({ ...last, waitedMs }),
    });
  },
};

function attemptClaim(
  command: ClaimCommand,
  caller: Caller,
  context: OperationContext,
  done: (outcome: Outcome) => void,
): void {
  const { queue, ttlMs, policy, idempotencyKey } = command;
  const operations = [{ type: 'claim', key: queue, durationMs: ttlMs, policy } as const];
  runTransaction({ conditions: [], operations, reads: [] }, idempotencyKey, caller, context, (result) => {
    if (result.type !== 'applied') return done(result.type === 'unchanged' ? { type: 'empty' } : result);
    const job = resultsOfType('claim', result.results)[0]?.job ?? null;
    if (job === null) return done(incompleteResultFailure);
    const claimed = { ...result, job, attempt: job.attempt };
    if (result.replayed) return renewReplayed(claimed, ttlMs, caller, context, done);
    // Without an idempotency key, a disconnected client cannot recover the job by retrying.
    if (caller.isGone && idempotencyKey === '') {
      const cancel = { type: 'release', key: job.key, version: result.version, retry: 'cancel' } as const;
      releaseJobOperation.run({ ...cancel, idempotencyKey }, caller, context, () => undefined);
    }
    done(claimed);
  });
}

/**
 * Handles the retry of a request that already claimed a queue job. The claim may have expired since, so the
 * original result cannot simply be returned. Instead, this renews the claim and rereads the job, or reports
 * `claimLost`.
 */
function renewReplayed(
  first: Claimed,
  ttlMs: number,
  caller: Caller,
  context: OperationContext,
  done: (outcome: Outcome) => void,
): void {
  // A restore changes the version of the entry, but not the one in its stored result.
  const [key, version] = [first.job.key, first.version];
  const operations = [{ type: 'renew', key, ttlMs } as const];
  const transaction = { conditions: [{ key, version, exists: true }], operations, reads: [key] };
  runTransaction(transaction, '', caller, context, (result) => {
    if (result.type === 'notApplied') return done({ type: 'unknown', reason: result.detail });
    if (result.type === 'unknown') return done(result);
    const job = result.type === 'applied' ? result.rows[0] : undefined;
    done(job === undefined ? { type: 'claimLost' } : { ...first, job });
  });
}

/**
 * Writes one key. Locks are built on this operation: a put acquires a lock if it has an expiry and requires
 * the key to be absent.
 */
import type { WriteCallback } from '../../../core/protocol/model/operation.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { KeyChangeWaiter, type WaitResult } from '../key-change-waiter.js';
import type { Caller, Operation, OperationContext, IdempotentCommand } from '../operation.js';
import { toStoreOperation, toWriteResult, type AppliedWrite, type WriteResult } from '../store-operations.js';
import { checkPut, requiresAbsentKey, malformedQueryError, permissionsOfWrite, type Put } from '../write.js';
import { renewTtlOperation, type RenewResult } from './renew.js';

export interface PutCommand extends Put, IdempotentCommand {
  /** How long to wait for a lock that another client holds; null if the put does not wait. */
  waitMs: number | null;
}

/**
 * The result of executing a put once. `lockLost` occurs only for a retried request: the original request
 * acquired a lock, but the lock's key has expired or changed since.
 */
type Attempt = WriteResult | { type: 'lockLost' };
export type PutResult = WaitResult<Attempt>;

export const putKeyOperation: Operation<PutCommand, PutResult> = {
  access: 'write',

  validate(command, where) {
    checkPut(command, where);
    if (command.waitMs !== null && (command.expiry === null || !requiresAbsentKey(command.condition)))
      throw malformedQueryError('waiting for a lock (?wait) requires ttl and If-None-Match: *', where);
  },

  permissions: permissionsOfWrite,

  run(command, caller, context, done) {
    if (command.expiry === null) {
      // A plain log entry never has the outcome `unchanged`, so its outcome is already a result.
      const operation = toStoreOperation(command, command.idempotencyKey, context.limits);
      if (command.recordsNoOp === true) operation.recordsNoOp = true;
      context.write(caller, operation, done as WriteCallback);
    } else if (command.waitMs === null || command.waitMs === 0) putWithExpiry(command, caller, context, done);
    else waitForLock(command, command.waitMs, caller, context, done);
  },
};

function waitForLock(
  command: PutCommand,
  waitMs: number,
  caller: Caller,
  context: OperationContext,
  done: (result: PutResult) => void,
): void {
  const attempt = (attempted: (result: Attempt) => void) =>
    putWithExpiry(command, caller, context, attempted);
  const shouldWait = (result: Attempt) => result.type === 'preconditionFailed';
  new KeyChangeWaiter({ key: command.key, waitMs, attempt, shouldWait, done }, context, caller).start();
}

function putWithExpiry(
  command: PutCommand,
  caller: Caller,
  context: OperationContext,
  done: (result: Attempt) => void,
): void {
  const { key, condition, expiry, idempotencyKey } = command;
  const operation = toStoreOperation(command, idempotencyKey, context.limits, context.clock.wall());
  if (command.recordsNoOp === true) operation.recordsNoOp = true;
  context.write(caller, operation, (outcome) => {
    const result = toWriteResult(command, outcome);
    if (result.type !== 'applied' || !result.replayed || expiry?.type !== 'ttl') return done(result);
    if (!requiresAbsentKey(condition) && isRuleEnabled('retry-returns-first-result')) return done(result);
    // This is a retry of a request that acquired a lock. The client counts the TTL from its latest attempt, so
    // without a renewal it could rely on a lock that expires sooner, or that another client already holds.
    const renewal = { key, version: result.version, ttlMs: expiry.ttlMs, idempotencyKey: '' };
    const onRenewed = (renewed: RenewResult) => done(toLockResult(result, renewed));
    renewTtlOperation.run({ type: 'renew', ...renewal }, caller, context, onRenewed);
  });
}

/**
 * Returns the result for a retried put that had already acquired a lock. Such a retry renews the lock's TTL
 * to confirm that the client still holds it.
 * @param first - The result of the original put, which is returned if the renewal succeeded.
 * @param renewal - The result of the renewal.
 */
function toLockResult(first: AppliedWrite, renewal: RenewResult): Attempt {
  if (renewal.type === 'applied') return first;
  if (renewal.type === 'unknown') return renewal;
  if (renewal.type === 'preconditionFailed') return { type: 'lockLost' };
  // The put was applied, so the failure of the renewal must not be reported as "nothing applied".
  return { type: 'unknown', reason: `the lock was acquired, but could not be confirmed: ${renewal.detail}` };
}

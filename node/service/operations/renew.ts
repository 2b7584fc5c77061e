/**
 * Extends the TTL of a key, or the time for which a queue job stays reserved for the client that claimed it.
 * A renewal changes neither the value nor the version.
 */
import { resultsOfType } from '../../../core/protocol/model/transaction-operations.js';
import type { Version, WriteOutcome } from '../../../core/protocol/model/operation.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import {
  incompleteResultFailure,
  buildSingleKeyTransaction,
  decodeTransactionOutcome,
  type AppliedWrite,
  type PreconditionFailed,
  type StoreFailure,
} from '../store-operations.js';
import { matchesVersionList } from '../key-versions.js';
import { readWritePermissionsOf, type Condition } from '../write.js';

export interface RenewCommand extends IdempotentCommand {
  type: 'renew';
  key: Uint8Array;
  /** The version that the key must have; null for any. */
  version: Version | null;
  /** The minimum remaining time after the renewal. A longer TTL is not shortened. */
  ttlMs: number;
}

/**
 * The result of renewing a key's TTL. On success, it contains the key's existing version, because a renewal
 * does not create a new one.
 */
export type RenewResult = AppliedWrite | PreconditionFailed | StoreFailure;

export const renewTtlOperation: Operation<RenewCommand, RenewResult> = {
  access: 'write',

  permissions: readWritePermissionsOf,

  run(command, caller, context, done) {
    const { key, idempotencyKey } = command;
    const condition = conditionOf(command);
    const operation = buildSingleKeyTransaction(key, condition, [command], idempotencyKey, context.limits);
    if (command.recordsNoOp === true) operation.recordsNoOp = true;
    context.write(caller, operation, (outcome) => done(renewResultOf(command, outcome)));
  },
};

function conditionOf({ version }: RenewCommand): Condition {
  return { type: 'ifMatch', versions: version === null ? null : [version] };
}

function renewResultOf(command: RenewCommand, outcome: WriteOutcome): RenewResult {
  if (outcome.type === 'notApplied' || outcome.type === 'unknown') return outcome;
  const { rows = [], results } = decodeTransactionOutcome(outcome) ?? {};
  const current = rows[0]?.version ?? null;
  if (outcome.type !== 'applied') {
    const failure = { type: 'preconditionFailed', current } as const;
    const isMatch = matchesVersionList(conditionOf(command), current);
    return isMatch ? { ...failure, cause: 'nothingToRenew' } : failure;
  }
  const [renewed] = resultsOfType('renew', results);
  if (current === null || renewed === undefined) return incompleteResultFailure;
  const { target, expiresInMs } = renewed;
  return {
    ...outcome,
    version: current,
    ...(target === 'ttl' ? { expiresInMs } : { claimExpiresInMs: expiresInMs }),
  };
}

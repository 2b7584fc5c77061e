/**
 * Makes a write that changed nothing safe to retry within a batch or an import.
 *
 * The primary stores an idempotency record only for a write that is applied. If a request deletes an absent key
 * and then writes it, its retry would apply the deletion and skip the write. An empty log entry with the same
 * idempotency key prevents that: the retried write is then rejected as a conflict, and the entry is found again.
 */
import { defaultLimits } from '../../core/limits.js';
import { logClockKey } from '../../core/protocol/model/expiry.js';
import type { WriteOperation } from '../../core/protocol/model/operation.js';
import type { KvBackend } from '../ports.js';
import { defaultOperationFields, transactionOperation, type WriteResult } from './store-operations.js';

interface Identity {
  key: Uint8Array;
  idempotencyKey: string;
}

interface ResultKind {
  type: string;
  cause?: string;
}

const noOps: readonly WriteResult[] = [
  { type: 'absent' },
  { type: 'preconditionFailed', current: null },
  { type: 'preconditionFailed', current: null, cause: 'noOwner' },
];

/**
 * Records the result of a write that changed nothing, or recovers that result for a retry.
 *
 * @param result - The result of the latest attempt.
 * @param done - Receives the result to report.
 */
export function recordNoOpWrite<Result extends ResultKind & { reason?: string }>(
  store: Pick<KvBackend, 'write'>,
  write: Identity,
  result: Result,
  done: (result: Result | WriteResult) => void,
): void {
  const recover = ([candidate, ...others]: readonly WriteResult[]): void => {
    if (candidate === undefined) return done(result);
    store.write(markerOf(write, candidate), (outcome) => {
      if (outcome.type === 'applied') done(outcome.replayed ? candidate : result);
      else if (outcome.type !== 'notApplied' && outcome.type !== 'unknown') done(result);
      else if (outcome.reason === 'idempotencyConflict') recover(others);
      else done(outcome);
    });
  };
  if (result.reason === 'idempotencyConflict') return recover(noOps);
  if (!noOps.some(({ type }) => type === result.type)) return done(result);
  store.write(markerOf(write, result), (outcome) =>
    done(outcome.type === 'notApplied' || outcome.type === 'unknown' ? outcome : result),
  );
}

/**
 * Builds a transaction that changes no data but stores an idempotency record. It expires an internal key that
 * never exists; `checkpointClock` is not used because a primary on release 0.2.0 does not support it.
 */
function markerOf({ key, idempotencyKey }: Identity, { type, cause }: ResultKind): WriteOperation {
  const contentType = cause === 'noOwner' ? cause : type;
  const operations = [{ ...defaultOperationFields, type: 'end', key: logClockKey, contentType } as const];
  const transaction = { conditions: [], operations, reads: [] };
  return { ...transactionOperation(transaction, idempotencyKey, defaultLimits), key };
}

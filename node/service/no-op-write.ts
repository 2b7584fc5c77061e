/**
 * Makes it safe to retry a batch or an import that contains a no-op write, such as a delete of an absent key.
 *
 * The primary recognizes a retried write by its idempotency key, but records that key only if the write
 * changed data. Suppose that a batch deletes an absent key and then puts it. On a retry, the put is
 * recognized and skipped. The delete is not recognized and runs again, so the value is lost.
 *
 * To prevent this, a placeholder log entry (a marker) is written with the no-op write's idempotency key. On a
 * retry, the primary finds the idempotency key in use and rejects the write. The client then receives the
 * original result, which the marker identifies.
 */
import { defaultLimits } from '../../core/limits.js';
import type { WriteOperation } from '../../core/protocol/model/operation.js';
import type { KvBackend } from '../ports.js';
import { encodeTransactionWrite, type WriteResult } from './store-operations.js';

interface Identity {
  key: Uint8Array;
  idempotencyKey: string;
}

interface ResultKind {
  type: string;
}

const noOps: readonly WriteResult[] = [{ type: 'absent' }, { type: 'preconditionFailed', current: null }];

/**
 * Ensures that a write that changed nothing, such as a delete of an absent key, has the same result when it
 * is retried.
 *
 * - If the write changed nothing, stores its result under its idempotency key.
 * - If the write was rejected because its idempotency key is in use, looks up the result of the earlier
 *   attempt.
 * - Any other result is passed through.
 *
 * @param result - The result that the store has just returned for the write.
 * @param done - Receives the result to report to the client.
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
 * Builds a placeholder transaction for a write that changed nothing, such as a delete of an absent key. It
 * makes the primary record the write's idempotency key, so that a retry is recognized.
 *
 * The transaction changes no data, because it only expires an internal key that never exists.
 */
function markerOf({ key, idempotencyKey }: Identity, { type }: ResultKind): WriteOperation {
  const operations = [
    {
      type: 'checkpointClock',
      key: Uint8Array.of(
        0,
        noOps.findIndex((noOp) => noOp.type === type),
      ),
    } as const,
  ];
  const transaction = { conditions: [], operations, reads: [] };
  return { ...encodeTransactionWrite(transaction, idempotencyKey, defaultLimits), key };
}

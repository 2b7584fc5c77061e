/** The idempotency records with which a primary recognizes a retried write. */
import type { Version, WriteOperation, WriteOutcome } from '../../protocol/model/operation.js';
import { decodeTransactionResult, type TransactionResult } from '../../protocol/model/transaction.js';
import { emptyValueBytes } from '../../protocol/wire/log-entry-changes.js';

/** An idempotency record: the stored outcome of a write. */
export interface IdempotencyRecord {
  /** The record ID (see `core/protocol/model/idempotency.ts`). */
  idempotencyKey: string;
  version: Version;
  created: boolean;
  kind: 'put' | 'delete';
  /** The encoded result of a transaction or of a write that changed nothing, one character per byte. */
  result?: string;
}

/** The result of looking up a write's idempotency key in the table. */
export interface IdempotencyLookup {
  /** ID under which the write's idempotency record is stored (see `core/protocol/model/idempotency.ts`). */
  recordId: string;
  /** The stored outcome of an earlier write with the same idempotency key and data key, if there is one. */
  reply: IdempotencyRecord | null;
}

/** The outcome of a write that changed nothing. */
export type NoOpOutcome = Extract<WriteOutcome, { type: 'absent' | 'preconditionFailed' | 'unchanged' }>;

/** Returns the result that is stored for a write with `recordsNoOp`. */
export function noOpToResult({ key }: WriteOperation, outcome: NoOpOutcome): TransactionResult {
  if (outcome.type === 'unchanged') return decodeTransactionResult(outcome.result);
  if (outcome.type === 'absent') return { outcome: 'done', results: [], rows: [] };
  const row = { key, version: outcome.current, contentType: '', value: emptyValueBytes };
  return { outcome: 'condition', results: [], rows: [row] };
}

/** Reverses {@link noOpToResult} for the stored result of a write. Returns null if the write was applied. */
export function resultToNoOp({ type }: WriteOperation, result: Uint8Array): NoOpOutcome | null {
  if (result.length === 0) return null;
  const { outcome, rows } = decodeTransactionResult(result);
  if (type === 'transaction') return outcome === 'done' ? null : { type: 'unchanged', result };
  return outcome === 'done'
    ? { type: 'absent' }
    : { type: 'preconditionFailed', current: rows[0]?.version ?? null };
}

/** The idempotency records with which a primary recognizes a retried write. */
import type { Version } from '../../protocol/model/operation.js';

/** An idempotency record: the stored outcome of a write. */
export interface IdempotencyRecord {
  /** The record ID (see `core/protocol/model/idempotency.ts`). */
  idempotencyKey: string;
  version: Version;
  created: boolean;
  kind: 'put' | 'delete';
  /** The encoded result of a transaction, one character per byte. */
  result?: string;
}

/** The result of looking up a write's idempotency key in the table. */
export interface IdempotencyLookup {
  /** ID under which the write's idempotency record is stored (see `core/protocol/model/idempotency.ts`). */
  recordId: string;
  /** The stored outcome of an earlier write with the same idempotency key and data key, if there is one. */
  reply: IdempotencyRecord | null;
}

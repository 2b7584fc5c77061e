/** `renew` in a batch: more time for a key that ends by itself, and what that came to. */
import { expiringKeyBytesMax } from '../../../core/protocol/expiry.js';
import type { Limits } from '../../../core/limits.js';
import type { Version, WriteOperation, WriteOutcome } from '../../../core/protocol/operation.js';
import { decodeResult } from '../../../core/protocol/transaction.js';
import type { TransactionOperation } from '../../../core/protocol/transaction.js';
import { ttlSecondsMax } from '../kv-call.js';
import { malformedBody } from '../../service/row-form.js';
import { transactionOperation } from '../../service/store-operations.js';

export interface Renewal {
  key: Uint8Array;
  /** Null: whatever version it has. */
  version: Version | null;
  seconds: unknown;
  idempotencyKey: string;
}

/** Throws {@link KvorumError}. */
export function renewalOf(renewal: Renewal, where: string, limits: Limits): WriteOperation {
  const { key, version, seconds, idempotencyKey } = renewal;
  const ttlMs = typeof seconds === 'number' ? Math.round(seconds * 1_000) : 0;
  if (!(ttlMs >= 1 && ttlMs <= ttlSecondsMax * 1_000))
    throw malformedBody(where, `ttl is a number of seconds above 0, up to ${ttlSecondsMax}`);
  if (key.length > expiringKeyBytesMax)
    throw malformedBody(where, `a key that ends is at most ${expiringKeyBytesMax} bytes long`);
  const plain = { contentType: '', value: new Uint8Array(0), min: null, max: null };
  const expire: TransactionOperation = { ...plain, type: 'expire', key, by: ttlMs };
  const conditions = [{ key, version, exists: true }];
  return transactionOperation({ conditions, operations: [expire], reads: [key] }, idempotencyKey, limits);
}

/** The version that the key has, which a renewal does not change; null if there is no such key. */
export function renewedVersion(outcome: WriteOutcome): Version | null {
  const packed = outcome.type === 'applied' || outcome.type === 'unchanged' ? outcome.result : undefined;
  if (packed === undefined || packed.length === 0) return null;
  return decodeResult(packed).rows[0]?.version ?? null;
}

/** Derives the ID of a write's idempotency record. */
import { Buffer } from 'node:buffer';
import { createHash, hash } from 'node:crypto';
import { buildIdempotencyRecordId } from '../../core/protocol/model/idempotency.js';
import type { WriteOperation } from '../../core/protocol/model/operation.js';

/** Reusable buffer for hashing small inputs in one call, which is cheaper than creating a hash object. */
const scratch = Buffer.allocUnsafeSlow(16 * 1024);

function sha256(text: string, arrays: readonly Uint8Array[]): string {
  if (arrays.reduce((sum, { length }) => sum + length, text.length) > scratch.length) {
    const digest = createHash('sha256').update(text, 'latin1');
    for (const bytes of arrays) digest.update(bytes);
    return digest.digest('base64url');
  }
  let end = scratch.write(text, 'latin1');
  for (const bytes of arrays) {
    scratch.set(bytes, end);
    end += bytes.length;
  }
  return hash('sha256', scratch.subarray(0, end), 'base64url');
}

/**
 * Returns the ID under which a write's result is stored for deduplication. The write must have an idempotency
 * key, from which the ID is derived.
 */
export function idempotencyRecordIdOf(operation: WriteOperation): string {
  return buildIdempotencyRecordId(operation, sha256);
}

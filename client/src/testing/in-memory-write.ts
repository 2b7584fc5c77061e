/** The conditions, expiry options and renewals of the in-memory store, shared by all of its write paths. */
import {
  problemResponse,
  toBytes,
  validateKey,
  type ErrorCode,
  type FakeHttpResponse,
  type IncrementArguments,
} from './in-memory-responses.js';
import type { FakeStoreRow } from './in-memory-table.js';
import { maxTtlSeconds } from '../operations/export-format.js';

/** A write, in the form of a batch operation. */
export interface FakeStoreWrite {
  op: string;
  key: string;
  /** The version that the key must have, or `*` if it only has to exist. */
  ifMatch?: string | undefined;
  ifAbsent?: boolean | undefined;
  ttl?: number | 'keep' | undefined;
}

/** An operation of a batch or a transaction. */
export interface FakeStoreOperation extends Partial<IncrementArguments>, FakeStoreWrite {
  value?: string;
  valueBase64?: string;
  contentType?: string;
  delay?: number;
}

/** Returns the hash tag of a key, with its braces: the text from the first `{` to the next `}`, unless empty. */
export const tagOf = (key: string): string | undefined => /^[^{]*(\{[^}]+\})/.exec(key)?.[1];

/**
 * Validates the `ttl` option of a write. Returns an error response, or undefined if it is valid.
 *
 * @param code - The error code to use in the response.
 */
export function validateExpiry(write: FakeStoreWrite, code: ErrorCode): FakeHttpResponse | undefined {
  const { op, ttl, ifAbsent } = write;
  if (ttl === 'keep' && op === 'put') {
    return ifAbsent === true ? problemResponse(code, 'ttl=keep requires an existing key.') : undefined;
  }
  if (ttl === undefined || (typeof ttl === 'number' && ttl > 0 && ttl <= maxTtlSeconds)) return undefined;
  return problemResponse(code, `ttl must be a number of seconds above 0, up to ${maxTtlSeconds}.`);
}

/** Returns why a write fails its preconditions, or undefined if it meets them. */
export function findFailedPrecondition(
  { op, ifMatch, ifAbsent, ttl }: FakeStoreWrite,
  row: FakeStoreRow | undefined,
): string | undefined {
  const matches =
    ifMatch === undefined || (row !== undefined && (ifMatch === '*' || ifMatch === row.version));
  if (!matches || (ifAbsent === true && row !== undefined)) return 'The key does not meet the condition.';
  if (ttl === 'keep' && row === undefined) return 'ttl=keep requires an existing key.';
  const isPermanent = row?.delivery === undefined && (row?.expiresAtMs ?? Infinity) === Infinity;
  return op === 'renew' && isPermanent ? 'The key has no TTL or claim that can be renewed.' : undefined;
}

/** Returns the expiry of a key after a put or an increment. An increment sets a TTL only on a new key. */
export function expiryAfterWrite({ op, ttl }: FakeStoreWrite, row: FakeStoreRow | undefined): number {
  if (row !== undefined && (ttl === 'keep' || op === 'increment')) return row.expiresAtMs;
  return typeof ttl === 'number' ? performance.now() + 1_000 * ttl : Infinity;
}

/**
 * Extends a key's TTL so that at least `seconds` remain. If the key is a claimed job, extends the claim
 * instead. Returns the number of seconds that now remain.
 */
export function extendTtl(
  row: FakeStoreRow,
  seconds: number,
): { expiresIn: number } | { claimExpiresIn: number } {
  const now = performance.now();
  const field = row.delivery === undefined ? 'expiresAtMs' : 'heldUntil';
  const left = Math.max(seconds, ((row[field] ?? now) - now) / 1_000);
  row[field] = now + 1_000 * left;
  return field === 'expiresAtMs' ? { expiresIn: left } : { claimExpiresIn: left };
}

/** Returns the error response if an operation has an invalid key, condition or expiry. */
export function validateOperations(operations: readonly FakeStoreOperation[]): FakeHttpResponse | undefined {
  if (operations.some(({ op, ifAbsent }) => op === 'delete' && ifAbsent !== undefined))
    return problemResponse('malformed-body', 'A delete does not accept ifAbsent.');
  return operations
    .map((operation) => validateKey(operation.key) ?? validateExpiry(operation, 'malformed-body'))
    .find((found) => found !== undefined);
}

/** Returns the row that an operation stores. `before` is the row that it replaces. */
export function buildRow(
  operation: FakeStoreOperation,
  version: string,
  before?: FakeStoreRow,
): FakeStoreRow {
  const { op, value, valueBase64 = '', contentType: type = '' } = operation;
  const contentType = op === 'increment' ? (before?.contentType ?? '') : type;
  const bytes = toBytes(value ?? Uint8Array.fromBase64(valueBase64));
  return { value: bytes, contentType, version, expiresAtMs: expiryAfterWrite(operation, before) };
}

/**
 * A row of an import: a key with its value, or one that is deleted. What comes out of a backup also says how
 * the key ends: `ttl`, the seconds that it has left, or `with`, the key that it ends with.
 */
import type { KvorumError } from '../../../core/errors.js';
import { keyBytesMost } from '../../../core/limits.js';
import type { Limits } from '../../../core/limits.js';
import { expiringKeyBytesMax } from '../../../core/protocol/expiry.js';
import type { Operation, Precondition, Version, WriteOperation } from '../../../core/protocol/operation.js';
import type { TransactionOperation } from '../../../core/protocol/transaction.js';
import { tagOf } from '../../../core/ring/hash.js';
import { ttlSecondsMax } from '../../service/write.js';
import { keyIn, malformedBody, typeIn, valueIn } from '../../service/row-form.js';
import { transactionOperation } from '../../service/store-operations.js';

export interface ImportRow {
  key: Uint8Array;
  isDeleted: boolean;
  value: Uint8Array;
  contentType: string;
  /** Null: it does not end by itself. */
  ttlMs: number | null;
  /** The key that it ends with. */
  owner: Uint8Array | null;
}

type Fields = Readonly<Record<string, unknown>>;

/** `absent`: only if the key is. A version: only if it still has that. */
export type RowCondition = 'none' | 'absent' | Version;

const shownKeyLength = 60;
const noValue = new Uint8Array(0);
const plain = { contentType: '', value: noValue, by: 0, min: null, max: null };

/** `where` names the row to whoever sent it. Throws `KvorumError`. */
export function importRowIn(row: Fields, where: string, limits: Limits): ImportRow {
  const isDeleted = row.deleted === true;
  const key = keyIn(row, where, isDeleted ? keyBytesMost : limits.keyBytesMax);
  if (isDeleted) return { key, isDeleted, value: noValue, contentType: '', ttlMs: null, owner: null };
  const value = valueIn(row, where, limits);
  const contentType = typeIn(row, where);
  return { key, isDeleted, value, contentType, ...endIn(row, key, where) };
}

/**
 * Describes why `importRowIn` rejected a row, and identifies its key. The text does not state whether
 * anything was applied, because earlier rows may have been.
 */
export function rowProblem({ key }: Fields, error: KvorumError): string {
  const reason = error.detail.replace(/^Nothing was applied: /, '').replace(/\.$/, '');
  if (typeof key !== 'string') return reason;
  const shown = key.length > shownKeyLength ? `${key.slice(0, shownKeyLength)}...` : key;
  return `${reason}; the key is ${JSON.stringify(shown)}`;
}

function endIn(
  { ttl, with: owner }: Fields,
  key: Uint8Array,
  where: string,
): Pick<ImportRow, 'ttlMs' | 'owner'> {
  if (ttl === undefined && owner === undefined) return { ttlMs: null, owner: null };
  if (ttl !== undefined && owner !== undefined)
    throw malformedBody(where, 'a key has a ttl, or ends with another one');
  if (owner !== undefined) {
    const ownerKey = keyIn({ key: owner }, where, keyBytesMost);
    const isBeside = tagOf(key) !== null && tagOf(key) === tagOf(ownerKey) && !ownerKey.equals(key);
    if (isBeside && key.length + ownerKey.length <= expiringKeyBytesMax)
      return { ttlMs: null, owner: ownerKey };
    throw malformedBody(where, 'with names another key that has the same {tag}');
  }
  const ttlMs = typeof ttl === 'number' ? Math.ceil(ttl * 1_000) : 0;
  if (ttlMs >= 1 && ttlMs <= ttlSecondsMax * 1_000 && key.length <= expiringKeyBytesMax)
    return { ttlMs, owner: null };
  throw malformedBody(where, `ttl is a number of seconds above 0, up to ${ttlSecondsMax}`);
}

/** Throws `KvorumError` if what ends by itself is too large for that. */
export function writeOf(
  row: ImportRow,
  condition: RowCondition,
  idempotencyKey: string,
  limits: Limits,
): WriteOperation {
  const { key, isDeleted, value, contentType, ttlMs, owner } = row;
  const version = typeof condition === 'string' ? null : condition;
  if (ttlMs === null && owner === null) {
    const precondition: Precondition = {
      type: condition === 'none' ? 'none' : version === null ? 'ifNoneMatch' : 'ifMatch',
      versions: version === null ? null : [version],
    };
    return { type: isDeleted ? 'delete' : 'put', key, value, contentType, precondition, idempotencyKey };
  }
  const end: TransactionOperation =
    owner === null
      ? { ...plain, type: 'expire', key, by: ttlMs ?? 0 }
      : { ...plain, type: 'tie', key, value: owner };
  const conditions = condition === 'none' ? [] : [{ key, version, exists: version !== null }];
  const put: TransactionOperation = { ...plain, type: 'put', key, contentType, value };
  return transactionOperation({ conditions, operations: [put, end], reads: [] }, idempotencyKey, limits);
}

/** What a client has to be allowed for a row. */
export function operationsOf(row: ImportRow, condition: RowCondition, limits: Limits): Operation[] {
  const write = writeOf(row, condition, '', limits);
  if (row.owner === null) return [write];
  // Whether it is there is told.
  return [write, readOf(row.owner)];
}

/** Returns a read of a key, for authorization and auditing. */
export function readOf(key: Uint8Array): Operation {
  return { key, consistency: 'linearizable', atLeast: null, headOnly: true };
}

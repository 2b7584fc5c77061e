/** Determines which locks a request needs, and which sets of locks conflict. */
import { definitionOf } from '../../operations/registry.js';
import type { KeyRange } from '../../protocol/model/key-range.js';
import type { WriteOperation } from '../../protocol/model/operation.js';
import { tryDecodeTransaction, type Transaction } from '../../protocol/model/transaction.js';
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { createKeyRangePredicate } from '../primary/merge-unapplied-entries.js';

/**
 * The locks of one request. Keys are `toKeyString` strings of data keys, which need not exist.
 */
export interface LockSet {
  shared: string[];
  exclusive: string[];
  /** Exclusive ranges. Only requests that take no locks have them, so two ranges are never compared. */
  ranges: LockRange[];
  /**
   * Set for a range read, which waits only for the exclusive locks that existed at its arrival. A transaction that
   * locks a key later also commits later, so the key's previous state was current during the read.
   */
  scan?: { contains: LockRange; arrivedAt: number };
}

/** Returns whether a key is in a range. */
type LockRange = (key: string) => boolean;

export function locksOfRead(key: Uint8Array): LockSet {
  return {
    shared: isRuleEnabled('reads-wait-for-locks') ? [toKeyString(key)] : [],
    exclusive: [],
    ranges: [],
  };
}

export function locksOfRangeRead(range: KeyRange, arrivedAt: number): LockSet {
  const contains = isRuleEnabled('lists-wait-for-locks') ? createKeyRangePredicate(range) : () => false;
  return { shared: [], exclusive: [], ranges: [], scan: { contains, arrivedAt } };
}

/** Returns the locks that a put, a delete or a single-partition transaction has to wait for. */
export function locksOfWrite(operation: WriteOperation): LockSet {
  if (!isRuleEnabled('writes-wait-for-locks')) return { shared: [], exclusive: [], ranges: [] };
  const transaction = operation.type === 'transaction' ? tryDecodeTransaction(operation) : null;
  if (transaction !== null) return locksOfTransaction(transaction);
  return { shared: [], exclusive: [toKeyString(operation.key)], ranges: [] };
}

export function locksOfTransaction({ conditions, operations, reads }: Transaction): LockSet {
  const shared = [...conditions.map(({ key }) => key), ...reads];
  const exclusive: Uint8Array[] = [];
  const ranges: LockRange[] = [];
  for (const operation of operations) {
    const locks = definitionOf(operation).locks(operation);
    shared.push(...(locks.shared ?? []));
    exclusive.push(...(locks.exclusive ?? []));
    for (const range of locks.ranges ?? []) ranges.push(createKeyRangePredicate(range));
  }
  return { shared: distinctLockNames(shared), exclusive: distinctLockNames(exclusive), ranges };
}

function distinctLockNames(keys: readonly Uint8Array[]): string[] {
  const names = keys.map(toKeyString);
  return names.length < 2 ? names : [...new Set(names)];
}

/** The union of several lock sets. */
export class LockIndex {
  /** The number of sets that contain each key. */
  private readonly shared = new Map<string, number>();
  private readonly exclusive = new Map<string, number>();
  private readonly ranges = new Set<LockRange>();

  add(locks: LockSet): void {
    count(this.shared, locks.shared, 1);
    count(this.exclusive, locks.exclusive, 1);
    for (const range of locks.ranges) this.ranges.add(range);
  }

  remove(locks: LockSet): void {
    count(this.shared, locks.shared, -1);
    count(this.exclusive, locks.exclusive, -1);
    for (const range of locks.ranges) this.ranges.delete(range);
  }

  /** Returns whether a key has a lock of either kind. */
  has(key: string): boolean {
    return this.exclusive.has(key) || this.shared.has(key);
  }

  /** Returns whether `locks` and the index have a key in common that at least one of them locks exclusively. */
  conflicts({ shared, exclusive, ranges }: LockSet): boolean {
    if (exclusive.some((key) => this.has(key)) || shared.some((key) => this.exclusive.has(key))) return true;
    for (const range of ranges) if (overlaps(range, this.shared.keys(), this.exclusive.keys())) return true;
    for (const range of this.ranges) if (overlaps(range, shared, exclusive)) return true;
    return false;
  }
}

function count(counts: Map<string, number>, keys: readonly string[], delta: number): void {
  for (const key of keys) {
    const next = (counts.get(key) ?? 0) + delta;
    if (next > 0) counts.set(key, next);
    else counts.delete(key);
  }
}

function overlaps(contains: LockRange, shared: Iterable<string>, exclusive: Iterable<string>): boolean {
  for (const key of exclusive) if (contains(key)) return true;
  for (const key of shared) if (contains(key)) return true;
  return false;
}

/** Determines which locks a request needs, and which sets of locks conflict. */
import type { IndexReads } from '../../operations/definition.js';
import { definitionOf } from '../../operations/registry.js';
import type { KeyRange } from '../../protocol/model/key-range.js';
import type { WriteOperation } from '../../protocol/model/operation.js';
import { tryDecodeTransaction, type Transaction } from '../../protocol/model/transaction.js';
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { isRuleEnabled } from '../../safety-rules.js';

/**
 * The locks of one request. Keys are `toKeyString` strings of data keys, which need not exist.
 */
export interface LockSet {
  shared: string[];
  exclusive: string[];
  /**
   * Set for a read of many keys, which waits only for the exclusive locks that existed at its arrival. A transaction that
   * locks a key later also commits later, so the key's previous state was current during the read.
   */
  scan?: { arrivedAt: number } & ({ start: string; end: string | null } | { queues: string[] });
}

export function locksOfRead(key: Uint8Array): LockSet {
  return {
    shared: isRuleEnabled('reads-wait-for-locks') ? [toKeyString(key)] : [],
    exclusive: [],
  };
}

export function locksOfRangeRead({ start, end }: KeyRange, arrivedAt: number): LockSet {
  if (!isRuleEnabled('lists-wait-for-locks')) return { shared: [], exclusive: [] };
  const scan = { start: toKeyString(start), end: end === null ? null : toKeyString(end), arrivedAt };
  return { shared: [], exclusive: [], scan };
}

/** Returns the locks that a put, a delete or a single-partition transaction has to wait for. */
export function locksOfWrite(
  operation: WriteOperation,
  arrivedAt: number,
  heads?: IndexReads['head'],
): LockSet {
  if (!isRuleEnabled('writes-wait-for-locks')) return { shared: [], exclusive: [] };
  const transaction = operation.type === 'transaction' ? tryDecodeTransaction(operation) : null;
  if (transaction !== null) return locksOfTransaction(transaction, arrivedAt, heads);
  return { shared: [], exclusive: [toKeyString(operation.key)] };
}

export function locksOfTransaction(
  { conditions, operations, reads }: Transaction,
  arrivedAt = Infinity,
  heads?: IndexReads['head'],
): LockSet {
  const shared = [...conditions.map(({ key }) => key), ...reads];
  const exclusive: Uint8Array[] = [];
  const queues: string[] = [];
  for (const operation of operations) {
    const locks = definitionOf(operation).locks(operation, heads);
    shared.push(...(locks.shared ?? []));
    exclusive.push(...(locks.exclusive ?? []));
    queues.push(...(locks.queues ?? []));
  }
  const set: LockSet = { shared: distinctLockNames(shared), exclusive: distinctLockNames(exclusive) };
  if (queues.length > 0) set.scan = { queues: [...new Set(queues)], arrivedAt };
  return set;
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

  add(locks: LockSet): void {
    count(this.shared, locks.shared, 1);
    count(this.exclusive, locks.exclusive, 1);
  }

  remove(locks: LockSet): void {
    count(this.shared, locks.shared, -1);
    count(this.exclusive, locks.exclusive, -1);
  }

  /** Returns whether a key has a lock of either kind. */
  has(key: string): boolean {
    return this.exclusive.has(key) || this.shared.has(key);
  }

  /** Returns whether `locks` and the index have a key in common that at least one of them locks exclusively. */
  conflicts({ shared, exclusive }: LockSet): boolean {
    return exclusive.some((key) => this.has(key)) || shared.some((key) => this.exclusive.has(key));
  }
}

function count(counts: Map<string, number>, keys: readonly string[], delta: number): void {
  for (const key of keys) {
    const next = (counts.get(key) ?? 0) + delta;
    if (next > 0) counts.set(key, next);
    else counts.delete(key);
  }
}

/** Divides a cross-partition transaction into parts, one for each partition that it has keys in. */
import { hasHashTag, partitionOf } from '../../ring/hash.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { toKeyString } from '../wire/log-entry.js';
import { expiringKeyBytesMax } from './expiry.js';
import { maxQueueNameBytes } from './queue.js';
import {
  namedKeys,
  transactionItemsMax,
  type Transaction,
  type TransactionOperation,
} from './transaction.js';

/** The conditions, operations and reads of one partition, in request order. */
export interface TransactionPart {
  partition: number;
  transaction: Transaction;
  /** The position of each item in the corresponding list of the whole transaction. */
  indexes: Record<keyof Transaction, number[]>;
}

/** Returns the parts of a transaction in ascending partition order, which is the order of locking. */
export function splitTransaction(transaction: Transaction, partitionCount: number): TransactionPart[] {
  const parts = new Map<number, TransactionPart>();
  const partOf = (key: Uint8Array, list: keyof Transaction, index: number): Transaction => {
    const partition = partitionOf(key, partitionCount);
    const part = parts.get(partition) ?? {
      partition,
      transaction: { conditions: [], operations: [], reads: [] },
      indexes: { conditions: [], operations: [], reads: [] },
    };
    parts.set(partition, part);
    part.indexes[list].push(index);
    return part.transaction;
  };
  transaction.conditions.forEach((item, at) => partOf(item.key, 'conditions', at).conditions.push(item));
  transaction.operations.forEach((item, at) => partOf(item.key, 'operations', at).operations.push(item));
  transaction.reads.forEach((key, at) => partOf(key, 'reads', at).reads.push(key));
  return [...parts.values()].sort((a, b) => a.partition - b.partition);
}

/**
 * Returns the key by which a transaction is routed to its coordinator partition. That is the highest of its
 * partitions, so it comes last in the lock order.
 *
 * @param parts - The result of {@link splitTransaction}.
 */
export function coordinatorKey(parts: readonly TransactionPart[]): Uint8Array | undefined {
  const part = parts.at(isRuleEnabled('coordinator-is-highest-partition') ? -1 : 0);
  return part === undefined ? undefined : namedKeys(part.transaction)[0];
}

/**
 * Returns whether a transaction, or a part of one, is one that the API can produce for several partitions. A
 * primary checks this before it takes any lock, because the request comes from a peer.
 */
export function isValidAcrossPartitions(transaction: Transaction): boolean {
  const { operations, reads } = transaction;
  const written = new Set<string>();
  const jobs = operations.filter(({ type }) => type === 'append');
  return (
    jobs.length + reads.length <= transactionItemsMax &&
    namedKeys(transaction).every(isDataKey) &&
    operations.every((operation) => isValidOperation(operation, written))
  );
}

function isDataKey(key: Uint8Array): boolean {
  return key.length > 0 && !key.includes(0);
}

/** @param written - The keys that earlier operations have written. The operation's key is added. */
function isValidOperation({ type, key, by }: TransactionOperation, written: Set<string>): boolean {
  const text = toKeyString(key);
  const isDuration = Number.isSafeInteger(by) && by >= 0;
  switch (type) {
    case 'put':
    case 'delete':
    case 'increment':
      return written.size < written.add(text).size;
    case 'append':
      return isDuration && hasHashTag(key) && key.length <= maxQueueNameBytes;
    case 'keep':
      return written.has(text);
    case 'expire':
    case 'limit':
    case 'defer':
      return written.has(text) && isDuration && key.length <= expiringKeyBytesMax;
    default:
      return false;
  }
}

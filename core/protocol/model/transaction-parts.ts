/** Divides a cross-partition transaction into parts, one for each partition that it has keys in. */
import { partitionOf } from '../../ring/hash.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { namedKeys, type Transaction } from './transaction.js';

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

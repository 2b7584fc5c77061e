/** The definitions of all operations, and the properties of a transaction that follow from them. */
import type { OperationType, TransactionOperation } from '../protocol/model/transaction-operations.js';
import { namedKeys, type Transaction, type TransactionResult } from '../protocol/model/transaction.js';
import { toKeyString } from '../protocol/wire/log-entry.js';
import type { KeyRead, OperationDefinition } from './definition.js';
import { deleteKey, incrementKey, putKey, renewKey } from './key-operations.js';
import {
  claimJob,
  enqueueJob,
  queueStats,
  redriveJob,
  releaseExpiredJob,
  releaseJob,
} from './queue-operations.js';
import { checkpointClock, deleteExpired, readTtl } from './ttl-operations.js';

const definitions: { [Type in OperationType]: OperationDefinition<Type> } = {
  put: putKey,
  delete: deleteKey,
  increment: incrementKey,
  renew: renewKey,
  readTtl,
  deleteExpired,
  checkpointClock,
  enqueue: enqueueJob,
  claim: claimJob,
  release: releaseJob,
  releaseExpired: releaseExpiredJob,
  redrive: redriveJob,
  queueStats,
};

export function definitionOf<Type extends OperationType>({
  type,
}: {
  type: Type;
}): OperationDefinition<Type> {
  return definitions[type];
}

/**
 * Returns the keys that must be loaded to evaluate a transaction, by `toKeyString`.
 *
 * @param headOnly - True if the rows of conditions and reads are returned without their values.
 */
export function readSetOf(
  { conditions, operations, reads }: Transaction,
  headOnly = false,
): Map<string, KeyRead> {
  const readSet = new Map<string, KeyRead>();
  const add = (read: KeyRead) => {
    const text = toKeyString(read.key);
    const before = readSet.get(text)?.need ?? 'existence';
    if (before === 'existence' || read.need === 'value') readSet.set(text, read);
  };
  const need = headOnly ? 'metadata' : 'value';
  for (const { key } of conditions) add({ key, need });
  for (const operation of operations) definitionOf(operation).readSet(operation).forEach(add);
  for (const key of reads) add({ key, need });
  return readSet;
}

/** Returns the keys whose values can appear in the rows of a transaction's result, with duplicates. */
export function returnedKeys({ conditions, operations, reads }: Transaction): Uint8Array[] {
  const rejectable = operations.filter((operation) => definitionOf(operation).rejectsWithValue);
  return [...conditions, ...rejectable].map(({ key }) => key).concat(reads);
}

/** Returns whether two operations write the same key. A log entry may change each key only once. */
export function writesKeyTwice(operations: readonly Pick<TransactionOperation, 'type' | 'key'>[]): boolean {
  // The key of an enqueue is a queue, and each one writes a new key.
  const written = operations.filter(({ type }) => type !== 'enqueue').map(({ key }) => toKeyString(key));
  return new Set(written).size < written.length;
}

/**
 * Returns whether a transaction, or a part of one, is one that the API can produce for several partitions. A
 * primary checks this before it takes any lock, because the request comes from a peer.
 */
export function isValidAcrossPartitions(transaction: Transaction): boolean {
  const { operations } = transaction;
  return (
    namedKeys(transaction).every((key) => key.length > 0 && !key.includes(0)) &&
    operations.every((operation) => definitionOf(operation).isValidAcrossPartitions?.(operation)) &&
    !writesKeyTwice(operations)
  );
}

/** Counts the results of the operations that a worker has executed as primary, for metrics. */
export class OperationStats {
  jobsDeadLettered = 0;

  record(results: TransactionResult['results']): void {
    for (const result of results)
      if (result !== null && 'deadLetter' in result && result.deadLetter !== null) this.jobsDeadLettered += 1;
  }
}

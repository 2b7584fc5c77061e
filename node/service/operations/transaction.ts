/**
 * The transaction operation: if all conditions are met, atomically applies writes to any keys. A transaction
 * is *tagged* if it has one key or its keys share a hash tag (the `{tag}` part of a key), and then runs in one
 * partition. Any other is a cross-partition transaction, even if its keys happen to be in one partition.
 */
import { Buffer } from 'node:buffer';
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { writesKeyTwice } from '../../../core/operations/registry.js';
import {
  resultsOfType,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction-operations.js';
import {
  transactionItemsMax,
  namedKeys,
  type Transaction,
  type TransactionRow,
} from '../../../core/protocol/model/transaction.js';
import { hashTagOf, partitionOf } from '../../../core/ring/hash.js';
import type { Operation, IdempotentCommand } from '../operation.js';
import {
  checkPut,
  checkQueueName,
  checkTransactionalCondition,
  permissionsOfWrite,
  readWritePermissionsOf,
  type Write,
} from '../write.js';
import { malformedBodyError } from '../json-fields.js';
import {
  toTransactionConditions,
  classifyTransactionOutcome,
  encodeCrossPartitionWrite,
  encodeTransactionWrite,
  buildPutOperation,
  type AppliedWrite,
  type CommittedTransaction,
  type TransactionFailure,
} from '../store-operations.js';
import { permissionsOfEnqueue, type EnqueueFields } from './enqueue.js';
import type { IncrementFields } from './increment.js';
import { notAppliedOutcome, type Version } from '../../../core/protocol/model/operation.js';

export type TransactionWrite = Write | IncrementFields | EnqueueFields;

export interface TransactionCommand extends IdempotentCommand {
  type: 'transaction';
  /** Conditions of the whole transaction, in addition to the conditions of its individual writes. */
  conditions: Transaction['conditions'];
  writes: readonly TransactionWrite[];
  /**
   * The keys that the transaction reads. The result contains their values from before the transaction's
   * writes.
   */
  reads: Uint8Array[];
}

interface Output {
  /**
   * The counter value after each `increment` operation of the transaction, in the order of the operations.
   */
  incrementResults: number[];
  /** The keys of the enqueued jobs, in order. */
  enqueued: Uint8Array[];
  rows: TransactionRow[];
  /** The version of all written keys. Null unless the transaction is tagged and has changed a key. */
  commonVersion: Version | null;
  /**
   * For each write, the new version of its key, or null for a delete. The list is null if this is a retry and a
   * version is no longer known.
   */
  versions: (Version | null)[] | null;
  /**
   * Whether parts of the transaction's result are missing. This happens on a retry if the original result was
   * too large for the primary to store. `rows` is then empty, and `enqueued` may be empty too. It also happens
   * if `versions` is null.
   */
  isTruncated: boolean;
}

/**
 * The result of a transaction. `unchanged` means that its conditions were met but it had nothing to write.
 */
export type TransactionResult = ((AppliedWrite | { type: 'unchanged' }) & Output) | TransactionFailure;

export const runTransactionOperation: Operation<TransactionCommand, TransactionResult> = {
  access: 'write',

  validate(command) {
    for (const [index, write] of command.writes.entries()) {
      if (write.type === 'put') checkPut(write, `do ${index}`);
      else if (write.type === 'increment') checkTransactionalCondition(write.condition, `do ${index}`);
      else if (write.type === 'enqueue') checkQueueName(write.key, 'key', `do ${index}`);
    }
    checkKeys(command);
    checkCounts(command);
  },

  permissions({ conditions, writes, reads }) {
    const read = (key: Uint8Array): RequiredPermission => ({ verb: 'read', keys: key });
    return [...conditions.map(({ key }) => read(key)), ...writes.flatMap(permissionsOf), ...reads.map(read)];
  },

  run(command, caller, context, done): void {
    const request = translate(command, context.clock.wall());
    const { idempotencyKey } = command;
    const ring = isTagged(request) ? undefined : context.store.ring();
    if (ring === null)
      return done(notAppliedOutcome('unavailable', 'this worker has not received a ring yet'));
    const operation =
      ring === undefined
        ? encodeTransactionWrite(request, idempotencyKey, context.limits)
        : encodeCrossPartitionWrite(request, idempotencyKey, context.limits, ring);
    context.write(caller, operation, (outcome) => {
      const result = classifyTransactionOutcome(outcome);
      if (result.type !== 'applied' && result.type !== 'unchanged') return done(result);
      const commonVersion = ring === undefined && result.type === 'applied' ? result.version : null;
      const versions = versionsOf(command.writes, result, ring?.partitionCount ?? 1);
      done(outputOf(request, result, { commonVersion, versions }));
    });
  },
};

/** Returns whether the keys of a transaction are in one partition, whatever the number of partitions. */
function isTagged(transaction: Transaction): boolean {
  const [first, ...others] = namedKeys(transaction);
  if (first === undefined) return true;
  const tag = hashTagOf(first);
  return others.every((key) => (tag === null ? Buffer.compare(key, first) === 0 : hashTagOf(key) === tag));
}

/** Returns the version that each write has produced. Each partition applies its writes in one log entry. */
function versionsOf(
  writes: readonly TransactionWrite[],
  result: CommittedTransaction,
  partitionCount: number,
): Output['versions'] {
  const participants = new Map(
    result.commit?.participants.map(({ partition, version }) => [partition, version]),
  );
  const versions: (Version | null)[] = [];
  for (const { type, key } of writes) {
    if (type === 'delete' || result.type === 'unchanged') {
      versions.push(null);
      continue;
    }
    const version = participants.size === 0 ? undefined : participants.get(partitionOf(key, partitionCount));
    if (version === null) return null;
    versions.push(version ?? result.version);
  }
  return versions;
}

function permissionsOf(write: TransactionWrite): RequiredPermission[] {
  if (write.type === 'enqueue') return permissionsOfEnqueue(write);
  return write.type === 'increment' ? readWritePermissionsOf(write) : permissionsOfWrite(write);
}

function translate({ conditions, writes, reads }: TransactionCommand, wallMs: number): Transaction {
  const allConditions = [...conditions];
  const operations: TransactionOperation[] = [];
  for (const write of writes) {
    if (write.type !== 'enqueue') allConditions.push(...toTransactionConditions(write.key, write.condition));
    operations.push(write.type === 'put' ? buildPutOperation(write, wallMs) : write);
  }
  return { conditions: allConditions, operations, reads };
}

/** Throws `malformed-body` if a transaction has no keys, or writes a key twice. */
function checkKeys({ conditions, writes, reads }: TransactionCommand): void {
  if (conditions.length + writes.length + reads.length === 0)
    throw malformedBodyError('the body', 'a transaction must specify at least one key');
  if (writesKeyTwice(writes))
    throw malformedBodyError('do', 'a transaction must not write the same key twice');
}

/** Throws `malformed-body` if a transaction has too many conditions, operations or reads. */
function checkCounts(command: TransactionCommand): void {
  const { conditions, operations, reads } = translate(command, 0);
  const counts = [
    [conditions.length, 'conditions, including those in do'],
    [operations.length, 'operations'],
    [reads.length, 'reads'],
  ] as const;
  for (const [count, items] of counts)
    if (count > transactionItemsMax)
      throw malformedBodyError('the body', `it has ${count} ${items}, the limit is ${transactionItemsMax}`);
}

function outputOf(
  { reads }: Transaction,
  result: CommittedTransaction,
  versions: Pick<Output, 'commonVersion' | 'versions'>,
): TransactionResult {
  const { results, rows } = result;
  const lacksResults = results.includes(null);
  return {
    ...result,
    ...versions,
    incrementResults: resultsOfType('increment', results).map(({ value }) => value),
    enqueued: lacksResults ? [] : resultsOfType('enqueue', results).map(({ job }) => job),
    isTruncated: lacksResults || rows.length < reads.length || versions.versions === null,
  };
}

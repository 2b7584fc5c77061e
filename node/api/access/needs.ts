/**
 * Which keys a call touches or reveals, and how. Everything that the interface can be asked passes through
 * here before anything of it is performed. A new call, a new operation, and a new field of either do not
 * compile until this file says what they need.
 *
 * Revealed is also what an answer tells beside what was asked for: whether a condition holds and the version
 * that a `412` shows, the number that an increment makes, and, to a repeated request, the first answer. So a
 * write with a condition needs `read`, and a repetition needs what the first request did. That a write tells
 * whether there was a value belongs to writing.
 */
import type { Need, Verb } from '../../../core/access/rights.js';
import type { Operation, ReadOperation, WriteOperation } from '../../../core/protocol/operation.js';
import { decodeTransaction } from '../../../core/protocol/transaction.js';
import type { Transaction, TransactionOperation } from '../../../core/protocol/transaction.js';
import { rangeOfPrefix } from '../../../core/protocol/key-range.js';
import { permissionsOf } from '../../service/commands.js';
import { permissionsOfWatch } from '../../service/watch/watch-command.js';
import type { Call } from '../calls.js';
import type { ClaimCall } from '../queues/claim-call.js';

/** `never` if there is a field that is not listed: what it means for needs has not been thought of. */
type Known<Asked, Fields extends PropertyKey> = [Exclude<keyof Asked, Fields>] extends [never]
  ? Asked
  : never;

export function needsOf(call: Call): readonly Need[] {
  switch (call.type) {
    case 'claim':
      return ofClaim(call);
    case 'row':
      return ofOperation(call.operation);
    case 'export':
      return [{ verb: 'read', keys: call.query.range }];
    case 'watch':
      return permissionsOfWatch(call);
    case 'explain':
      // How its partition is, which says nothing of the key.
      return [call.isOwn ? { verb: 'view', keys: null } : { verb: 'read', keys: call.key }];
    case 'view':
      return [{ verb: 'view', keys: null }];
    case 'import':
      return [];
    default:
      return permissionsOf(call);
  }
}

/** Returns whether a permission is one that changes data. */
export function isWrite({ verb }: Need): boolean {
  return verb === 'write' || verb === 'delete';
}

/** Returns whether a request can change data. */
export function mayWrite(call: Call): boolean {
  return call.type === 'import' || needsOf(call).some(isWrite);
}

function ofOperation(operation: Operation): readonly Need[] {
  return 'type' in operation ? ofWrite(operation) : ofPlainRead(operation);
}

type PlainReadFields = 'key' | 'consistency' | 'atLeast' | 'headOnly' | 'keyText';

function ofPlainRead({ key }: Known<ReadOperation, PlainReadFields>): readonly Need[] {
  return [{ verb: 'read', keys: key }];
}

type WriteFields =
  | ('type' | 'key' | 'value' | 'contentType' | 'precondition' | 'idempotencyKey')
  | ('trace' | 'keyText' | 'transaction' | 'mayHaveTies' | 'headOnly' | 'capability');

function ofWrite(operation: Known<WriteOperation, WriteFields>): readonly Need[] {
  const { type, key, precondition, value, transaction } = operation;
  if (type === 'transaction') return ofTransaction(transaction ?? decodeTransaction(value));
  const write: Need = { verb: type === 'put' ? 'write' : 'delete', keys: key };
  return precondition.type === 'none' ? [write] : [write, { verb: 'read', keys: key }];
}

/** Whichever job it is, its value is told, and written anew. */
function ofClaim({ queue }: Known<ClaimCall, 'type' | 'queue' | 'ttlMs' | 'waitMs' | 'idempotencyKey'>) {
  return [toJobs('read', queue), toJobs('write', queue)];
}

function toJobs(verb: Verb, queue: Uint8Array): Need {
  return { verb, keys: rangeOfPrefix(queue) };
}

type Parts = 'conditions' | 'operations' | 'reads';

function ofTransaction({ conditions, operations, reads }: Known<Transaction, Parts>): readonly Need[] {
  const read = reads.map((key): Need => ({ verb: 'read', keys: key }));
  return [...conditions.map(readOf), ...operations.flatMap(ofItem), ...read];
}

const verbsOf: Record<TransactionOperation['type'], readonly Verb[]> = {
  put: ['write'],
  delete: ['delete'],
  increment: ['write', 'read'],
  expire: ['write'],
  end: ['delete'],
  append: ['write'],
  claim: ['read', 'write'],
  release: ['write'],
  defer: ['write'],
  keep: ['write'],
  left: ['read'],
  tie: ['write'],
  endTied: ['delete'],
  close: ['write'],
  limit: ['write'],
  checkpointClock: ['write'],
  redrive: ['read', 'delete'],
};

type ItemFields = 'type' | 'key' | 'contentType' | 'value' | 'by' | 'min' | 'max';

function ofItem({ type, key }: Known<TransactionOperation, ItemFields>): readonly Need[] {
  const isQueue = type === 'append' || type === 'claim';
  return verbsOf[type].map((verb) => (isQueue ? toJobs(verb, key) : { verb, keys: key }));
}

function readOf({ key }: { key: Uint8Array }): Need {
  return { verb: 'read', keys: key };
}

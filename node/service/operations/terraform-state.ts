/**
 * Terraform states and their locks. A state is a gzip-compressed value. Its lock is a key without a TTL that has
 * the same hash tag, so that a transaction can make a write of the state conditional on the lock.
 */
import { Buffer } from 'node:buffer';
import { gunzip, gzip } from 'node:zlib';
import type { RequiredPermission } from '../../../core/access/permissions.js';
import type { NotAppliedOutcome, Version } from '../../../core/protocol/model/operation.js';
import { transactionDataFormat } from '../../../core/protocol/model/transaction.js';
import { notAppliedOutcome } from '../../../core/replication/primary/request-admission.js';
import type { Caller, Operation, OperationContext } from '../operation.js';
import { noWriteCondition, permissionsOfWrite, type Write } from '../write.js';
import { createGetCommand, getKeyOperation } from './get.js';
import { runTransactionOperation, type TransactionResult } from './transaction.js';

/** Maximum size of a state before compression, in bytes. */
export const maxStateBytes = 32 * 2 ** 20;
/** Maximum number of states that a process compresses or decompresses at once, which bounds its memory use. */
const maxZlibCalls = 8;
let zlibCalls = 0;

export interface GetStateCommand {
  type: 'getTerraformState';
  stateKey: Uint8Array;
}

/**
 * `invalid` means that the key was overwritten with a value that is not a compressed state. This includes
 * empty contents, which Terraform would read as a missing state.
 */
export type GetStateResult = { type: 'found'; state: Uint8Array } | { type: 'missing' } | { type: 'invalid' };

export interface UpdateStateCommand {
  type: 'updateTerraformState';
  action: 'lock' | 'unlock' | 'put' | 'delete';
  stateKey: Uint8Array;
  lockKey: Uint8Array;
  /** The caller's lock ID. If it is null, `unlock` releases any lock, and `put` and `delete` require none. */
  lockId: string | null;
  /** The lock information for `lock`, or the uncompressed state for `put`. */
  body: Uint8Array;
}

export type UpdateStateResult =
  | TransactionResult
  /** The lock was already in the requested state, as it is for a retry. */
  | { type: 'alreadyDone' }
  /** Another client holds the lock. `holder` is its lock information. */
  | { type: 'locked'; holder: Uint8Array }
  /** The caller's lock has been released. */
  | { type: 'lockLost' }
  | { type: 'tooLarge'; bytes: number; limit: number };

/** Returns the `ID` field of Terraform's lock information, or null if it has none or is not JSON. */
export function parseLockId(info: Uint8Array): string | null {
  try {
    const { ID: id } = JSON.parse(Buffer.from(info).toString()) as { ID?: unknown };
    return typeof id === 'string' && id !== '' ? id : null;
  } catch {
    return null;
  }
}

export const getStateOperation: Operation<GetStateCommand, GetStateResult | NotAppliedOutcome> = {
  access: 'read',

  permissions: ({ stateKey }) => [{ verb: 'read', keys: stateKey }],

  run({ stateKey }, caller, context, done) {
    getKeyOperation.run(createGetCommand(stateKey), caller, context, (result) => {
      if (result.type === 'notApplied') return done(result);
      if (result.type !== 'found') return done({ type: 'missing' });
      // The value is copied, because it is valid only during this call.
      runZlib(gunzip, Buffer.from(result.row.value), done, (state) =>
        done(state === null || state.length === 0 ? { type: 'invalid' } : { type: 'found', state }),
      );
    });
  },
};

export const updateStateOperation: Operation<UpdateStateCommand, UpdateStateResult> = {
  access: 'write',
  dataFormat: transactionDataFormat,

  permissions(command): RequiredPermission[] {
    return [...permissionsOfWrite(toWrite(command, command.body)), { verb: 'read', keys: command.lockKey }];
  },

  run(command, caller, context, done) {
    const store = (value: Uint8Array | null) => {
      const limit = context.limits.maxValueBytes;
      if (value !== null && value.length <= limit) writeUnderLock(command, value, caller, context, done);
      else done({ type: 'tooLarge', bytes: (value ?? command.body).length, limit });
    };
    if (command.action === 'put') runZlib(gzip, command.body, done, store);
    else store(command.body);
  },
};

/** Compresses or decompresses off the event loop. The output is null if the input is invalid or too large. */
function runZlib(
  convert: typeof gzip,
  input: Uint8Array,
  rejected: (outcome: NotAppliedOutcome) => void,
  done: (output: Uint8Array | null) => void,
): void {
  if (zlibCalls >= maxZlibCalls)
    return rejected(notAppliedOutcome('overloaded', 'too many Terraform states are being processed'));
  zlibCalls += 1;
  convert(input, { maxOutputLength: maxStateBytes }, (error, output) => {
    zlibCalls -= 1;
    done(error === null ? output : null);
  });
}

function toWrite({ action, stateKey, lockKey }: UpdateStateCommand, value: Uint8Array): Write {
  const key = action === 'lock' || action === 'unlock' ? lockKey : stateKey;
  if (action === 'unlock' || action === 'delete') return { type: 'delete', key, condition: noWriteCondition };
  const contentType = action === 'lock' ? 'application/json' : 'application/gzip';
  return { type: 'put', key, value, contentType, condition: noWriteCondition, expiry: null };
}

/** Returns the result that the current lock dictates, or null if the command may write. */
function checkLock(
  { action, lockId }: UpdateStateCommand,
  holder: Uint8Array | null,
): UpdateStateResult | null {
  if (holder === null) {
    if (action === 'unlock') return { type: 'alreadyDone' };
    return action === 'lock' || lockId === null ? null : { type: 'lockLost' };
  }
  const isAllowed = lockId === null ? action === 'unlock' : lockId === parseLockId(holder);
  if (!isAllowed) return { type: 'locked', holder };
  return action === 'lock' ? { type: 'alreadyDone' } : null;
}

/** Reads and checks the lock, and then writes on the condition that the lock has not changed. */
function writeUnderLock(
  command: UpdateStateCommand,
  value: Uint8Array,
  caller: Caller,
  context: OperationContext,
  done: (result: UpdateStateResult) => void,
): void {
  const key = command.lockKey;
  const write = (version: Version | null) => {
    const conditions = [{ key, version, exists: version !== null }];
    const transaction = { conditions, writes: [toWrite(command, value)], reads: [], idempotencyKey: '' };
    runTransactionOperation.run({ type: 'transaction', ...transaction }, caller, context, (result) => {
      const lock = result.type === 'rejected' && result.cause === 'condition' ? result.rows?.[0] : undefined;
      if (lock === undefined) return done(result);
      const verdict = checkLock(command, lock.version === null ? null : lock.value);
      done(verdict ?? notAppliedOutcome('unavailable', 'the lock changed during the request'));
    });
  };
  getKeyOperation.run(createGetCommand(key), caller, context, (result) => {
    if (result.type === 'notApplied') return done(result);
    const lock = result.type === 'found' ? result.row : null;
    const verdict = checkLock(command, lock?.value ?? null);
    if (verdict === null) write(lock?.version ?? null);
    else done(verdict);
  });
}

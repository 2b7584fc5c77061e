/**
 * Terraform states and their locks. A state is a gzip-compressed value. Its lock is a key without a TTL that has
 * the same hash tag, so that a transaction can make a write of the state conditional on the lock.
 */
import { Buffer } from 'node:buffer';
import { gunzip, gzip } from 'node:zlib';
import { isJsonObject, tryParseJson } from '../../../core/json.js';
import type { RequiredPermission } from '../../../core/access/permissions.js';
import {
  notAppliedOutcome,
  type NotAppliedOutcome,
  type Row,
} from '../../../core/protocol/model/operation.js';
import type { Caller, Operation, OperationContext } from '../operation.js';
import { noWriteCondition, permissionsOfWrite, type Write } from '../write.js';
import { createGetCommand, getKeyOperation } from './get.js';
import { runTransactionOperation, type TransactionResult } from './transaction.js';
import { outOfMemory } from '../request-memory.js';

/** Maximum size of a state before compression, in bytes. */
export const maxStateBytes = 32 * 2 ** 20;
/** Maximum size of lock information. A transaction must fit it and a state of the maximum size. */
export const maxLockBytes = 4 * 1024;
const zlibContextBytes = 256 * 1024;
const maxWriteAttempts = 8;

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
  /** The caller has already written a state with a higher serial number under this lock. */
  | { type: 'superseded' }
  | { type: 'tooLarge'; bytes: number; limit: number };

/** Returns the `ID` field of Terraform's lock information, or null if `info` is not valid as such. */
export function parseLockId(info: Uint8Array): string | null {
  if (info.length > maxLockBytes) return null;
  const lock = tryParseJson(Buffer.from(info).toString());
  return isJsonObject(lock) && typeof lock.ID === 'string' && lock.ID !== '' ? lock.ID : null;
}

export const getStateOperation: Operation<GetStateCommand, GetStateResult | NotAppliedOutcome> = {
  access: 'read',

  permissions: ({ stateKey }) => [{ verb: 'read', keys: stateKey }],

  run({ stateKey }, caller, context, done) {
    getKeyOperation.run(createGetCommand(stateKey), caller, context, (result) => {
      if (result.type === 'notApplied') return done(result);
      if (result.type !== 'found') return done({ type: 'missing' });
      // The value is copied, because it is valid only during this call.
      const value = Buffer.from(result.row.value);
      // gzip data ends with its uncompressed size.
      const stateBytes = value.length < 4 ? 0 : value.readUInt32LE(value.length - 4);
      const outputBytes = stateBytes > maxStateBytes ? 0 : stateBytes;
      if (!caller.memory.grow(value.length + outputBytes + zlibContextBytes)) return done(outOfMemory);
      runZlib(gunzip, value, stateBytes, (state) =>
        done(state === null || state.length === 0 ? { type: 'invalid' } : { type: 'found', state }),
      );
    });
  },
};

export const updateStateOperation: Operation<UpdateStateCommand, UpdateStateResult> = {
  access: 'write',

  permissions(command): RequiredPermission[] {
    const { action, lockId, lockKey: keys, body } = command;
    const rewrite = action === 'put' && lockId !== null ? [{ verb: 'write', keys } as const] : [];
    return [...permissionsOfWrite(toWrite(command, body)), { verb: 'read', keys }, ...rewrite];
  },

  run(command, caller, context, done) {
    const store = (value: Uint8Array | null) => {
      const limit = context.limits.maxValueBytes;
      if (value !== null && value.length <= limit) writeUnderLock(command, value, caller, context, done);
      else done({ type: 'tooLarge', bytes: (value ?? command.body).length, limit });
    };
    const { action, body } = command;
    if (action !== 'put') store(body);
    else if (caller.memory.grow(body.length + zlibContextBytes)) runZlib(gzip, body, body.length, store);
    else done(outOfMemory);
  },
};

/**
 * Compresses or decompresses off the event loop. The output is null if the input is invalid or too large.
 *
 * @param stateBytes - The uncompressed size. Decompression fails if the output exceeds it.
 */
function runZlib(
  convert: typeof gzip,
  input: Uint8Array,
  stateBytes: number,
  done: (output: Uint8Array | null) => void,
): void {
  if (stateBytes === 0 || stateBytes > maxStateBytes) return done(null);
  // With a single chunk, zlib does not copy the output.
  const options = convert === gunzip ? { maxOutputLength: stateBytes, chunkSize: stateBytes + 64 } : {};
  convert(input, options, (error, output) => done(error === null ? output : null));
}

function toPut(key: Uint8Array, value: Uint8Array, contentType: string): Write {
  return { type: 'put', key, value, contentType, condition: noWriteCondition, expiry: null };
}

function toWrite({ action, stateKey, lockKey }: UpdateStateCommand, value: Uint8Array): Write {
  if (action === 'lock') return toPut(lockKey, value, 'application/json');
  if (action === 'put') return toPut(stateKey, value, 'application/gzip');
  return { type: 'delete', key: action === 'unlock' ? lockKey : stateKey, condition: noWriteCondition };
}

/** Returns the result that the current lock dictates, or null if the command may write. */
function checkLock(
  action: UpdateStateCommand['action'],
  lockId: string | null,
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

/** Returns the serial number of a state, or 0 if it has none. It precedes all nested fields, even if encrypted. */
function parseSerial(state: Uint8Array): number {
  const start = Buffer.from(state.subarray(0, 1_024)).toString();
  return Number(/^\s*\{[^{[]*"serial"\s*:\s*(\d{1,15})\b/.exec(start)?.[1] ?? 0);
}

/**
 * Reads and checks the lock, and then writes on the condition that the lock has not changed.
 *
 * The holder's `put` also rewrites the lock, with the serial number of the state in its content type. An earlier
 * `put` that was delayed then fails the condition, or the comparison of the serial numbers. They are not compared
 * across locks, because `state push -force` may lower them.
 */
function writeUnderLock(
  command: UpdateStateCommand,
  value: Uint8Array,
  caller: Caller,
  context: OperationContext,
  done: (result: UpdateStateResult) => void,
): void {
  const { action, lockKey: key } = command;
  const attempt = (lockId: string | null, lock: Row | null, attemptsLeft: number): void => {
    const verdict = checkLock(action, lockId, lock?.value ?? null);
    if (verdict !== null) return done(verdict);
    if (attemptsLeft === 0) return done(notAppliedOutcome('unavailable', 'the lock keeps changing'));
    const writes = [toWrite(command, value)];
    if (action === 'put' && lock !== null) {
      const serial = parseSerial(command.body);
      if (serial < Number(/serial=(\d+)/.exec(lock.contentType)?.[1] ?? 0))
        return done({ type: 'superseded' });
      writes.push(toPut(key, lock.value, `application/json; serial=${serial}`));
    }
    const conditions = [{ key, version: lock?.version ?? null, exists: lock !== null }];
    // A forced unlock releases only the lock that it found first.
    const holderId = lock === null ? lockId : parseLockId(lock.value);
    const transaction = { type: 'transaction' as const, conditions, writes, reads: [], idempotencyKey: '' };
    runTransactionOperation.run(transaction, caller, context, (result) => {
      const row = result.type === 'rejected' && result.cause === 'condition' ? result.rows?.[0] : undefined;
      if (row === undefined) return done(result);
      attempt(holderId, row.version === null ? null : { ...row, version: row.version }, attemptsLeft - 1);
    });
  };
  getKeyOperation.run(createGetCommand(key), caller, context, (result) => {
    if (result.type === 'notApplied') done(result);
    else attempt(command.lockId, result.type === 'found' ? result.row : null, maxWriteAttempts);
  });
}

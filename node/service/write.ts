/**
 * The write model shared by single-key requests, batches, transactions, imports and key restores: its types,
 * its validation and the permissions that it requires. `store-operations.ts` translates it for the store.
 */
import type { RequiredPermission } from '../../core/access/permissions.js';
import type { KvorumError, ErrorCode } from '../../core/errors.js';
import type { Precondition } from '../../core/protocol/model/operation.js';
import { hasHashTag } from '../../core/ring/hash.js';
import { malformedBodyError, notAppliedError } from './json-fields.js';
import { maxQueueNameBytes } from '../../core/protocol/model/queue.js';

/** The state that a key must be in for a write to be applied. */
export type Condition = Precondition;

export const noWriteCondition: Condition = { type: 'none', versions: null };
export const keyAbsentCondition: Condition = { type: 'ifNoneMatch', versions: null };

/** Specifies when a written key expires. */
export type Expiry =
  /** The key expires after `ttlMs` milliseconds. */
  | { type: 'ttl'; ttlMs: number }
  /** The key expires at a wall-clock time, in Unix milliseconds. Used by imports and restores. */
  | { type: 'at'; wallMs: number }
  /** Preserves the key's current expiry. The write fails if the key does not exist. */
  | { type: 'keep' };

export interface Put {
  type: 'put';
  key: Uint8Array;
  value: Uint8Array;
  /** The media type of the value; an empty string if it has none. */
  contentType: string;
  condition: Condition;
  /** When the key expires; null if it never does. */
  expiry: Expiry | null;
  /**
   * For a key that is a delayed queue job, the earliest time at which it can be claimed, in Unix
   * milliseconds. Used by imports and restores.
   */
  notBeforeMs?: number;
}

export interface Delete {
  type: 'delete';
  key: Uint8Array;
  condition: Condition;
}

export type Write = Put | Delete;

/** Maximum TTL in seconds: ten years. */
export const ttlSecondsMax = 315_360_000;

/**
 * Creates the error for an invalid write.
 * @param code - The error code to use if `where` is null. Otherwise the code is `malformed-body`.
 * @param where - The position of the write in a request that contains several, such as `operation 3`. Null if
 *   the write is the whole request.
 */
function validationError(code: ErrorCode, where: string | null, problem: string): KvorumError {
  return where === null ? notAppliedError(code, problem) : malformedBodyError(where, problem);
}

/** Returns a {@link validationError} for an invalid parameter or combination of parameters. */
export function malformedQueryError(problem: string, where: string | null = null): KvorumError {
  return validationError('malformed-query', where, problem);
}

/** Converts a TTL or a delay to milliseconds. Fractions are rounded up, so that nothing expires early. */
export function secondsToMs(seconds: number): number {
  // `toFixed` removes floating-point noise: 1.1 * 1000 is slightly above 1100.
  return seconds === 0 ? 0 : Math.max(1, Math.ceil(Number((seconds * 1_000).toFixed(4))));
}

/**
 * Converts the TTL in a query parameter to milliseconds.
 *
 * @param parameter - The name of the parameter, for the error message.
 * @throws {@link KvorumError} unless `seconds` is above 0 and at most {@link ttlSecondsMax}.
 */
export function toTtlMs(seconds: number, parameter: string): number {
  if (seconds > 0 && seconds <= ttlSecondsMax) return secondsToMs(seconds);
  throw malformedQueryError(`${parameter} must be a number of seconds above 0, up to ${ttlSecondsMax}`);
}

/** Throws {@link KvorumError} if a condition cannot be evaluated as part of a transaction. */
export function checkTransactionalCondition({ type, versions }: Condition, where: string | null): void {
  if (type === 'ifMatch' && versions !== null && versions.length !== 1)
    throw validationError('malformed-header', where, 'If-Match must be one version or * for this request');
}

/**
 * Validates the combination of a put's condition and expiry.
 *
 * @param where - See {@link validationError}.
 * @throws {@link KvorumError} if the combination is invalid.
 */
export function checkPut({ condition, expiry }: Put, where: string | null): void {
  if (expiry === null) return;
  checkTransactionalCondition(condition, where);
  if (expiry.type === 'keep' && requiresAbsentKey(condition))
    throw malformedQueryError('ttl=keep cannot be used in a write that requires the key to be absent', where);
}

/** Returns whether a condition requires the key to be absent. */
export function requiresAbsentKey({ type, versions }: Condition): boolean {
  return type === 'ifNoneMatch' && versions === null;
}

/** Returns the permissions that a write requires. A condition reveals the key's version, so it needs `read`. */
export function permissionsOfWrite(write: Write): RequiredPermission[] {
  const { type, key, condition } = write;
  const permissions: RequiredPermission[] = [{ verb: type === 'put' ? 'write' : 'delete', keys: key }];
  if (condition.type !== 'none') permissions.push({ verb: 'read', keys: key });
  return permissions;
}

/** Returns the permissions for an operation that modifies a key and also reveals its value or version. */
export function readWritePermissionsOf({ key }: { key: Uint8Array }): RequiredPermission[] {
  return [
    { verb: 'write', keys: key },
    { verb: 'read', keys: key },
  ];
}

/**
 * Throws `KvorumError` unless `queue` is a valid queue name. The name must contain a hash tag (`{tag}`),
 * which keeps all of the queue's jobs in one partition.
 *
 * @param field - The parameter or field that contains the name.
 */
export function checkQueueName(queue: Uint8Array, field: 'key' | 'prefix', where: string | null): void {
  const code = field === 'key' ? 'malformed-key' : 'malformed-query';
  const invalid = (problem: string) => validationError(code, where, problem);
  if (queue.includes(0)) throw invalid(`${field} contains a zero byte`);
  if (!hasHashTag(queue))
    throw invalid(
      `${field} must be a queue with a {tag}, such as {jobs}/ (curl needs -g to keep the braces)`,
    );
  if (queue.length > maxQueueNameBytes)
    throw invalid(`${field}: the name of a queue is at most ${maxQueueNameBytes} bytes long`);
}

/**
 * Converts a delay of 0 to `maxSeconds` to milliseconds, rounding up. Throws `KvorumError` for other values.
 */
export function toDelayMs(seconds: number, maxSeconds: number, parameter: string): number {
  if (seconds >= 0 && seconds <= maxSeconds) return secondsToMs(seconds);
  throw malformedQueryError(`${parameter} must be a number of seconds from 0 to ${maxSeconds}`);
}

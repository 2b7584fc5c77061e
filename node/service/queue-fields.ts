/** Validates the fields that queue commands have in common. */
import { maxQueueNameBytes } from '../../core/protocol/model/queue.js';
import { hasHashTag } from '../../core/ring/hash.js';
import { validationError, secondsToMs } from './write.js';

/**
 * Throws `KvorumError` unless a name is valid for a queue. It needs a tag, which keeps all jobs in one partition.
 *
 * @param field - The parameter or field that contains the name.
 */
export function checkQueue(queue: Uint8Array, field: 'key' | 'prefix', where: string | null): void {
  const code = field === 'key' ? 'malformed-key' : 'malformed-query';
  if (queue.includes(0)) throw validationError(code, where, `${field} contains a zero byte`);
  if (!hasHashTag(queue))
    throw validationError(
      code,
      where,
      `${field} must be a queue with a {tag}, such as {jobs}/ (curl needs -g to keep the braces)`,
    );
  if (queue.length > maxQueueNameBytes)
    throw validationError(
      code,
      where,
      `${field}: the name of a queue is at most ${maxQueueNameBytes} bytes long`,
    );
}

/** Converts a delay of 0 to `maxSeconds` to milliseconds, rounding up. Throws `KvorumError` for other values. */
export function toDelayMs(seconds: number, maxSeconds: number, parameter: string): number {
  if (seconds >= 0 && seconds <= maxSeconds) return secondsToMs(seconds);
  throw validationError(
    'malformed-query',
    null,
    `${parameter} must be a number of seconds from 0 to ${maxSeconds}`,
  );
}

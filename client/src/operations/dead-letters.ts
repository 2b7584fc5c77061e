/** Inspects and redrives the dead-letter queue, which holds the jobs that have used up their attempts. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection, WriteResult } from '../collection.js';
import { ConflictError, invalidRequestError, KvorumError, partialOutcomeError } from '../errors.js';
import { asHttpCollection, buildRequestTarget } from '../transport/json-request.js';
import { listKeys } from './list.js';
import { deadLetterSegment, originalJobKey } from './queue-keys.js';
import type { CallOptions } from '../transport/transport.js';

/** A dead-lettered job. `key` is an ordinary key: read it with `get`, and discard the job with `delete`. */
export interface DeadLetter extends WriteResult {
  /**
   * The key that the job had before it was moved to the dead-letter queue. {@link redrive} moves the job back
   * to this key.
   */
  readonly originalKey: string;
}

/** Options for {@link redrive}. */
export interface RedriveOptions extends CallOptions {
  /**
   * The key of a single dead-lettered job to move back to its queue, as given by {@link DeadLetter.key}. By
   * default all dead-lettered jobs are moved.
   */
  key?: string | undefined;
}

/** The result of {@link redrive}. */
export interface Redriven {
  /** Number of jobs that were moved back to the queue. */
  readonly redriven: number;
  /**
   * Keys of the jobs that remain in the dead-letter queue. A job is usually skipped because the key that it
   * would be moved back to already exists.
   */
  readonly skipped: readonly string[];
}

/** Number of jobs that are moved concurrently. */
const redriveConcurrency = 8;

/**
 * Lists the dead-lettered jobs of a queue, ordered by original key. Values are not decoded, because a job may
 * have failed for that reason.
 *
 * @param collection - The collection that contains the queue.
 * @param queue - The queue's prefix, such as `{mails}/`.
 * @param options - Abort signal and timeout. `timeoutMs` applies to each page.
 * @returns An async iterator over the dead-lettered jobs.
 * @throws {@link KvorumError} during iteration if a page cannot be read.
 * @example
 * for await (const { key } of deadLetters(kv, '{mails}/')) console.log(await kv.get(key));
 */
export async function* deadLetters(
  collection: Collection<unknown>,
  queue: string,
  options: CallOptions = {},
): AsyncGenerator<DeadLetter, void, undefined> {
  checkArguments(arguments, { collection: 'Collection', queue: 'string', options: callOptionTypes });
  const { signal, timeoutMs } = options;
  const prefix = queue + deadLetterSegment;
  for await (const { key, version = '' } of listKeys(collection, { prefix, signal, timeoutMs })) {
    // Dead letters of the dead-letter queue itself belong to that queue.
    const originalKey = key.includes(deadLetterSegment, prefix.length) ? undefined : originalJobKey(key);
    if (originalKey !== undefined) yield { key, originalKey, version };
  }
}

/**
 * Moves dead-lettered jobs back to their queue, with their original keys and an attempt count of 0. Each job
 * is moved atomically.
 *
 * @param collection - The collection that contains the queue.
 * @param queue - The queue's prefix, such as `{mails}/`.
 * @param options - Set `key` to move one job instead of all. `timeoutMs` applies to each request.
 * @returns The number of jobs moved, and the keys that were skipped.
 * @throws {@link InvalidRequestError} if `key` is not in the dead-letter queue of `queue`.
 * @throws {@link KvorumError} if a request fails. If `applied` is `unknown`, some jobs may have been moved.
 *   The call can be repeated.
 * @example
 * const { redriven } = await redrive(kv, '{mails}/');
 */
export async function redrive(
  collection: Collection<unknown>,
  queue: string,
  options: RedriveOptions = {},
): Promise<Redriven> {
  checkArguments(arguments, {
    collection: 'Collection',
    queue: 'string',
    options: { ...callOptionTypes, key: 'string' },
  });
  const { key: onlyKey, ...callOptions } = options;
  const store = asHttpCollection(collection);
  if (onlyKey?.startsWith(queue + deadLetterSegment) === false) {
    const message = `${JSON.stringify(onlyKey)} is not in the dead-letter queue ${queue}${deadLetterSegment}`;
    throw invalidRequestError(message, 'malformed-key');
  }
  let redriven = 0;
  const skipped: string[] = [];
  const move = async (key: string) => {
    try {
      const target = buildRequestTarget('/v1/redrive', { key: store.prefix + key });
      const { status } = await store.send({ ...callOptions, method: 'POST', target });
      if (status !== 404) redriven += 1;
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error;
      skipped.push(key);
    }
  };
  if (onlyKey !== undefined) {
    await move(onlyKey);
    return { redriven, skipped };
  }
  const jobs = deadLetters(collection, queue, callOptions);
  const moveAll = async () => {
    for await (const { key } of jobs) await move(key);
  };
  // The first failure closes the shared iterator, which stops the other loops.
  const results = await Promise.allSettled(Array.from({ length: redriveConcurrency }, moveAll));
  const errors = results.flatMap((result): unknown[] =>
    result.status === 'rejected' ? [result.reason] : [],
  );
  if (errors.length === 0) return { redriven, skipped };
  const error = errors.find((one) => !(one instanceof KvorumError) || one.applied === 'unknown') ?? errors[0];
  throw redriven === 0 ? error : partialOutcomeError(`moving ${redriven} job(s)`, error);
}

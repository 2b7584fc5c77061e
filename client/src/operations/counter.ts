/** `increment`: atomic counters. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection } from '../collection.js';
import { asHttpCollection } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';
import { lenientDecoder } from '../utf8.js';

/** Options for {@link increment}. */
export interface IncrementOptions extends CallOptions {
  /** Inclusive lower bound for the result. By default there is none. */
  min?: number | undefined;
  /** Inclusive upper bound for the result. By default there is none. */
  max?: number | undefined;
  /**
   * TTL in seconds, applied only if this call creates the counter. After it expires, counting restarts at 0.
   */
  ttl?: number | undefined;
}

/**
 * Atomically adds to an integer counter, which is stored as decimal text. A missing key counts as 0.
 * Automatic retries never apply an increment twice.
 *
 * @param collection - The collection that contains the key.
 * @param key - The counter's key.
 * @param by - The integer to add, which may be negative. Defaults to 1.
 * @param options - Bounds, `ttl` in seconds, abort signal and timeout.
 * @returns The new value.
 * @throws {@link OutOfBoundsError} if the result would be below `min` or above `max`. The counter is
 *   unchanged.
 * @throws {@link InvalidRequestError} with the code `not-an-integer` if the stored value is not an integer.
 * @throws {@link UnknownOutcomeError} if the increment may or may not have been applied.
 * @example
 * const hits = await increment(kv, 'hits');
 * await increment(kv, 'stock', -1, { min: 0 });
 * await increment(kv, 'requests/ada', 1, { max: 100, ttl: 60 });
 */
export async function increment(
  collection: Collection<unknown>,
  key: string,
  by = 1,
  options: IncrementOptions = {},
): Promise<number> {
  checkArguments(arguments, {
    collection: 'Collection',
    key: 'string',
    by: ['number', 'undefined'],
    options: { ...callOptionTypes, min: 'number', max: 'number', ttl: 'number' },
  });
  const { min, max, ttl, ...callOptions } = options;
  const store = asHttpCollection(collection);
  const parameters = Object.entries({ increment: by, min, max, ttl })
    .filter(([, number]) => number !== undefined)
    .map((pair) => `&${pair.join('=')}`);
  const target = store.keyTarget(key) + parameters.join('');
  const { body } = await store.sendForKey({ ...callOptions, method: 'POST', target });
  return (JSON.parse(lenientDecoder.decode(body)) as { value: number }).value;
}

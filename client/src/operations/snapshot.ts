/** `snapshot`: reads several keys at one point in time. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection, Entry } from '../collection.js';
import { asHttpCollection, decodeRowValue } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';
import { sendTransaction } from './transaction-request.js';

/**
 * Reads several keys as one consistent snapshot, in one request. The snapshot contains every write that was
 * acknowledged before the call, and never part of a transaction. It writes nothing and never conflicts.
 *
 * @param collection - The collection that contains the keys.
 * @param keys - Up to 1,000 keys. Their values must not exceed 8 MiB in total.
 * @param callOptions - Abort signal and timeout.
 * @returns One entry per key, in order, or undefined for a key that does not exist.
 * @throws {@link InvalidRequestError} if a limit is exceeded.
 * @throws {@link InvalidValueError} if the codec cannot decode a value.
 * @example
 * const [ada, bob] = await snapshot(kv, ['accounts/ada', 'accounts/bob']);
 */
export async function snapshot<Value>(
  collection: Collection<Value>,
  keys: readonly string[],
  callOptions: CallOptions = {},
): Promise<(Entry<Value> | undefined)[]> {
  checkArguments(arguments, { collection: 'Collection', keys: 'array', options: callOptionTypes });
  const store = asHttpCollection(collection);
  // Throws if a key is invalid.
  for (const key of keys) store.keyTarget(key);
  if (keys.length === 0) return [];
  const content = { read: keys.map((key) => store.prefix + key) };
  const { rows } = await sendTransaction(store, { ...callOptions, content });
  return Promise.all(
    keys.map(async (key, at) => {
      const row = rows[at];
      if (row?.version === undefined) return undefined;
      return { key, value: await decodeRowValue(store, row), version: row.version };
    }),
  );
}

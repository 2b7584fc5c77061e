/** `list`, `listKeys` and `count`: paginated listing and counting of a collection's keys. */
import { checkArguments, rejectArgument } from '../arguments.js';
import type { Collection, Entry } from '../collection.js';
import { InvalidValueError } from '../errors.js';
import {
  asHttpCollection,
  decodeRowValue,
  getJson,
  fetchPaginatedRows,
  type JsonRow,
} from '../transport/json-request.js';
import type { TransportCall } from '../transport/transport.js';
import { rangeOptionTypes, rangeQuery, type RangeOptions } from './key-range.js';
import type { HttpCollection } from '../http-collection.js';

/** Options shared by the listing functions. `timeoutMs` applies to each page. */
export interface PageOptions extends RangeOptions {
  /** Maximum number of keys to list, a positive integer. By default there is no limit. */
  limit?: number | undefined;
  /** Lists in descending order. @defaultValue false */
  reverse?: boolean | undefined;
  /** Starts after this key, to resume an earlier listing. */
  after?: string | undefined;
  /**
   * Maximum number of keys per request, from 1 to 1000. All pages are fetched as the iteration proceeds.
   *
   * @defaultValue 1000
   */
  pageSize?: number | undefined;
}

const pageOptionTypes = {
  ...rangeOptionTypes,
  limit: 'number',
  reverse: 'boolean',
  after: 'string',
  pageSize: 'number',
} as const;
const maxPageSize = 1_000;

/** Options for {@link list}. */
export interface ListOptions extends PageOptions {
  /**
   * Called with the error for each value that cannot be decoded. The listing then skips that key and
   * continues; the key counts toward `limit`. Without this callback, the listing throws the error.
   */
  onInvalid?: ((error: InvalidValueError) => void) | undefined;
}

/** Options for {@link listKeys}. */
export interface ListKeysOptions extends PageOptions {
  /**
   * Separator for listing keys like a directory, usually `/`. Keys that contain the separator after `prefix`
   * are grouped into one result. For example, `a/1` and `a/2` are listed once, as `a/`.
   * In a collection with a prefix, it cannot be combined with `start` or `end`.
   */
  delimiter?: string | undefined;
}

/** A key or common prefix, as listed by {@link listKeys}. */
export interface ListedKey {
  key: string;
  /** The key's version, or undefined if `key` is a common prefix produced by `delimiter`. */
  version: string | undefined;
}

/** A row of a listing response. For a common prefix, `prefix` is set instead of `key`. */
export type ListedRow = JsonRow & { prefix?: string };

/**
 * Lists entries in byte order of their keys, fetching pages on demand. The listing is not a snapshot: each
 * entry reflects some moment during the listing, and a key that exists throughout appears exactly once.
 *
 * @param collection - The collection to list.
 * @param options - Range, limit, order, page size (default 1,000), abort signal and timeout per page.
 * @returns An async iterator over the entries.
 * @throws {@link InvalidValueError} during iteration if a value cannot be decoded and `onInvalid` is not set.
 * @throws {@link KvorumError} during iteration if a page cannot be read.
 * @example
 * for await (const { key, value } of list(kv, { prefix: 'users/' })) console.log(key, value);
 */
export async function* list<Value>(
  collection: Collection<Value>,
  options: ListOptions = {},
): AsyncGenerator<Entry<Value>, void, undefined> {
  checkArguments(arguments, {
    collection: 'Collection',
    options: { ...pageOptionTypes, onInvalid: 'function' },
  });
  const { onInvalid } = options;
  const store = asHttpCollection(collection);
  for await (const row of listRows(store, { ...options, values: 'true' })) {
    const { version = '' } = row;
    let value: Value;
    try {
      value = await decodeRowValue(store, row);
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof InvalidValueError)) throw error;
      onInvalid(error);
      continue;
    }
    yield { key: row.key.slice(store.prefix.length), value, version };
  }
}

/**
 * Lists keys in byte order without fetching their values. Consistency is the same as for {@link list}.
 *
 * @param collection - The collection to list.
 * @param options - Range, limit, delimiter, order, page size (default 1,000), abort signal and timeout per page.
 * @returns An async iterator over the keys and, with `delimiter`, the common prefixes.
 * @throws {@link KvorumError} during iteration if a page cannot be read.
 * @example
 * for await (const { key } of listKeys(kv, { prefix: 'users/', delimiter: '/' })) console.log(key);
 */
export async function* listKeys(
  collection: Collection<unknown>,
  options: ListKeysOptions = {},
): AsyncGenerator<ListedKey, void, undefined> {
  checkArguments(arguments, {
    collection: 'Collection',
    options: { ...pageOptionTypes, delimiter: 'string' },
  });
  const store = asHttpCollection(collection);
  for await (const row of listRows(store, options)) {
    yield { key: (row.prefix ?? row.key).slice(store.prefix.length), version: row.version };
  }
}

/**
 * Counts keys on the server, without transferring them.
 *
 * @param collection - The collection that contains the keys.
 * @param options - Range, abort signal and timeout. By default the entire collection is counted.
 * @returns The number of keys.
 * @throws {@link KvorumError} if the request fails.
 * @example
 * const users = await count(kv, { prefix: 'users/' });
 */
export async function count(collection: Collection<unknown>, options: RangeOptions = {}): Promise<number> {
  checkArguments(arguments, { collection: 'Collection', options: rangeOptionTypes });
  const { signal, timeoutMs } = options;
  const store = asHttpCollection(collection);
  const query = { ...rangeQuery(store.prefix, options), count: 'true' };
  return (await getJson<{ count: number }>(store, '/v1/keys', query, 'count', { signal, timeoutMs })).count;
}

/** Yields the raw rows of a listing, whose keys include the collection's prefix. */
export async function* listRows(
  store: HttpCollection<unknown>,
  options: ListKeysOptions & Pick<TransportCall, 'onOutage'> & { values?: string },
): AsyncGenerator<ListedRow, void, undefined> {
  const { reverse = false, limit = Infinity, pageSize = maxPageSize, delimiter, values } = options;
  if (limit < 1 || Math.floor(limit) !== limit) rejectArgument('limit must be a positive integer');
  const range = rangeQuery(store.prefix, options);
  // The server would also search for the delimiter in the collection's prefix.
  if (delimiter !== undefined && range.prefix === undefined && store.prefix !== '')
    rejectArgument('in a collection with a prefix, delimiter cannot be combined with start or end');
  const after = options.after === undefined ? undefined : store.prefix + options.after;
  const page = { after, reverse: String(reverse), limit: String(Math.min(limit, pageSize)) };
  const query = { ...range, ...page, delimiter, values };
  const callOptions = { signal: options.signal, timeoutMs: options.timeoutMs, onOutage: options.onOutage };
  let listed = 0;
  for await (const row of fetchPaginatedRows<ListedRow>(store, '/v1/keys', query, 'keys', callOptions)) {
    yield row;
    if ((listed += 1) === limit) return;
  }
}

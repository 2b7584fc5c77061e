/** `list`, `listKeys` and `count`: what a collection holds, a page after the other. */
import type { Collection, Entry } from './collection.js';
import { InvalidValueError } from './errors.js';
import { ask, storeOf, targetOf, valueIn } from './json-call.js';
import type { Row } from './json-call.js';
import type { CallOptions } from './transport.js';

/** The limits of time are those of each page. */
interface RangeOptions extends CallOptions {
  /** Only keys that begin so. They are told whole. */
  prefix?: string | undefined;
  /** From the last to the first. */
  reverse?: boolean | undefined;
  /** Starts after this key, to resume an earlier listing. */
  after?: string | undefined;
  /** Maximum number of keys per request, from 1 to 1000. All pages are fetched as the iteration proceeds. */
  pageSize?: number | undefined;
}

export interface ListOptions extends RangeOptions {
  /** Receives the error for each value that the codec rejects, and skips the key. By default it is thrown. */
  onInvalid?: ((error: InvalidValueError) => void) | undefined;
}

export interface ListKeysOptions extends RangeOptions {
  /** Keys that have this behind the prefix are told as one, as `/` makes folders. */
  delimiter?: string | undefined;
}

export interface ListedKey {
  key: string;
  /** Undefined if keys begin so, a level down. */
  version: string | undefined;
}

/** `prefix`: instead of the key, where keys begin so. */
export type ListedRow = Row & { prefix?: string };

interface Page {
  keys: ListedRow[];
  after?: string;
}

/**
 * All values, in the order of their keys' bytes. Each is told as it was at some moment of the listing: a key
 * that is there throughout is told exactly once.
 *
 *     for await (const { key, value } of list(users)) console.log(key, value.name);
 */
export async function* list<Value>(
  collection: Collection<Value>,
  { onInvalid, ...options }: ListOptions = {},
): AsyncGenerator<Entry<Value>, void, undefined> {
  const store = storeOf(collection);
  for await (const row of rowsOf(collection, { ...options, values: 'true' })) {
    const { version = '' } = row;
    let value: Value;
    try {
      value = await valueIn(store, row);
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof InvalidValueError)) throw error;
      onInvalid(error);
      continue;
    }
    yield { key: row.key.slice(store.prefix.length), value, version };
  }
}

/** The same without their values. */
export async function* listKeys(
  collection: Collection<unknown>,
  options: ListKeysOptions = {},
): AsyncGenerator<ListedKey, void, undefined> {
  const { prefix } = storeOf(collection);
  for await (const row of rowsOf(collection, options)) {
    yield { key: (row.prefix ?? row.key).slice(prefix.length), version: row.version };
  }
}

/** How many keys there are. */
export async function count(
  collection: Collection<unknown>,
  { prefix = '', signal, timeoutMs }: CallOptions & Pick<RangeOptions, 'prefix'> = {},
): Promise<number> {
  const store = storeOf(collection);
  const target = targetOf('/v1/keys', { prefix: store.prefix + prefix, count: 'true' });
  const call = { method: 'GET', target, field: 'count', signal, timeoutMs } as const;
  return (await ask<{ count: number }>(store, call)).count;
}

/** As the store tells them, with whole keys. */
export async function* rowsOf(
  collection: Collection<unknown>,
  {
    prefix = '',
    reverse = false,
    after: start,
    pageSize,
    delimiter,
    values,
    signal,
    timeoutMs,
  }: ListKeysOptions & { values?: string },
): AsyncGenerator<ListedRow, void, undefined> {
  const store = storeOf(collection);
  let after = start === undefined ? undefined : store.prefix + start;
  do {
    const range = { prefix: store.prefix + prefix, reverse: String(reverse) };
    const target = targetOf('/v1/keys', { ...range, delimiter, values, after, limit: pageSize?.toString() });
    const page = await ask<Page>(store, { method: 'GET', target, field: 'keys', signal, timeoutMs });
    yield* page.keys;
    ({ after } = page);
  } while (after !== undefined);
}

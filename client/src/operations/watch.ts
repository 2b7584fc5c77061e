/**
 * Watches: streams of committed changes, read by long polling. Each poll resumes from the cursor of the previous
 * one and goes through the client's transport, so a watch survives the loss of a worker like any other call.
 */
import type { Collection, Entry } from '../collection.js';
import { InvalidValueError, KvorumError } from '../errors.js';
import {
  requestJson,
  asHttpCollection,
  buildRequestTarget,
  decodeRowValue,
  type JsonRow,
  type Query,
} from '../transport/json-request.js';
import { listRows } from './list.js';
import { isNewerVersion } from '../transport/session-versions.js';
import type { HttpCollection } from '../http-collection.js';

/** A deletion. `expired` is true if the key's TTL ran out. */
interface Deletion {
  type: 'delete';
  key: string;
  version: string;
  expired: boolean;
}

/** An event of {@link watch}. */
export type Change<Value> =
  | ({ type: 'put' } & Entry<Value>)
  | Deletion
  /** The key was set to a value that the collection's codec rejects. The watch continues. */
  | { type: 'invalid'; key: string; version: string; error: InvalidValueError }
  /**
   * Signals that the watch has delivered all existing keys, and that later events are live changes. Emitted
   * only if the `initial` option is set.
   */
  | { type: 'synced' }
  /**
   * Signals that the watch has missed changes that the cluster no longer retains. The caller must discard its
   * copy of the keys, and the watch then delivers all existing keys again. Emitted only if the `initial`
   * option is set.
   */
  | { type: 'reset' };

/** An event of {@link watchKeys}. */
export type KeyChange = { type: 'put'; key: string; version: string } | Deletion;

/**
 * A watch on keys: an async iterator over change events that never ends normally. A watch that is created but
 * never iterated does not have to be closed.
 */
export interface Watch<Event> extends AsyncGenerator<Event, never, undefined> {
  /**
   * Resolves once the watch is established. From then on, the watch is guaranteed to report every new write,
   * by any client.
   *
   * Rejects if the watch cannot be started. Iterating the watch then throws the same error.
   */
  readonly ready: Promise<void>;
}

interface WatchLimits {
  /** Stops the watch, which then throws the signal's reason. */
  signal?: AbortSignal | undefined;
  /**
   * How long the cluster may be unreachable before the watch throws, in milliseconds.
   *
   * @defaultValue 60000
   */
  timeoutMs?: number | undefined;
}

/** Options for {@link watch}. */
export interface WatchOptions extends WatchLimits {
  /** Watches only keys with this prefix. Events include the prefix in their key. */
  prefix?: string | undefined;
  /** Delivers the existing keys as `put` events first, followed by `synced`. */
  initial?: boolean | undefined;
}

/** Options for {@link watchKeys}. */
export interface WatchKeysOptions extends WatchLimits {
  /** Watches the keys with this prefix. Without `prefix` and `key`, the whole collection is watched. */
  prefix?: string | undefined;
  /** Watches this single key. If `prefix` is also set, both are watched. */
  key?: string | undefined;
}

type ChangeRow = JsonRow & { version?: string; deleted?: true; expired?: true };

interface PollResult {
  changes: ChangeRow[];
  cursor: string;
}

/**
 * Maximum time that one long poll of a watch waits for changes, in seconds. It is kept short because some
 * proxies close idle connections.
 */
const waitSeconds = 20;
const defaultTimeoutMs = 60_000;

/**
 * Watches a collection. The changes of each key are delivered in order and exactly once.
 *
 * The watch starts when it is called, not at the first iteration, so it includes later writes by the same
 * client. Await {@link Watch.ready} before relying on it for writes by other clients.
 *
 * @param collection - The collection to watch.
 * @param options - Prefix, `initial` state, abort signal, and the tolerated outage in milliseconds (default
 *   60,000).
 * @returns An endless async iterator over the changes.
 * @throws {@link KvorumError} with the code `history-compacted` if changes were compacted before they were read.
 *   With `initial`, a `reset` event is delivered instead.
 * @throws {@link UnavailableError} if the cluster is unreachable for `timeoutMs`.
 * @example
 * for await (const change of watch(users, { initial: true })) {
 *   if (change.type === 'put') console.log(change.key, change.value);
 * }
 */
export function watch<Value>(
  collection: Collection<Value>,
  { prefix = '', initial = false, signal, timeoutMs = defaultTimeoutMs }: WatchOptions = {},
): Watch<Change<Value>> {
  const store = asHttpCollection(collection);
  const query = { prefix: store.prefix + prefix, values: 'true' };
  const callOptions = { signal, timeoutMs };
  const start = currentCursor(store, query, callOptions);
  // With `initial`, the listing includes the writes that precede the starting position.
  if (!initial) store.transport.delayWritesUntil(start);
  async function* events(): AsyncGenerator<Change<Value>, never, undefined> {
    for (let cursor = await start; ; cursor = await currentCursor(store, query, callOptions)) {
      // The listing is newer than the cursor, so the changes that it already shows are skipped.
      const listed = new Map<string, string>();
      if (initial) {
        for await (const row of listRows(store, { ...callOptions, prefix, values: 'true' })) {
          listed.set(row.key, row.version ?? '');
          yield await decodedChange(store, row);
        }
        yield { type: 'synced' };
      }
      try {
        for await (const row of changesSince(store, query, cursor, callOptions)) {
          const listedVersion = listed.get(row.key);
          if (listedVersion !== undefined && !isNewerVersion(row.version ?? '', listedVersion)) continue;
          listed.delete(row.key);
          yield await decodedChange(store, row);
        }
      } catch (error) {
        if (!initial || !(error instanceof KvorumError) || error.code !== 'history-compacted') throw error;
      }
      yield { type: 'reset' };
    }
  }
  return withReady(events(), start);
}

/**
 * Watches keys without transferring their values. The guarantees are those of {@link watch}.
 *
 * @param collection - The collection that contains the keys.
 * @param options - Key, prefix, abort signal, and the tolerated outage in milliseconds (default 60,000).
 * @returns An endless async iterator over the changes.
 * @throws {@link KvorumError} with the code `history-compacted` if changes were compacted before they were read.
 * @throws {@link UnavailableError} if the cluster is unreachable for `timeoutMs`.
 * @example
 * for await (const { key } of watchKeys(kv, { prefix: 'images/' })) cache.delete(key);
 */
export function watchKeys(collection: Collection<unknown>, options: WatchKeysOptions = {}): Watch<KeyChange> {
  const { key, prefix = key === undefined ? '' : undefined, signal, timeoutMs = defaultTimeoutMs } = options;
  const store = asHttpCollection(collection);
  const absolute = (name: string | undefined) => (name === undefined ? name : store.prefix + name);
  const query = { key: absolute(key), prefix: absolute(prefix) };
  const callOptions = { signal, timeoutMs };
  const start = currentCursor(store, query, callOptions);
  store.transport.delayWritesUntil(start);
  async function* events(): AsyncGenerator<KeyChange, never, undefined> {
    const rows = changesSince(store, query, await start, callOptions);
    for (;;) yield keyChange(store, (await rows.next()).value);
  }
  return withReady(events(), start);
}

function withReady<Event>(
  events: AsyncGenerator<Event, never, undefined>,
  start: Promise<string>,
): Watch<Event> {
  const ready = start.then(() => undefined);
  // Awaiting `ready` is optional, so its rejection must not count as unhandled.
  ready.catch(() => undefined);
  return Object.assign(events, { ready });
}

interface Limits {
  signal: AbortSignal | undefined;
  timeoutMs: number;
}

async function currentCursor(store: HttpCollection<unknown>, query: Query, limits: Limits): Promise<string> {
  return (await pollChanges(store, query, limits)).cursor;
}

async function* changesSince(
  store: HttpCollection<unknown>,
  query: Query,
  cursor: string,
  callOptions: Limits,
): AsyncGenerator<ChangeRow, never, undefined> {
  for (let since = cursor; ;) {
    const result = await pollChanges(store, { ...query, since }, callOptions, waitSeconds);
    since = result.cursor;
    yield* result.changes;
  }
}

function keyChange({ prefix }: HttpCollection<unknown>, row: ChangeRow): KeyChange {
  const { version = '', deleted = false, expired = false } = row;
  const key = row.key.slice(prefix.length);
  return deleted ? { type: 'delete', key, version, expired } : { type: 'put', key, version };
}

async function decodedChange<Value>(store: HttpCollection<Value>, row: ChangeRow): Promise<Change<Value>> {
  const change = keyChange(store, row);
  if (change.type === 'delete') return change;
  const { key, version } = change;
  try {
    return { type: 'put', key, value: await decodeRowValue(store, row), version };
  } catch (error) {
    if (!(error instanceof InvalidValueError)) throw error;
    return { type: 'invalid', key, version, error };
  }
}

/**
 * Sends one long poll for a watch, and waits up to `seconds` for changes. The result includes a cursor, which
 * the caller passes as `query.since` in the next poll. If `query.since` is not set, the cursor marks the
 * current position.
 */
export function pollChanges(
  store: HttpCollection<unknown>,
  query: Query,
  { timeoutMs, signal }: Limits,
  seconds = 0,
): Promise<PollResult> {
  const targetFor = (wait: number) => buildRequestTarget('/v1/watch', { ...query, wait: String(wait) });
  const waitMs = 1_000 * seconds;
  return requestJson<PollResult>(store, {
    ...{ method: 'GET', target: targetFor(seconds), field: 'cursor' },
    ...{ signal, waitMs, timeoutMs: waitMs + timeoutMs },
    // Retries do not wait, so that `timeoutMs` measures the outage alone.
    ...(seconds > 0 ? { retry: { target: targetFor(0), timeoutMs } } : {}),
  });
}

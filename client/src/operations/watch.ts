/**
 * Watches: streams of committed changes, read by long polling. Each poll resumes from the cursor of the previous
 * one and goes through the client's transport, so a watch survives the loss of a worker like any other call.
 */
import { callOptionTypes, checkArguments, rejectArgument } from '../arguments.js';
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
import type { TransportCall } from '../transport/transport.js';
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
  /**
   * The position of the watch. Save it after processing an event, and pass it as `since` to resume. A resumed watch
   * misses no later change, but can repeat earlier ones. It is undefined until the watch is established, and while
   * existing keys are being delivered.
   */
  readonly cursor: string | undefined;
}

/** Options shared by {@link watch} and {@link watchKeys}. */
export interface CommonWatchOptions {
  /** Stops the watch, which then throws the signal's reason. */
  signal?: AbortSignal | undefined;
  /** How long an outage may last before the watch throws, in milliseconds. By default there is no limit. */
  timeoutMs?: number | undefined;
  /** Called once per outage, while the watch keeps retrying. By default, the error is logged. */
  onError?: ((error: KvorumError) => void) | undefined;
  /** Resumes from the {@link Watch.cursor} of a watch of the same keys. By default, the watch starts now. */
  since?: string | undefined;
}

/** Options for {@link watch}. */
export interface WatchOptions extends CommonWatchOptions {
  /** Watches only keys with this prefix. Events include the prefix in their key. */
  prefix?: string | undefined;
  /**
   * Delivers the existing keys as `put` events first, followed by `synced`. With `since`, they are delivered only
   * after a `reset`.
   */
  initial?: boolean | undefined;
}

/** Options for {@link watchKeys}. */
export interface WatchKeysOptions extends CommonWatchOptions {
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
const commonOptionTypes = {
  ...callOptionTypes,
  onError: 'function',
  since: 'string',
  prefix: 'string',
} as const;

/**
 * Watches a collection. The changes of each key are delivered in order and exactly once.
 *
 * The watch starts when it is called, not at the first iteration, so it includes later writes by the same
 * client. Await {@link Watch.ready} before relying on it for writes by other clients.
 *
 * @param collection - The collection to watch.
 * @param options - Prefix, `initial` state, cursor, abort signal and outage handling.
 * @returns An endless async iterator over the changes.
 * @throws {@link KvorumError} with the code `history-compacted` if changes were compacted before they were read.
 *   With `initial`, a `reset` event is delivered instead.
 * @throws {@link KvorumError} if Kvorum rejects the watch, or an outage lasts for `timeoutMs`.
 * @example
 * for await (const change of watch(users, { initial: true })) {
 *   if (change.type === 'put') console.log(change.key, change.value);
 * }
 */
export function watch<Value>(
  collection: Collection<Value>,
  options: WatchOptions = {},
): Watch<Change<Value>> {
  checkArguments(arguments, {
    collection: 'Collection',
    options: { ...commonOptionTypes, initial: 'boolean' },
  });
  return startWatch(asHttpCollection(collection), options);
}

/** Implements {@link watch}, and also reports the errors and the end of each outage to `observe`. */
export function startWatch<Value>(
  store: HttpCollection<Value>,
  options: WatchOptions,
  observe?: Limits['onOutage'],
): Watch<Change<Value>> {
  const { prefix = '', initial = false, since } = options;
  const feed = new ChangeFeed(store, { prefix: store.prefix + prefix, values: 'true' }, options, observe);
  async function* events(): AsyncGenerator<Change<Value>, never, undefined> {
    let mustList = initial && since === undefined;
    for (let cursor = await feed.start; ; cursor = await feed.currentCursor()) {
      // The listing is newer than the cursor, so the changes that it already shows are skipped.
      const listed = new Map<string, string>();
      if (mustList) {
        for await (const row of listRows(store, { ...feed.limits, prefix, values: 'true' })) {
          options.signal?.throwIfAborted();
          listed.set(row.key, row.version ?? '');
          yield await decodedChange(store, row);
        }
      }
      feed.cursor = cursor;
      if (initial) yield { type: 'synced' };
      try {
        yield* feed.changes((row) => {
          const listedVersion = listed.get(row.key);
          if (listedVersion !== undefined && !isNewerVersion(row.version ?? '', listedVersion))
            return undefined;
          listed.delete(row.key);
          return decodedChange(store, row);
        });
      } catch (error) {
        if (!initial || !(error instanceof KvorumError) || error.code !== 'history-compacted') throw error;
      }
      [feed.cursor, mustList] = [undefined, true];
      yield { type: 'reset' };
    }
  }
  return feed.toWatch(events());
}

/**
 * Watches keys without transferring their values. The guarantees are those of {@link watch}.
 *
 * @param collection - The collection that contains the keys.
 * @param options - Key, prefix, cursor, abort signal and outage handling.
 * @returns An endless async iterator over the changes.
 * @throws {@link KvorumError} with the code `history-compacted` if changes were compacted before they were read.
 * @throws {@link KvorumError} if Kvorum rejects the watch, or an outage lasts for `timeoutMs`.
 * @example
 * for await (const { key } of watchKeys(kv, { prefix: 'images/' })) cache.delete(key);
 */
export function watchKeys(collection: Collection<unknown>, options: WatchKeysOptions = {}): Watch<KeyChange> {
  checkArguments(arguments, { collection: 'Collection', options: { ...commonOptionTypes, key: 'string' } });
  const { key, prefix = key === undefined ? '' : undefined } = options;
  const store = asHttpCollection(collection);
  const absolute = (name: string | undefined) => (name === undefined ? name : store.prefix + name);
  const feed = new ChangeFeed(store, { key: absolute(key), prefix: absolute(prefix) }, options);
  return feed.toWatch(feed.changes((row) => keyChange(store, row)));
}

interface Limits extends Pick<TransportCall, 'signal' | 'onOutage'> {
  timeoutMs: number;
}

/** The default `onError` of watches and mirrors. */
export function logWatchError(error: unknown): void {
  console.error('A Kvorum watch continues after an error:', error);
}

/** Polls the changes of one watch, and tracks its cursor. */
class ChangeFeed {
  cursor: string | undefined;
  readonly limits: Limits;
  /** Resolves to the cursor at which the watch starts. */
  readonly start: Promise<string>;

  constructor(
    private readonly store: HttpCollection<unknown>,
    private readonly query: Query,
    { since, initial = false, signal, timeoutMs = Infinity, onError = logWatchError }: WatchOptions,
    observe?: Limits['onOutage'],
  ) {
    if (since === '') rejectArgument('since must be the cursor of a watch');
    let isInterrupted = false;
    const onOutage = (error: KvorumError | undefined) => {
      observe?.(error);
      if (error !== undefined && !isInterrupted) onError(error);
      isInterrupted = error !== undefined;
    };
    this.limits = { signal, timeoutMs, onOutage };
    this.cursor = since;
    this.start = since === undefined ? this.currentCursor() : Promise.resolve(since);
    // With `initial`, the listing includes the writes that precede the starting position.
    if (!initial) store.transport.delayWritesUntil(this.start.then((cursor) => (this.cursor = cursor)));
  }

  async currentCursor(): Promise<string> {
    return (await pollChanges(this.store, this.query, this.limits)).cursor;
  }

  /** Yields the changes after the cursor, except those for which `toEvent` returns undefined. */
  async *changes<Event>(
    toEvent: (row: ChangeRow) => Event | Promise<Event> | undefined,
  ): AsyncGenerator<Event, never, undefined> {
    for (;;) {
      const query = { ...this.query, since: this.cursor ?? (await this.start) };
      const { changes, cursor } = await pollChanges(this.store, query, this.limits, waitSeconds);
      for (const row of changes) {
        const event = await toEvent(row);
        this.limits.signal?.throwIfAborted();
        // The cursor of a response is the position after all of its changes.
        if (row === changes.at(-1)) this.cursor = cursor;
        if (event !== undefined) yield event;
      }
      this.cursor = cursor;
    }
  }

  toWatch<Event>(events: AsyncGenerator<Event, never, undefined>): Watch<Event> {
    const ready = this.start.then(() => undefined);
    // Awaiting `ready` is optional, so its rejection must not count as unhandled.
    ready.catch(() => undefined);
    return Object.defineProperties(events, {
      ready: { value: ready },
      cursor: { get: () => this.cursor },
    }) as Watch<Event>;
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
  { timeoutMs, signal, onOutage }: Limits,
  seconds = 0,
): Promise<PollResult> {
  const targetFor = (wait: number) => buildRequestTarget('/v1/watch', { ...query, wait: String(wait) });
  const waitMs = 1_000 * seconds;
  return requestJson<PollResult>(store, {
    ...{ method: 'GET', target: targetFor(seconds), field: 'cursor' },
    ...{ signal, onOutage, waitMs, timeoutMs: waitMs + timeoutMs },
    // Retries do not wait, so that `timeoutMs` measures the outage alone.
    ...(seconds > 0 ? { retry: { target: targetFor(0), timeoutMs } } : {}),
  });
}

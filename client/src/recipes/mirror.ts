/** `mirror`: an in-memory copy of a collection that is kept up to date by a watch. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection } from '../collection.js';
import type { InvalidValueError } from '../errors.js';
import { sleep } from '../transport/timeout.js';
import { asHttpCollection } from '../transport/json-request.js';
import { logWatchError, startWatch, type Change } from '../operations/watch.js';

/** Options for {@link mirror}. */
export interface MirrorOptions<Value = unknown> {
  /** Stops the updates. The mirror keeps its contents. */
  signal?: AbortSignal | undefined;
  /** How long an outage may delay the first load, in milliseconds. By default there is no limit. */
  timeoutMs?: number | undefined;
  /**
   * Called for each change after the first load, once the mirror contains it. `value` is undefined if the key was
   * deleted or became invalid, and `previous` is undefined if it was absent. If the mirror has to reload, it reports
   * one change for each key that differs. A returned promise is not awaited.
   */
  onChange?: ((key: string, value: Value | undefined, previous: Value | undefined) => unknown) | undefined;
  /** Called when updates are interrupted or `onChange` fails. The mirror continues. By default, the error is logged. */
  onError?: ((error: unknown) => void) | undefined;
}

/** A read-only, continuously updated map of a collection's values by key, as returned by {@link mirror}. */
export interface Mirror<Value> extends ReadonlyMap<string, Value> {
  /** The error that currently prevents updates, or undefined if the mirror is up to date. */
  readonly failure: unknown;
  /** The keys whose current value the codec rejects. They are absent from the mirror itself. */
  readonly invalid: ReadonlyMap<string, InvalidValueError>;
}

const restartDelayMs = 1_000;

type KeyEvent<Value> = Extract<Change<Value>, { key: string }>;

class MirrorMap<Value> extends Map<string, Value> implements Mirror<Value> {
  failure: unknown = undefined;
  readonly invalid = new Map<string, InvalidValueError>();
}

/**
 * Loads a collection into a map and keeps it up to date. Abort `signal` to let the process exit.
 *
 * @param collection - The collection to mirror.
 * @param options - Abort signal, callbacks, and a timeout for the first load.
 * @returns The mirror, once it contains all existing keys.
 * @throws {@link KvorumError} if Kvorum rejects the first load, or it times out.
 *   Later errors are retried and reported in `failure`.
 * @example
 * const flags = await mirror(kv.collection('flags/', json<Flag>()));
 * if (flags.get('dark-mode')?.isOn) enableDarkMode();
 */
export async function mirror<Value>(
  collection: Collection<Value>,
  options: MirrorOptions<Value> = {},
): Promise<Mirror<Value>> {
  checkArguments(arguments, {
    collection: 'Collection',
    options: { ...callOptionTypes, onChange: 'function', onError: 'function' },
  });
  // After the first load, a rejection has no effect, and `failure` holds the error.
  return new Promise(
    (resolve, reject) => void new MirrorUpdater(collection, options, resolve).run().catch(reject),
  );
}

class MirrorUpdater<Value> {
  private readonly map = new MirrorMap<Value>();
  /** The version of each key, including the invalid ones. */
  private readonly versions = new Map<string, string>();
  private isLoaded = false;

  constructor(
    private readonly collection: Collection<Value>,
    private readonly options: MirrorOptions<Value>,
    private readonly onLoaded: (map: Mirror<Value>) => void,
  ) {}

  async run(): Promise<never> {
    const { signal, onError = logWatchError } = this.options;
    for (;;) {
      await this.follow().catch((error: unknown) => {
        const isNew = this.map.failure === undefined;
        this.map.failure = error;
        if (!this.isLoaded || signal?.aborted === true) throw error;
        if (isNew) onError(error);
      });
      await sleep(restartDelayMs, signal);
    }
  }

  /** Applies the events of a watch until it fails. During a reload, the map keeps its previous contents. */
  private async follow(): Promise<void> {
    const { map } = this;
    let listed: Map<string, KeyEvent<Value>> | undefined = new Map();
    const onOutage = (error: unknown) => {
      // The map is stale until a reload is complete.
      if (error !== undefined || listed === undefined) map.failure = error;
    };
    for await (const change of startWatch(
      asHttpCollection(this.collection),
      { ...this.options, initial: true },
      onOutage,
    )) {
      if (change.type === 'reset') listed = new Map();
      else if (change.type === 'synced') {
        for (const key of new Set([...this.versions.keys(), ...(listed?.keys() ?? [])]))
          this.apply(key, listed?.get(key));
        listed = map.failure = undefined;
        this.isLoaded = true;
        this.onLoaded(map);
      } else if (listed === undefined) this.apply(change.key, change);
      else listed.set(change.key, change);
    }
  }

  /** Updates one key. `change` is undefined if a reload has not found the key. */
  private apply(key: string, change: KeyEvent<Value> | undefined): void {
    const { map, versions } = this;
    const [wasPresent, previous, previousVersion] = [map.has(key), map.get(key), versions.get(key)];
    if (change === undefined || change.type === 'delete') versions.delete(key);
    else versions.set(key, change.version);
    if (change?.type === 'put') map.set(key, change.value);
    else map.delete(key);
    if (change?.type === 'invalid') map.invalid.set(key, change.error);
    else map.invalid.delete(key);
    const isChanged = versions.get(key) !== previousVersion && (wasPresent || map.has(key));
    if (this.isLoaded && isChanged) void this.notify(key, previous);
  }

  private async notify(key: string, previous: Value | undefined): Promise<void> {
    const { onChange, onError = logWatchError } = this.options;
    try {
      await onChange?.(key, this.map.get(key), previous);
    } catch (error) {
      onError(error);
    }
  }
}

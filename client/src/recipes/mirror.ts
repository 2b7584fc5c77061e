/** `mirror`: an in-memory copy of a collection that is kept up to date by a watch. */
import type { Collection } from '../collection.js';
import type { InvalidValueError } from '../errors.js';
import { sleep } from '../transport/timeout.js';
import { watch } from '../operations/watch.js';

/** Options for {@link mirror}. */
export interface MirrorOptions {
  /** Stops the updates. The mirror keeps its contents. */
  signal?: AbortSignal | undefined;
  /**
   * How long the cluster may be unreachable before `failure` is set, in milliseconds.
   *
   * @defaultValue 60000
   */
  timeoutMs?: number | undefined;
}

/** A read-only, continuously updated map of a collection's values by key, as returned by {@link mirror}. */
export interface Mirror<Value> extends ReadonlyMap<string, Value> {
  /** The error that currently prevents updates, or undefined if the mirror is up to date. */
  readonly failure: unknown;
  /** The keys whose current value the codec rejects. They are absent from the mirror itself. */
  readonly invalid: ReadonlyMap<string, InvalidValueError>;
}

const restartDelayMs = 1_000;

class MirrorMap<Value> extends Map<string, Value> implements Mirror<Value> {
  failure: unknown = undefined;
  invalid = new Map<string, InvalidValueError>();
  /** True once the first listing has completed. */
  isLoaded = false;
}

/**
 * Loads a collection into a map and keeps it up to date. Abort `signal` to let the process exit.
 *
 * @param collection - The collection to mirror.
 * @param options - Abort signal, and the outage in milliseconds after which `failure` is set (default
 *   60,000).
 * @returns The mirror, once it contains all existing keys.
 * @throws {@link KvorumError} if the first load fails. Later errors are retried and reported in `failure`.
 * @example
 * const flags = await mirror(kv.collection('flags/', json<Flag>()));
 * if (flags.get('dark-mode')?.isOn) enableDarkMode();
 */
export function mirror<Value>(
  collection: Collection<Value>,
  options: MirrorOptions = {},
): Promise<Mirror<Value>> {
  const map = new MirrorMap<Value>();
  return new Promise((resolve, reject) => {
    const loaded = () => resolve(map);
    const run = async () => {
      for (;;) {
        await follow(map, collection, options, loaded).catch((error: unknown) => (map.failure = error));
        if (!map.isLoaded) throw map.failure;
        await sleep(restartDelayMs, options.signal);
      }
    };
    // After the first load this has no effect, and `failure` holds the error.
    run().catch(reject);
  });
}

/**
 * Keeps `map` up to date from a watch, until the watch fails. While all keys are being reloaded, `map` keeps
 * its previous contents.
 */
async function follow<Value>(
  map: MirrorMap<Value>,
  collection: Collection<Value>,
  options: MirrorOptions,
  loaded: () => void,
): Promise<void> {
  let target = new MirrorMap<Value>();
  for await (const change of watch(collection, { ...options, initial: true })) {
    if (change.type === 'reset') {
      target = new MirrorMap();
    } else if (change.type === 'synced') {
      for (const key of map.keys()) if (!target.has(key)) map.delete(key);
      for (const [key, value] of target) map.set(key, value);
      map.invalid = target.invalid;
      map.failure = undefined;
      map.isLoaded = true;
      target = map;
      loaded();
    } else {
      if (change.type === 'put') target.set(change.key, change.value);
      else target.delete(change.key);
      if (change.type === 'invalid') target.invalid.set(change.key, change.error);
      else target.invalid.delete(change.key);
    }
  }
}

/**
 * Reports changes to the displayed keys, using one watch that is closed while the page is hidden.
 *
 * When keys change faster than the user can follow, it refreshes periodically instead, to limit the load that
 * the page puts on a busy cluster.
 *
 *   connecting -> live -(unreachable)-> lost -> connecting      live -(too many)-> busy -(later)-> connecting
 */
import { AccessError, InvalidRequestError, watchKeys } from '../../client/src/index.js';
import { getSessionClient, reportClientError } from './session.js';

export type WatchConnectionState = 'connecting' | 'live' | 'busy' | 'lost';

/**
 * The keys that the data browser watches for changes. `prefix` is the prefix of the displayed key list. `key`
 * is the selected key, and is set only if `prefix` does not already cover it.
 */
export interface WatchedKeys {
  prefix: string | undefined;
  key: string | undefined;
}

export interface KeyChangeWatcherOptions {
  onStateChange: (state: WatchConnectionState) => void;
  /** Called with a key that has changed, or with null if any of the watched keys may have changed. */
  changed: (key: string | null) => void;
}

type End = 'unreachable' | 'busy' | 'forbidden';

const eventsPerSecondMax = 200;
const refreshIntervalMs = 2_000;
const refreshesWhileBusy = 10;
/**
 * How long the watch must be disconnected before the page indicates that live updates have stopped, in
 * milliseconds.
 */
const outageMs = 3_000;

export class KeyChangeWatcher {
  private abort = new AbortController();
  private watched: WatchedKeys | null = null;

  constructor(private readonly options: KeyChangeWatcherOptions) {
    document.addEventListener('visibilitychange', () => this.restart());
  }

  /** Replaces the watched keys; null stops the watch. */
  follow(watched: WatchedKeys | null): void {
    if (JSON.stringify(watched) === JSON.stringify(this.watched)) return;
    this.watched = watched;
    this.restart();
  }

  private restart(): void {
    this.abort.abort();
    this.abort = new AbortController();
    if (this.watched !== null && !document.hidden) void this.run(this.watched, this.abort.signal);
  }

  private async run(watched: WatchedKeys, signal: AbortSignal): Promise<void> {
    const { onStateChange, changed } = this.options;
    onStateChange('connecting');
    const end = await this.read(watched, signal);
    if (signal.aborted) return;
    onStateChange(end === 'busy' ? 'busy' : 'lost');
    if (end === 'forbidden') return;
    let refreshes = end === 'busy' ? refreshesWhileBusy : 0;
    const timer = setInterval(() => {
      refreshes -= 1;
      if (refreshes < 0) this.restart();
      else changed(null);
    }, refreshIntervalMs);
    signal.addEventListener('abort', () => clearInterval(timer));
  }

  private async read(watched: WatchedKeys, signal: AbortSignal): Promise<End> {
    const { onStateChange, changed } = this.options;
    try {
      const changes = watchKeys(getSessionClient(), {
        ...watched,
        signal,
        timeoutMs: outageMs,
        onError: () => undefined,
      });
      await changes.ready;
      onStateChange('live');
      // The displayed data may predate the start of the watch.
      changed(null);
      let [count, since] = [0, performance.now()];
      for await (const { key } of changes) {
        if (performance.now() - since > 1_000) [count, since] = [0, performance.now()];
        count += 1;
        if (count > eventsPerSecondMax) break;
        changed(key);
      }
      return 'busy';
    } catch (error) {
      if (!signal.aborted) reportClientError(error);
      if (error instanceof AccessError) return 'forbidden';
      // The history was compacted, or the cluster has too many partitions to watch all of them.
      return error instanceof InvalidRequestError ? 'busy' : 'unreachable';
    }
  }
}

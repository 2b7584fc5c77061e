/**
 * Watch cache for Kubernetes objects: lists them once, then applies the changes from a watch.
 *
 *   listing --(response)--> watching --(closed)--> watching again from the last seen resourceVersion
 *      ^                        |
 *      +-- after a backoff -----+ 410 Gone, or a periodic resync is due
 *
 * The cache lags behind the API server, normally by milliseconds, but indefinitely while the server is
 * unreachable. Decisions that are unsafe on stale data must read the object from the API server first.
 *
 * The client library's informer is not used. It stops at the first error, never relists automatically, and
 * backs off for up to 30 seconds after watches without events, which would delay detecting the loss of a pod.
 */
import { apiListItems, nameOf, type ApiList, type ApiObject } from './api-objects.js';
import { describeApiFailure, type ApiTransport, type WatchEvent } from './api-transport.js';
import type { Timers } from '../../ports.js';

export interface ListWatchOptions {
  path: string;
  query?: Record<string, string>;
  transport: ApiTransport;
  timers: Timers;
  /** Called after each list and after each change to the cache. */
  changed: () => void;
  /** Called when a list request fails. Not called again until a list has succeeded. */
  failed: (reason: string) => void;
}

const backoffMinMs = 200;
const backoffMaxMs = 5_000;
/** Resync interval: the objects are listed again after this long, even if the watch reported no error. */
const resyncMs = 300_000;

export class ListWatch<T extends ApiObject> {
  private objects = new Map<string, T>();
  private version = '';
  private stopped = true;
  private backoffMs = backoffMinMs;
  /** Error message of the last list request; '' if that request succeeded. */
  problem = '';
  private listedAt = 0;
  /** Counts list requests, so that the response to a superseded one is ignored. */
  private lists = 0;
  private isListing = false;
  private readonly schema = { requested: 0, listed: 0 };
  private endWatch: (() => void) | null = null;
  private cancelTimer: (() => void) | null = null;

  /** @param trim - Removes the fields of an object that need not be cached. */
  constructor(
    private readonly options: ListWatchOptions,
    private readonly trim = (object: T) => object,
  ) {}

  /**
   * Whether the cache is filled: a list response has arrived since the start or since the last `invalidate`
   * call.
   */
  synced = false;

  all(): T[] {
    return [...this.objects.values()];
  }

  get(name: string): T | undefined {
    return this.objects.get(name);
  }

  start(): void {
    if (!this.stopped) return;
    this.stopped = false;
    void this.list();
  }

  /**
   * Marks the cached objects as possibly stale: `synced` is false until the next list response arrives from
   * the API server.
   */
  invalidate(): void {
    this.synced = false;
  }

  /**
   * Lists the objects again and replaces the cache, unless a list request is already in progress. The old
   * contents stay readable meanwhile.
   */
  relist(): void {
    if (!this.isListing) this.restart();
  }

  /**
   * Returns whether the cache was filled under the currently installed version of the objects' CRD. If the
   * CRD has changed, starts to refill the cache. A refill is needed because a CRD change affects which fields
   * the API server returns, but triggers no watch event for the objects.
   *
   * @param versionAfter - Receives the time at which the cache was filled, and returns the CRD's
   *   `metadata.generation`. It returns null if the CRD is outdated or has not been read since that time;
   *   this method then returns false.
   */
  isListedUnder(versionAfter: (listedAt: number) => number | null): boolean {
    const schemaVersion = this.synced ? versionAfter(this.listedAt) : null;
    if (schemaVersion === null) return false;
    if (schemaVersion !== this.schema.requested) {
      this.schema.requested = schemaVersion;
      this.restart();
    }
    return this.schema.listed === schemaVersion;
  }

  private restart(): void {
    if (this.stopped) return;
    this.stop();
    this.start();
  }

  stop(): void {
    this.stopped = true;
    this.endWatch?.();
    this.cancelTimer?.();
    this.endWatch = null;
    this.cancelTimer = null;
  }

  private async list(): Promise<void> {
    const { path, query = {}, transport, timers } = this.options;
    this.lists += 1;
    this.isListing = true;
    const [listNumber, { requested }] = [this.lists, this.schema];
    const response = await transport.request({ method: 'GET', path, query });
    if (this.stopped || listNumber !== this.lists) return;
    if (response.type !== 'done') {
      if (this.problem === '') this.options.failed(describeApiFailure(response));
      this.problem = describeApiFailure(response);
      this.scheduleRetry(() => void this.list());
      return;
    }
    this.problem = '';
    const list = response.body as ApiList;
    this.objects = new Map(apiListItems(list).map((item) => [nameOf(item), this.trim(item as T)]));
    this.version = list.metadata?.resourceVersion ?? '';
    this.synced = true;
    this.isListing = false;
    this.schema.listed = requested;
    this.listedAt = timers.now();
    this.watch();
    this.options.changed();
  }

  private watch(): void {
    const { path, query = {}, transport } = this.options;
    let gone = false;
    let hasEvents = false;
    const watchQuery = { ...query, resourceVersion: this.version, allowWatchBookmarks: 'true' };
    this.endWatch = transport.watch(path, watchQuery, {
      event: (event) => {
        hasEvents = true;
        if (event.type === 'ERROR') gone = true;
        else if (!gone) this.applyEvent(event);
      },
      ended: (status) => {
        this.endWatch = null;
        if (this.stopped) return;
        if (hasEvents && !gone) this.backoffMs = backoffMinMs;
        const isResyncDue = this.options.timers.now() - this.listedAt >= resyncMs;
        const mustRelist = gone || isResyncDue || (status !== 200 && status !== 0);
        this.scheduleRetry(mustRelist ? () => void this.list() : () => this.watch());
      },
    });
  }

  private applyEvent({ type, object }: WatchEvent): void {
    const version = object.metadata?.resourceVersion ?? '';
    if (version !== '') this.version = version;
    if (type === 'BOOKMARK') return;
    const name = nameOf(object);
    if (type === 'DELETED') this.objects.delete(name);
    else this.objects.set(name, this.trim(object as T));
    this.options.changed();
  }

  private scheduleRetry(run: () => void): void {
    const delayMs = this.backoffMs;
    this.backoffMs = Math.min(2 * this.backoffMs, backoffMaxMs);
    this.cancelTimer = this.options.timers.after(delayMs, run);
  }
}

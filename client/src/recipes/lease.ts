/** `lease`: a set of keys whose TTLs are renewed until the lease is revoked or lost. */
import { callOptionTypes, checkArguments, rejectArgument } from '../arguments.js';
import { maxTtlSeconds } from '../operations/export-format.js';
import type { Collection, WriteResult } from '../collection.js';
import { ConflictError, invalidRequestError, KvorumError, UnknownOutcomeError } from '../errors.js';
import type { HttpCollection } from '../http-collection.js';
import { asHttpCollection } from '../transport/json-request.js';
import { sleep, withTimeout } from '../transport/timeout.js';
import { createTimeoutCountdown, type CallOptions } from '../transport/transport.js';
import {
  earliestTiming,
  expiryCheckIntervalMs,
  isRenewalDueSoon,
  remainingLockTimeMs,
  retryDelayMs,
  startKeepaliveTiming,
  timingAfterFailedRenewal,
  type KeepaliveTiming,
} from './keepalive-timing.js';
import { initialTiming, lostError, readClocks, renewUntilDone } from './keepalive.js';
import { applyIfUnchanged } from './lease-batches.js';

/** Options for {@link lease}. */
export interface LeaseOptions {
  /**
   * TTL of each key in seconds: how long it remains after the process dies.
   *
   * @defaultValue 15
   */
  ttl?: number | undefined;
}

/** Options for {@link Lease.put}. */
export interface LeasePutOptions extends CallOptions {
  /** Writes only if the key does not exist. */
  ifAbsent?: boolean | undefined;
}

/**
 * A set of keys that are kept alive, as returned by {@link lease}. Calls for the same key run in order, and the
 * timeout of each starts when the previous one has ended.
 */
export interface Lease<Value> {
  /**
   * Signal that aborts when the lease is lost or revoked. No key is renewed afterwards.
   *
   * The reason is a {@link LockLostError} if a key is about to expire, or was overwritten or deleted outside the
   * lease. As with {@link Lock.signal}, each read of this property checks the clock.
   */
  readonly signal: AbortSignal;
  /**
   * Writes a key and keeps it alive. Adding a key to the lease overwrites any existing value. Later updates
   * require the version that the lease wrote last.
   *
   * @param key - The key, relative to the collection's prefix.
   * @param value - The value, which is encoded with the collection's codec.
   * @param options - `ifAbsent`, abort signal and timeout.
   * @returns The key and its new version.
   * @throws {@link ConflictError} if `ifAbsent` is not met, or if an update finds that the key was changed
   *   outside the lease. In the second case, the lease is lost.
   * @throws {@link UnknownOutcomeError} if the write may have been applied. Such a value is not renewed. If it
   *   has replaced a value of this lease, the lease is lost at the next renewal.
   * @throws The reason of {@link Lease.signal} if the lease has ended. Nothing is written.
   * @example
   * await registration.put('api/host-1', '10.0.0.7:8080');
   */
  put(key: string, value: Value, options?: LeasePutOptions): Promise<WriteResult>;
  /**
   * Stops renewing a key and deletes it. A key that the lease did not write last is left unchanged.
   *
   * @param key - The key, relative to the collection's prefix.
   * @param options - Abort signal and timeout.
   * @returns A promise that resolves when the lease's value no longer exists.
   * @throws {@link KvorumError} if the request fails. The key then expires, unless the call is repeated.
   * @throws {@link UnknownOutcomeError} if a `put` with an unknown outcome within the last TTL may have left a value.
   * @example
   * await registration.delete('api/host-1');
   */
  delete(key: string, options?: CallOptions): Promise<void>;
  /**
   * Ends the lease and deletes its keys, including those of writes in progress. Keys that were overwritten are
   * left unchanged. The deletion is not atomic. It can be repeated, and also works after a loss.
   *
   * @param options - Abort signal, and the timeout for all deletions together.
   * @returns A promise that resolves when the keys have been deleted.
   * @throws {@link UnknownOutcomeError} if some keys may remain, including those of a `put` with an unknown
   *   outcome within the last TTL. They expire after their TTL.
   * @example
   * await registration.revoke({ timeoutMs: 5000 });
   */
  revoke(options?: CallOptions): Promise<void>;
}

const defaultTtl = 15;

/**
 * Creates a lease, which keeps any number of keys alive with batched renewals. The lease exists only in this
 * client: if the process dies, its keys expire individually. Revoke it to let the process exit.
 *
 * @param collection - The collection that contains the keys.
 * @param options - `ttl` in seconds (default 15).
 * @returns A lease without keys. No request is sent until the first `put`.
 * @throws {@link InvalidRequestError} if `ttl` is out of range, or an option is unknown.
 * @example
 * const registration = lease(kv, { ttl: 15 });
 * await registration.put('services/api/host-1', '10.0.0.7:8080');
 * await serve(registration.signal).finally(() => registration.revoke());
 */
export function lease<Value>(collection: Collection<Value>, options: LeaseOptions = {}): Lease<Value> {
  checkArguments(arguments, { collection: 'Collection', options: { ttl: 'number' } });
  const { ttl = defaultTtl } = options;
  if (ttl <= 0 || ttl > maxTtlSeconds)
    rejectArgument(`ttl must be a number of seconds above 0, up to ${maxTtlSeconds}`);
  return new KeyLease(asHttpCollection(collection), ttl);
}

interface LeasedKey extends WriteResult {
  timing: KeepaliveTiming;
}

class KeyLease<Value> implements Lease<Value> {
  private readonly ended = new AbortController();
  /** The last acknowledged write of each key that has not been deleted. */
  private readonly written = new Map<string, WriteResult>();
  /** The written keys that are kept alive. A key whose deletion has failed is not among them. */
  private readonly renewed = new Map<string, LeasedKey>();
  /** The last call in progress for each key. These promises never reject. */
  private readonly calls = new Map<string, Promise<void>>();
  /** For each key whose last put had an unknown outcome, the monotonic time at which that value's TTL ends. */
  private readonly unconfirmed = new Map<string, number>();
  /** A lower bound on the timing of all keys, so that most clock checks do not visit them. */
  private earliest: KeepaliveTiming;
  private renewals: Promise<void> | undefined;
  private renewalError: unknown;

  constructor(
    private readonly store: HttpCollection<Value>,
    private readonly ttl: number,
  ) {
    this.earliest = this.timing();
  }

  get signal(): AbortSignal {
    const now = readClocks();
    if (remainingLockTimeMs(this.earliest, now) === 0) this.earliest = this.timing();
    if (remainingLockTimeMs(this.earliest, now) === 0) this.markLost();
    return this.ended.signal;
  }

  async put(key: string, value: Value, options: LeasePutOptions = {}): Promise<WriteResult> {
    checkArguments(arguments, {
      key: 'string',
      value: 'any',
      options: { ...callOptionTypes, ifAbsent: 'boolean' },
    });
    return this.runInOrder(key, async () => {
      this.signal.throwIfAborted();
      options.signal?.throwIfAborted();
      const { store, ttl } = this;
      const previous = options.ifAbsent === true ? undefined : this.renewed.get(key);
      const condition = previous && { ifMatch: previous.version };
      const since = readClocks();
      const { version } = await store
        .put(key, value, { ...options, ...condition, ttl })
        .catch((error: unknown) => {
          if (previous !== undefined && error instanceof ConflictError) this.markChanged(key, error);
          if (error instanceof UnknownOutcomeError || options.signal?.aborted === true)
            this.unconfirmed.set(key, readClocks().monotonicMs + ttl * 1_000);
          throw error;
        });
      this.unconfirmed.delete(key);
      this.written.set(key, { key, version });
      const held = {
        collection: store,
        key,
        token: version,
        since,
        ttlMs: ttl * 1_000,
        signal: options.signal,
      };
      if (!this.ended.signal.aborted) this.keepAlive({ key, version, timing: await initialTiming(held) });
      return { key, version };
    });
  }

  async delete(key: string, options: CallOptions = {}): Promise<void> {
    checkArguments(arguments, { key: 'string', options: callOptionTypes });
    return this.runInOrder(key, async () => {
      const entry = this.written.get(key);
      this.renewed.delete(key);
      try {
        if (entry !== undefined) {
          await this.store.delete(key, { ...options, ifMatch: entry.version });
          this.markDeleted(entry, true);
        }
      } catch (error) {
        if (!(error instanceof ConflictError)) throw error;
        this.written.delete(key);
      }
      this.throwIfUnconfirmed(key);
    });
  }

  async revoke(options: CallOptions = {}): Promise<void> {
    checkArguments(arguments, { options: callOptionTypes });
    const { store, written, calls } = this;
    const { signal, timeoutMs = store.transport.options.timeoutMs } = options;
    const countdown = createTimeoutCountdown(timeoutMs, false);
    const remainingMs = () => Math.max(0, countdown());
    this.ended.abort(invalidRequestError('The lease has been revoked', 'lease-revoked'));
    while (written.size + calls.size > 0) {
      if (remainingMs() === 0) throw incompleteRevocationError();
      // The version of a key with a call in progress is not known yet.
      const idle = [...written.values()].filter(({ key }) => !calls.has(key));
      const callOptions = { signal, timeoutMs: remainingMs() };
      try {
        await applyIfUnchanged(store, { op: 'delete' }, idle, callOptions, this.markDeleted);
      } catch (error) {
        throw error instanceof KvorumError && error !== signal?.reason
          ? incompleteRevocationError(error)
          : error;
      }
      const pauseMs = Math.min(retryDelayMs, remainingMs());
      if (idle.some(({ key }) => written.has(key))) await sleep(pauseMs, signal);
      else await withTimeout(pauseMs, signal, [], () => Promise.all(calls.values()));
    }
    for (const key of this.unconfirmed.keys()) this.throwIfUnconfirmed(key);
  }

  private readonly markDeleted = ({ key }: WriteResult, wasUnchanged: boolean): void => {
    this.written.delete(key);
    // An update that requires the deleted version can no longer be applied.
    if (wasUnchanged) this.unconfirmed.delete(key);
  };

  /** Throws if `key` may have a value that the lease cannot delete, because its version is unknown. */
  private throwIfUnconfirmed(key: string): void {
    if (readClocks().monotonicMs >= (this.unconfirmed.get(key) ?? 0)) return;
    const message = `The key ${JSON.stringify(key)} may remain until it expires: a put had an unknown outcome.`;
    throw new UnknownOutcomeError(message, { code: 'no-response', applied: 'unknown' });
  }

  /** Runs `call` after the earlier calls for `key`, whose resulting version it needs. */
  private runInOrder<Result>(key: string, call: () => Promise<Result>): Promise<Result> {
    // Throws if the key is invalid.
    this.store.keyTarget(key);
    const result = this.calls.get(key)?.then(call) ?? call();
    const remove = () => {
      if (this.calls.get(key) === settled) this.calls.delete(key);
    };
    const settled = result.then(remove, remove);
    this.calls.set(key, settled);
    return result;
  }

  private keepAlive(entry: LeasedKey): void {
    const { signal } = this.ended;
    const { key, timing } = entry;
    this.renewed.set(key, entry);
    this.earliest = earliestTiming(this.earliest, timing);
    // The next periodic check would be too late for this key.
    if (remainingLockTimeMs(timing, readClocks()) < expiryCheckIntervalMs(timing.ttlMs)) this.markLost();
    this.renewals ??= renewUntilDone(
      {
        timing: () => this.timing(),
        renew: (options) => this.renew(options),
        markLost: () => this.markLost(),
        signal,
      },
      signal,
    );
  }

  private timing(): KeepaliveTiming {
    let earliest = startKeepaliveTiming(readClocks(), this.ttl * 1_000);
    for (const { timing } of this.renewed.values()) earliest = earliestTiming(earliest, timing);
    return earliest;
  }

  private async renew(callOptions: CallOptions): Promise<void> {
    const { store, ttl, renewed } = this;
    const timing = startKeepaliveTiming(readClocks(), ttl * 1_000);
    for (const [key, expiresAt] of this.unconfirmed)
      if (expiresAt <= timing.since.monotonicMs) this.unconfirmed.delete(key);
    const due = [...renewed.values()].filter((entry) => isRenewalDueSoon(entry.timing, timing.since));
    const onResult = (entry: LeasedKey, wasUnchanged: boolean) => {
      if (wasUnchanged) entry.timing = timing;
      // A mismatch proves nothing if the lease's own write may have overtaken the renewal.
      else if (renewed.get(entry.key) === entry && !this.calls.has(entry.key)) this.markChanged(entry.key);
    };
    const renewal = applyIfUnchanged(store, { op: 'renew', ttl }, due, callOptions, onResult);
    this.renewalError = await renewal.catch((error: unknown) => error);
    const now = readClocks();
    for (const entry of due)
      if (entry.timing !== timing) entry.timing = timingAfterFailedRenewal(entry.timing, now);
  }

  private markChanged(key: string, cause?: unknown): void {
    this.markLost(`the key ${JSON.stringify(key)} was overwritten or deleted`, cause);
  }

  private markLost(reason = 'a key could not be renewed in time', cause = this.renewalError): void {
    this.ended.abort(lostError(`The lease was lost: ${reason}`, cause));
  }
}

function incompleteRevocationError(cause?: KvorumError): UnknownOutcomeError {
  const { code = 'no-response', message = 'The call timed out.' } = cause ?? {};
  const summary = 'The lease has ended, but some of its keys may remain until they expire.';
  return new UnknownOutcomeError(`${summary} ${message}`, { code, applied: 'unknown', cause });
}

/** `transaction`: strictly serializable transactions on any keys, using optimistic concurrency control. */
import { callOptionTypes, checkArguments, writeOptionTypes, rejectArgument } from '../arguments.js';
import { bytes } from '../codecs.js';
import type { Collection, Entry, WriteOptions, WriteResult } from '../collection.js';
import { ConflictError, InvalidRequestError } from '../errors.js';
import { snapshot } from '../operations/snapshot.js';
import { encodeRowValue, asHttpCollection } from '../transport/json-request.js';
import { HttpCollection } from '../http-collection.js';
import { Attempt, type Outcome, type Reads } from './transaction-attempt.js';
import { isValidIncrement, resultAfterCommit, type BufferedWrite } from './transaction-writes.js';
import { serverDeadlineMs } from '../transport/retry-policy.js';
import { sleep } from '../transport/timeout.js';
import { createTimeoutCountdown, type CallOptions } from '../transport/transport.js';

/**
 * The handle passed to the callback of {@link transaction}. Writes are buffered until the callback returns.
 * They take effect in order, and later reads see them. A write after the callback has returned throws an
 * {@link InvalidRequestError}. Values are encoded immediately, but byte arrays are not copied.
 *
 * The properties of a write's result can be read only after the commit, so return the result from the callback.
 */
export interface Transaction<Value> {
  /**
   * Returns a handle for another collection in the same transaction.
   *
   * @param collection - A collection of the same client.
   * @returns A handle with the prefix and codec of that collection.
   * @throws {@link InvalidRequestError} if the collection belongs to another client or session.
   * @example
   * t.in(emails).put('ada@example.com', '42', { ifAbsent: true });
   */
  in<Other>(collection: Collection<Other>): Transaction<Other>;
  /**
   * Requires a key to have a version on commit, without reading it. If the version differs, {@link transaction}
   * throws a {@link ConflictError}.
   *
   * @param key - The key to check.
   * @param version - The stored version, `*` if the key must exist, or null if it must be absent.
   * @throws {@link ConflictError} if an earlier write of this transaction contradicts `*` or null.
   * @example
   * t.check('locks/report', lock.token);
   */
  check(key: string, version: string | null): void;
  /**
   * Reads a key. The transaction commits only if the key is unchanged by then.
   *
   * @param key - The key to read.
   * @returns The entry, or undefined if the key does not exist. After a write by this transaction, it has the new
   *   value and the version `uncommitted`.
   * @throws {@link InvalidValueError} if the codec cannot decode the value.
   * @example
   * const state = await t.get('orders/7/state');
   */
  get(key: string): Promise<Entry<Value> | undefined>;
  /**
   * Writes a key on commit. As with {@link Collection.put}, the key becomes permanent unless `options` has
   * `ttl`. Pass `{ ttl: 'keep' }` to preserve its expiry.
   *
   * @param key - The key to write.
   * @param value - The new value.
   * @param options - Conditions and `ttl` in seconds. If a condition is not met, {@link transaction} throws a
   *   {@link ConflictError}.
   * @returns The key and its version after the commit.
   * @throws {@link ConflictError} if an earlier write of this transaction contradicts a condition.
   * @example
   * t.put('orders/7/state', 'paid');
   */
  put(key: string, value: Value, options?: WriteOptions): WriteResult;
  /**
   * Deletes a key on commit.
   *
   * @param key - The key to delete.
   * @param options - Set `ifMatch` to commit only if the key has that version.
   * @throws {@link ConflictError} if an earlier write of this transaction contradicts the condition.
   * @example
   * t.delete('orders/7/cart');
   */
  delete(key: string, options?: { ifMatch?: string }): void;
  /**
   * Adds to a counter on commit. A missing key counts as 0.
   *
   * @param key - The counter's key.
   * @param by - The integer to add. Defaults to 1.
   * @param options - `min`, `max`, and a `ttl` in seconds that applies only if the counter is created. If a
   *   bound is violated, {@link transaction} throws an {@link OutOfBoundsError}.
   * @returns The key, its version after the commit, and the counter's value after this increment.
   * @throws {@link InvalidRequestError} if `by`, `min` or `max` is not an integer.
   * @example
   * t.increment('orders/7/items', -1, { min: 0 });
   */
  increment(key: string, by?: number, options?: CounterOptions): Entry<number>;
  /**
   * Adds a job to a queue on commit, after the jobs of earlier calls.
   *
   * @param queue - The queue's prefix. It must contain a `{tag}`.
   * @param value - The job.
   * @param options - `delay` is the number of seconds before the job can be claimed. Defaults to 0.
   * @returns The generated key of the job, and its version.
   * @throws {@link InvalidRequestError} if `queue` is not a well-formed string.
   * @example
   * t.enqueue('{mails}/', 'receipt');
   */
  enqueue(queue: string, value: Value, options?: { delay?: number | undefined }): WriteResult;
}

interface CounterOptions {
  min?: number;
  max?: number;
  ttl?: number | undefined;
}

/** Options for {@link transaction}. */
export interface TransactionOptions extends CallOptions {
  /**
   * Identifies the transaction, so that the call can be repeated after an {@link UnknownOutcomeError}. It has 1 to
   * 255 printable ASCII characters, and is retained for ten minutes, or at least one under heavy load.
   *
   * The callback must use the same keys in the same order each time. If an earlier call has committed, an identical
   * commit returns the original results. One with other values or read versions throws an
   * {@link InvalidRequestError} with the code `idempotency-key-reused`. Neither is applied again.
   */
  idempotencyKey?: string | undefined;
}

const shortPauseMs = 20;
const longPauseMs = 2_000;
const pauseToAttemptRatio = 12;

/**
 * Runs `work` and then commits its writes atomically. If a key that it read has changed in the meantime,
 * `work` runs again, so it must have no other side effects.
 *
 * Transactions are strictly serializable. A run of `work` can see keys from different points in time, but its
 * writes, result and error are then discarded. The keys may be in up to 128 partitions, which only
 * restricts clusters with far more than the default 32. A transaction is
 * faster if its keys share a `{tag}`. To only read known keys, use {@link snapshot}.
 *
 * @param collection - The collection that contains the keys. Use {@link Transaction.in} for others.
 * @param work - Reads and writes keys through the {@link Transaction}.
 * @param options - Idempotency key, abort signal, and the timeout in milliseconds for all attempts together.
 * @returns The result of the run of `work` that committed.
 * @throws {@link ConflictError} if conflicts persist until the timeout, or a write's own condition is not
 *   met. Its `keys` property names the keys.
 * @throws {@link OutOfBoundsError} if an increment would violate its `min` or `max`.
 * @throws {@link InvalidRequestError} if a limit is exceeded.
 * @throws {@link UnknownOutcomeError} if the transaction may or may not have committed.
 * @throws Any error that `work` throws, provided that its reads were consistent. Otherwise `work` runs again.
 * @example
 * await transaction(kv, async (t) => {
 *   if ((await t.get('emails/ada@example.com')) !== undefined) throw new Error('The address is in use');
 *   t.put('emails/ada@example.com', '42');
 *   t.put('users/42', 'Ada');
 * });
 */
export async function transaction<Value, Result>(
  collection: Collection<Value>,
  work: (t: Transaction<Value>) => Result | Promise<Result>,
  options: TransactionOptions = {},
): Promise<Result> {
  checkArguments(arguments, {
    collection: 'Collection',
    work: 'function',
    options: { ...callOptionTypes, idempotencyKey: 'string' },
  });
  const { signal, timeoutMs, idempotencyKey } = options;
  if (idempotencyKey !== undefined && !/^[ -~]{1,255}$/.test(idempotencyKey))
    rejectArgument('idempotencyKey must have 1 to 255 printable ASCII characters');
  const store = asHttpCollection(collection);
  const root = new HttpCollection(store.transport, '', bytes, store.sessionVersions);
  const remainingMs = createTimeoutCountdown(timeoutMs ?? store.transport.options.timeoutMs, false);
  const callOptions = () => ({ signal, timeoutMs: Math.max(0, remainingMs()) });
  let known: Reads = new Map();
  let unexplainedConflicts = 0;
  for (let startedAt = performance.now(); ;) {
    const attempt = new Attempt(root, known, callOptions);
    let outcome: Outcome<Result>;
    try {
      outcome = await attempt.run(() => work(new TransactionHandle(attempt, store)), idempotencyKey);
    } catch (error) {
      if (!(error instanceof ConflictError) || attempt.reads.size === 0) throw error;
      if (error.keys.length > 0 && !error.keys.some((key) => attempt.reads.has(key))) throw error;
      // The next commit needs time for only one request, even if this one was retried.
      const attemptMs = Math.min(performance.now(), attempt.sentAt + serverDeadlineMs) - startedAt;
      const pauseMs = maxPauseAfter(attemptMs, attempt.hasWrites, remainingMs());
      if (pauseMs === undefined) throw error;
      await sleep(Math.random() * pauseMs, signal);
      startedAt = performance.now();
      known = await readAgain(root, attempt.reads, callOptions());
      // One conflict with unchanged reads can be a key that was created and deleted in between.
      const isUnexplained = attempt.hasOwnConditions && (await haveSameVersions(attempt.reads, known));
      unexplainedConflicts = isUnexplained ? unexplainedConflicts + 1 : 0;
      if (unexplainedConflicts > 1) throw error;
      continue;
    }
    if ('error' in outcome) throw outcome.error;
    return outcome.result;
  }
}

/**
 * Returns the upper bound of the random pause after a conflict, in milliseconds, or undefined if there is no
 * time for another attempt. A commit that is cut off by the deadline would have an unknown outcome.
 *
 * Commits that queue for a lock become stale while they wait. The pause is therefore proportional to the
 * duration of the attempt, which lets the queue drain. It shrinks near the deadline to favor the oldest calls.
 */
function maxPauseAfter(attemptMs: number, hasWrites: boolean, remainingMs: number): number | undefined {
  const spareMs = remainingMs - attemptMs;
  if (spareMs < shortPauseMs) return undefined;
  return Math.min(shortPauseMs + (hasWrites ? pauseToAttemptRatio * attemptMs : 0), longPauseMs, spareMs / 4);
}

/** Applies the prefix and codec of a collection to the calls of a transaction. */
class TransactionHandle<Value> implements Transaction<Value> {
  constructor(
    private readonly attempt: Attempt,
    private readonly store: HttpCollection<Value>,
  ) {}

  in<Other>(collection: Collection<Other>): Transaction<Other> {
    checkArguments(arguments, { collection: 'Collection' });
    const [other, { transport, sessionVersions }] = [asHttpCollection(collection), this.attempt.root];
    if (other.transport !== transport || (other.sessionVersions ?? sessionVersions) !== sessionVersions)
      rejectArgument('the collections of a transaction must belong to the same client and session');
    return new TransactionHandle(this.attempt, other);
  }

  check(key: string, version: string | null): void {
    checkArguments(arguments, { key: 'string', version: ['string', 'null'] });
    this.attempt.check(this.store.prefix + key, version);
  }

  get(key: string): Promise<Entry<Value> | undefined> {
    checkArguments(arguments, { key: 'string' });
    const { attempt, store } = this;
    const entry = attempt
      .get(store.prefix + key)
      .then(async (found) => found && { ...found, key, value: await store.decodeValue(found.value, key) });
    // `work` may await it later or never. A failed read is reported by the commit in any case.
    entry.catch(() => undefined);
    return entry;
  }

  put(key: string, value: Value, options: WriteOptions = {}): WriteResult {
    checkArguments(arguments, { key: 'string', value: 'any', options: writeOptionTypes });
    return this.write(
      key,
      { operation: { op: 'put', ttl: options.ttl }, row: encodeRowValue(this.store, value) },
      options,
    );
  }

  delete(key: string, options: { ifMatch?: string } = {}): void {
    checkArguments(arguments, { key: 'string', options: { ifMatch: 'version' } });
    this.write(key, { operation: { op: 'delete' } }, options);
  }

  increment(key: string, by = 1, options: CounterOptions = {}): Entry<number> {
    checkArguments(arguments, {
      key: 'string',
      by: ['number', 'undefined'],
      options: { min: 'number', max: 'number', ttl: 'finite number' },
    });
    const { min, max, ttl } = options;
    if (!isValidIncrement(by, min, max)) rejectArgument('by, min and max must be integers');
    return this.write(key, { operation: { op: 'increment', by, min, max, ttl } });
  }

  enqueue(queue: string, value: Value, options: { delay?: number | undefined } = {}): WriteResult {
    checkArguments(arguments, { queue: 'string', value: 'any', options: { delay: 'finite number' } });
    return this.write(queue, {
      operation: { op: 'enqueue', delay: options.delay },
      row: encodeRowValue(this.store, value),
    });
  }

  private write(key: string, write: BufferedWrite, conditions?: WriteOptions): Entry<number> {
    const { prefix } = this.store;
    this.attempt.write(prefix + key, write, conditions);
    return resultAfterCommit(
      write,
      prefix,
      write.operation.op === 'increment' ? ['key', 'value', 'version'] : ['key', 'version'],
    );
  }
}

/**
 * Reads the keys of a failed attempt as one snapshot, from which the next attempt starts. Returns no reads if
 * the values are too large for one response.
 */
async function readAgain(
  root: HttpCollection<Uint8Array>,
  reads: Reads,
  callOptions: CallOptions,
): Promise<Reads> {
  const keys = [...reads.keys()];
  try {
    const entries = await snapshot(root, keys, callOptions);
    return new Map(keys.map((key, at) => [key, Promise.resolve(entries[at])]));
  } catch (error) {
    if (error instanceof InvalidRequestError && error.code === 'body-too-large') return new Map();
    throw error;
  }
}

async function haveSameVersions(before: Reads, after: Reads): Promise<boolean> {
  for (const [key, read] of before) {
    if ((await read.catch(() => undefined))?.version !== (await after.get(key))?.version) return false;
  }
  return true;
}

/** `transaction`: strictly serializable transactions on any keys, using optimistic concurrency control. */
import { bytes } from '../codecs.js';
import type { Collection, Entry, WriteOptions } from '../collection.js';
import {
  ConflictError,
  InvalidRequestError,
  InvalidValueError,
  OutOfBoundsError,
  invalidRequestError,
} from '../errors.js';
import { snapshot } from '../operations/snapshot.js';
import { sendTransaction } from '../operations/transaction-request.js';
import { writeOptionsToJson, encodeRowValue, asHttpCollection } from '../transport/json-request.js';
import { rejectUnsupportedOptions } from '../unsupported-options.js';
import type { HttpCollection } from '../http-collection.js';
import { sleep } from '../transport/timeout.js';
import { createTimeoutCountdown, type CallOptions } from '../transport/transport.js';

/**
 * The handle passed to the callback of {@link transaction}. Writes are buffered until the callback returns.
 * Each key may be written at most once. A write after the callback has returned throws an
 * {@link InvalidRequestError}. Values are encoded immediately, but byte arrays are not copied.
 */
export interface Transaction<Value> {
  /**
   * Reads a key. The transaction commits only if the key is unchanged by then.
   *
   * @param key - The key to read.
   * @returns The entry before this transaction's writes, or undefined if the key does not exist.
   * @throws {@link InvalidRequestError} if the transaction has already written the key.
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
   * @throws {@link InvalidRequestError} if the transaction has already written the key.
   * @example
   * t.put('orders/7/state', 'paid');
   */
  put(key: string, value: Value, options?: WriteOptions): void;
  /**
   * Deletes a key on commit.
   *
   * @param key - The key to delete.
   * @throws {@link InvalidRequestError} if the transaction has already written the key.
   * @example
   * t.delete('orders/7/cart');
   */
  delete(key: string): void;
  /**
   * Adds to a counter on commit. A missing key counts as 0.
   *
   * @param key - The counter's key.
   * @param by - The integer to add. Defaults to 1.
   * @param options - `min`, `max`, and a `ttl` in seconds that applies only if the counter is created. If a
   *   bound is violated, {@link transaction} throws an {@link OutOfBoundsError}.
   * @throws {@link InvalidRequestError} if the transaction has already written the key.
   * @example
   * t.increment('orders/7/items', -1, { min: 0 });
   */
  increment(key: string, by?: number, options?: CounterOptions): void;
  /**
   * Adds a job to a queue on commit, after the jobs of earlier calls.
   *
   * @param queue - The queue's prefix. It must contain a `{tag}`.
   * @param value - The job.
   * @param options - `delay` is the number of seconds before the job can be claimed. Defaults to 0.
   * @throws {@link InvalidRequestError} if `queue` is not a well-formed string.
   * @example
   * t.enqueue('{mails}/', 'receipt');
   */
  enqueue(queue: string, value: Value, options?: { delay?: number | undefined }): void;
}

interface CounterOptions {
  min?: number;
  max?: number;
  ttl?: number | undefined;
}

interface Write extends WriteOptions, Omit<CounterOptions, 'ttl'> {
  op: 'put' | 'delete' | 'increment' | 'enqueue';
  key: string;
  /** The JSON fields of the encoded value. */
  row?: Promise<object>;
  delay?: number | undefined;
  by?: number;
}

const shortPauseMs = 20;
const longPauseMs = 2_000;
const pauseToAttemptRatio = 12;
/** Errors of a commit that a callback can cause by computing its writes from inconsistent reads. */
const inputErrors = [InvalidRequestError, InvalidValueError, OutOfBoundsError];

/**
 * Runs `work` and then commits its writes atomically. If a key that it read has changed in the meantime,
 * `work` runs again, so it must have no other side effects.
 *
 * Transactions are strictly serializable. A run of `work` can see keys from different points in time, but its
 * writes, result and error are then discarded. The keys may be in up to 128 partitions. A transaction is
 * faster if its keys share a `{tag}`. To only read known keys, use {@link snapshot}.
 *
 * @param collection - The collection that contains the keys.
 * @param work - Reads and writes keys through the {@link Transaction}.
 * @param options - Abort signal, and the timeout in milliseconds for all attempts together.
 * @returns The result of the run of `work` that committed.
 * @throws {@link ConflictError} if conflicts persist until the timeout, or a write's own condition is not
 *   met.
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
  { signal, timeoutMs }: CallOptions = {},
): Promise<Result> {
  const store = asHttpCollection(collection);
  const remainingMs = createTimeoutCountdown(timeoutMs ?? store.transport.options.timeoutMs, false);
  const callOptions = () => ({ signal, timeoutMs: Math.max(0, remainingMs()) });
  let known: Reads = new Map();
  let unexplainedConflicts = 0;
  for (let startedAt = performance.now(); ;) {
    const attempt = new Attempt(store, known, callOptions);
    let outcome: Outcome<Result>;
    try {
      outcome = await attempt.run(work);
    } catch (error) {
      if (!(error instanceof ConflictError) || attempt.reads.size === 0) throw error;
      const pauseMs = maxPauseAfter(performance.now() - startedAt, attempt.hasWrites, remainingMs());
      if (pauseMs === undefined) throw error;
      await sleep(Math.random() * pauseMs, signal);
      startedAt = performance.now();
      known = await readAgain(store, attempt.reads, callOptions());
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

type Outcome<Result> = { result: Result } | { error: unknown };

/**
 * The reads of a transaction, by key. Values are kept encoded, so that a key's version is known even if its
 * value cannot be decoded.
 */
type Reads = Map<string, Promise<Entry<Uint8Array> | undefined>>;

class Attempt<Value> implements Transaction<Value> {
  readonly reads: Reads = new Map();
  /**
   * Whether the caller set an explicit condition, such as `ifMatch`, on any write in the transaction. If so,
   * a conflict on commit may be caused by that condition, rather than by a concurrent change to a key that
   * the transaction read.
   */
  hasOwnConditions = false;
  private readonly writes = new Map<string, Write>();
  private readonly enqueues: Write[] = [];
  private hasReturned = false;

  constructor(
    private readonly store: HttpCollection<Value>,
    private readonly known: Reads,
    private readonly callOptions: () => CallOptions,
  ) {}

  get hasWrites(): boolean {
    return this.writes.size + this.enqueues.length > 0;
  }

  get(key: string): Promise<Entry<Value> | undefined> {
    if (this.writes.has(key))
      throw invalidRequestError(
        `Cannot read ${JSON.stringify(key)} after writing it in the same transaction`,
      );
    const { store } = this;
    const read =
      this.reads.get(key) ??
      this.known.get(key) ??
      store.collection('', bytes).get(key, { ...this.callOptions(), consistency: 'linearizable' });
    this.reads.set(key, read);
    const entry = read.then(
      async (found) => found && { ...found, value: await store.decodeValue(found.value, key) },
    );
    // `work` may await it later or never. A failed read is reported by `commit` in any case.
    entry.catch(() => undefined);
    return entry;
  }

  put(key: string, value: Value, options: WriteOptions = {}): void {
    const fields = writeOptionsToJson(options);
    this.write({ op: 'put', key, row: this.encode(value), ...fields });
    const { ttl, ...conditions } = fields;
    this.hasOwnConditions ||= ttl === 'keep' || Object.keys(conditions).length > 0;
  }

  delete(key: string): void {
    this.write({ op: 'delete', key });
  }

  increment(key: string, by = 1, options: CounterOptions = {}): void {
    rejectUnsupportedOptions(options);
    // JSON encodes a non-finite number as null, which would remove the bound.
    if (!((options.min ?? 0) < Infinity && (options.max ?? 0) > -Infinity))
      throw invalidRequestError('min and max must be integers', 'malformed-body');
    this.write({ op: 'increment', key, by, ...options });
  }

  enqueue(queue: string, value: Value, options: { delay?: number | undefined } = {}): void {
    rejectUnsupportedOptions(options);
    this.checkWritable(queue);
    this.enqueues.push({ op: 'enqueue', key: queue, row: this.encode(value), delay: options.delay });
  }

  /** Encodes a value before the callback can modify it. A failure is reported by `commit`. */
  private encode(value: Value): Promise<object> {
    const row = encodeRowValue(this.store, value);
    row.catch(() => undefined);
    return row;
  }

  /** Throws if the key is invalid, or if the commit has already started. */
  private checkWritable(key: string): void {
    if (this.hasReturned)
      throw invalidRequestError(
        `Cannot write ${JSON.stringify(key)} after the transaction callback has returned; add a missing await`,
      );
    this.store.keyTarget(key);
  }

  private write(write: Write): void {
    if (this.writes.has(write.key))
      throw invalidRequestError(`Cannot write ${JSON.stringify(write.key)} twice in one transaction`);
    this.checkWritable(write.key);
    this.writes.set(write.key, write);
  }

  /**
   * Runs `work` and commits its writes. Returns its result or error only if its reads were consistent, and
   * otherwise throws a `ConflictError`.
   */
  async run<Result>(work: (t: Transaction<Value>) => Result | Promise<Result>): Promise<Outcome<Result>> {
    let result: Result;
    try {
      result = await work(this);
      this.hasReturned = true;
    } catch (error) {
      await this.validateReads();
      return { error };
    }
    try {
      await this.commit();
    } catch (error) {
      if (inputErrors.some((kind) => error instanceof kind)) await this.validateReads();
      throw error;
    }
    return { result };
  }

  /**
   * Checks that the transaction's reads form a consistent snapshot, and throws a `ConflictError` if a key has
   * changed since it was read. Failed reads are ignored. No check is needed for a single read, or for reads
   * that all come from one snapshot, so concurrent writers cannot starve a read-only transaction.
   */
  private async validateReads(): Promise<void> {
    if ([...this.reads.keys()].every((key) => this.known.has(key))) return;
    const results = await Promise.allSettled(this.conditions());
    const conditions = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (conditions.length < 2) return;
    await sendTransaction(this.store, { ...this.callOptions(), content: { if: conditions } });
  }

  private conditions(): Promise<{ key: string; version?: string; absent?: boolean }>[] {
    return [...this.reads].map(async ([key, read]) => {
      const version = (await read)?.version;
      return { key: this.store.prefix + key, ...(version === undefined ? { absent: true } : { version }) };
    });
  }

  /** Commits the writes. A read-only transaction still validates that its reads were consistent. */
  private async commit(): Promise<void> {
    const { store, writes, enqueues } = this;
    const conditions = await Promise.all(this.conditions());
    if (!this.hasWrites) return this.validateReads();
    const operations = [];
    for (const { row, ...write } of [...writes.values(), ...enqueues]) {
      operations.push({ ...write, key: store.prefix + write.key, ...(await row) });
    }
    const content = { if: conditions, do: operations };
    // A conflict does not rule out an earlier attempt if the unmet condition can be met again later.
    const hasVersionCondition =
      !this.hasOwnConditions && conditions.length > 0 && conditions.every((each) => 'version' in each);
    const sessionKeys = [...writes.keys()];
    await sendTransaction(store, { ...this.callOptions(), content, hasVersionCondition, sessionKeys });
  }
}

/**
 * Reads the keys of a failed attempt as one snapshot, from which the next attempt starts. Returns no reads if
 * the values are too large for one response.
 */
async function readAgain(
  store: HttpCollection<unknown>,
  reads: Reads,
  callOptions: CallOptions,
): Promise<Reads> {
  const keys = [...reads.keys()];
  try {
    const entries = await snapshot(store.collection('', bytes), keys, callOptions);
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

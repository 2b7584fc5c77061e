/**
 * `transaction`: serializable transactions on keys with one hash tag, using optimistic concurrency control.
 */
import { bytes } from '../codecs.js';
import type { Collection, Entry, WriteOptions } from '../collection.js';
import { ConflictError, invalidRequestError } from '../errors.js';
import {
  requestJson,
  requestJsonWrite,
  rowValueBytes,
  writeOptionsToJson,
  encodeRowValue,
  asHttpCollection,
  type JsonRow,
} from '../transport/json-request.js';
import type { HttpCollection } from '../http-collection.js';
import { sleep } from '../transport/timeout.js';
import { createTimeoutCountdown, type CallOptions } from '../transport/transport.js';

/**
 * The handle passed to the callback of {@link transaction}. Writes are buffered until the callback returns.
 * All keys must share a `{tag}`, and each may be written at most once.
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
   * const state = await t.get('{order-7}:state');
   */
  get(key: string): Promise<Entry<Value> | undefined>;
  /**
   * Writes a key on commit. As with {@link Collection.put}, the key becomes permanent unless `options` has
   * `ttl` or `owner`. Pass `{ ttl: 'keep' }` to preserve its expiry.
   *
   * @param key - The key to write.
   * @param value - The new value.
   * @param options - Conditions and `ttl` in seconds. If a condition is not met, {@link transaction} throws a
   *   {@link ConflictError}.
   * @throws {@link InvalidRequestError} if the transaction has already written the key.
   * @example
   * t.put('{order-7}:state', 'paid');
   */
  put(key: string, value: Value, options?: WriteOptions): void;
  /**
   * Deletes a key on commit.
   *
   * @param key - The key to delete.
   * @throws {@link InvalidRequestError} if the transaction has already written the key.
   * @example
   * t.delete('{order-7}:cart');
   */
  delete(key: string): void;
  /**
   * Adds to a counter on commit. A missing key counts as 0.
   *
   * @param key - The counter's key.
   * @param by - The integer to add. Defaults to 1.
   * @param options - `min`, `max`, and a `ttl` in seconds that applies only if the counter is created. If a
   *   bound is violated, {@link transaction} throws an error with the code `out-of-bounds`.
   * @throws {@link InvalidRequestError} if the transaction has already written the key.
   * @example
   * t.increment('{order-7}:items', -1, { min: 0 });
   */
  increment(key: string, by?: number, options?: CounterOptions): void;
  /**
   * Adds a job to a queue on commit, after the jobs of earlier calls.
   *
   * @param queue - The queue's prefix, with the transaction's `{tag}`.
   * @param value - The job.
   * @param options - `delay` is the number of seconds before the job can be claimed. Defaults to 0.
   * @throws {@link InvalidRequestError} if `queue` is not a well-formed string.
   * @example
   * t.enqueue('{order-7}/mails/', 'receipt');
   */
  enqueue(queue: string, value: Value, options?: { delay?: number | undefined }): void;
}

interface CounterOptions {
  min?: number;
  max?: number;
  ttl?: number | undefined;
}

interface Write<Value> extends WriteOptions, Omit<CounterOptions, 'ttl'> {
  op: 'put' | 'delete' | 'increment' | 'enqueue';
  key: string;
  value?: Value;
  delay?: number | undefined;
  by?: number;
}

interface ResponseBody {
  version?: string;
  rows: (JsonRow & { absent?: true })[];
}

const writeCall = { method: 'POST', target: '/v1/txn', field: 'rows' } as const;
const readCall = { ...writeCall, isRead: true };
const conflictPauseMs = 20;

/**
 * Runs `work` and then commits its writes atomically. If a key that it read has changed in the meantime,
 * `work` runs again, so it must have no other side effects.
 *
 * @param collection - The collection that contains the keys.
 * @param work - Reads and writes keys through the {@link Transaction}. All keys must share a `{tag}`.
 * @param options - Abort signal, and the timeout in milliseconds for all attempts together.
 * @returns The result of the run of `work` that committed.
 * @throws {@link ConflictError} if conflicts persist until the timeout, or a write's own condition is not
 *   met.
 * @throws {@link InvalidRequestError} with the code `hash-tag-mismatch` if the keys do not share a tag.
 * @throws {@link UnknownOutcomeError} if the transaction may or may not have committed, or may have deleted
 *   dependent keys without their owner.
 * @throws Any error that `work` throws, provided that its reads were consistent. Otherwise `work` runs again.
 * @example
 * await transaction(kv, async (t) => {
 *   if ((await t.get('{order-7}:state'))?.value !== 'open') return;
 *   t.put('{order-7}:state', 'paid');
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
  for (;;) {
    const attempt = new Attempt(store, known, callOptions);
    let outcome: { result: Result } | { error: unknown };
    try {
      outcome = { result: await work(attempt) };
    } catch (error) {
      outcome = { error };
    }
    try {
      await ('result' in outcome ? attempt.commit() : attempt.validateReads());
    } catch (error) {
      const pauseMs = Math.random() * conflictPauseMs;
      if (!(error instanceof ConflictError) || pauseMs >= remainingMs()) throw error;
      if (attempt.reads.size === 0) throw error;
      await sleep(pauseMs, signal);
      // Reread all keys atomically, so that the next run starts from a consistent snapshot.
      known = await readAll(store, attempt.reads, callOptions());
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
  private readonly writes = new Map<string, Write<Value>>();
  private readonly enqueues: Write<Value>[] = [];

  constructor(
    private readonly store: HttpCollection<Value>,
    private readonly known: Reads,
    private readonly callOptions: () => CallOptions,
  ) {}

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
    const fields = writeOptionsToJson(this.store, options);
    this.write({ op: 'put', key, value, ...fields });
    const { ttl, ...conditions } = fields;
    this.hasOwnConditions ||= ttl === 'keep' || Object.keys(conditions).length > 0;
  }

  delete(key: string): void {
    this.write({ op: 'delete', key });
  }

  increment(key: string, by = 1, options: CounterOptions = {}): void {
    this.write({ op: 'increment', key, by, ...options });
  }

  enqueue(queue: string, value: Value, { delay }: { delay?: number | undefined } = {}): void {
    this.store.keyTarget(queue);
    this.enqueues.push({ op: 'enqueue', key: queue, value, delay });
  }

  private write(write: Write<Value>): void {
    if (this.writes.has(write.key))
      throw invalidRequestError(`Cannot write ${JSON.stringify(write.key)} twice in one transaction`);
    this.store.keyTarget(write.key);
    this.writes.set(write.key, write);
  }

  /**
   * Checks that the transaction's reads form a consistent snapshot, and throws a `ConflictError` if a key has
   * changed since it was read. Failed reads are ignored. With fewer than two reads, no check is needed.
   */
  async validateReads(): Promise<void> {
    const results = await Promise.allSettled(this.conditions());
    const conditions = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (conditions.length < 2) return;
    await requestJson(this.store, { ...this.callOptions(), ...readCall, content: { if: conditions } });
  }

  private conditions(): Promise<{ key: string; version?: string; absent?: boolean }>[] {
    return [...this.reads].map(async ([key, read]) => {
      const version = (await read)?.version;
      return { key: this.store.prefix + key, ...(version === undefined ? { absent: true } : { version }) };
    });
  }

  /** Commits the writes. A read-only transaction still validates that its reads were consistent. */
  async commit(): Promise<void> {
    const { store, writes, enqueues } = this;
    const conditions = await Promise.all(this.conditions());
    if (writes.size + enqueues.length === 0) return this.validateReads();
    const operations = [];
    for (const { value, ...write } of [...writes.values(), ...enqueues]) {
      const hasValue = write.op === 'put' || write.op === 'enqueue';
      const row = hasValue ? await encodeRowValue(store, value as Value) : {};
      operations.push({ ...write, key: store.prefix + write.key, ...row });
    }
    const content = { if: conditions, do: operations };
    // A conflict does not prove that an earlier attempt of a deletion left all dependent keys in place.
    const hasDelete = operations.some(({ op }) => op === 'delete');
    const hasVersionCondition =
      !hasDelete && conditions.length > 0 && conditions.every((each) => 'version' in each);
    const call = { ...this.callOptions(), ...writeCall, content, hasVersionCondition };
    const keys = [...writes.keys()];
    await requestJsonWrite<ResponseBody>(store, keys, call, ({ version }) => keys.map(() => version));
  }
}

async function readAll(
  store: HttpCollection<unknown>,
  reads: Reads,
  callOptions: CallOptions,
): Promise<Reads> {
  const keys = [...reads.keys()];
  const content = { read: keys.map((key) => store.prefix + key) };
  const { rows } = await requestJson<ResponseBody>(store, { ...callOptions, ...readCall, content });
  const known: Reads = new Map();
  for (const [at, key] of keys.entries()) {
    const { absent = false, version = '', ...row } = rows[at] ?? { key, absent: true };
    known.set(key, Promise.resolve(absent ? undefined : { key, value: rowValueBytes(row), version }));
  }
  return known;
}

async function haveSameVersions(before: Reads, after: Reads): Promise<boolean> {
  for (const [key, read] of before) {
    if ((await read.catch(() => undefined))?.version !== (await after.get(key))?.version) return false;
  }
  return true;
}

/** `transaction`: reads and writes of keys with one `{tag}`, as if nobody else did anything meanwhile. */
import { bytes } from './codecs.js';
import type { Collection, Entry, WriteOptions } from './collection.js';
import { ConflictError, InvalidRequestError } from './errors.js';
import { ask, askToWrite, bytesIn, optionFieldsOf, rowOf, storeOf } from './json-call.js';
import type { Row } from './json-call.js';
import type { StoreCollection } from './store-collection.js';
import { pause } from './time-limit.js';
import { timeLeft } from './transport.js';
import type { CallOptions } from './transport.js';

/** All keys have the same `{tag}`, and each is written once at most. */
export interface Transaction<Value> {
  /** What is there, before anything that the transaction writes. */
  get(key: string): Promise<Entry<Value> | undefined>;
  /**
   * Writes a key when `work` has returned. As with `Collection.put`, the key becomes permanent unless `options`
   * has `ttl` or `with`; pass `{ ttl: 'keep' }` to preserve its expiry. If a condition in `options` is not met,
   * the transaction throws a `ConflictError`.
   */
  put(key: string, value: Value, options?: WriteOptions): void;
  delete(key: string): void;
  /** Adds to a counter. `ttl` is in seconds, and applies only if the counter is created. */
  increment(key: string, by?: number, options?: CounterOptions): void;
  /** Adds a job to a queue, behind those of earlier calls. It can be claimed after `delay` seconds. */
  append(queue: string, value: Value, options?: { delay?: number | undefined }): void;
}

interface CounterOptions {
  min?: number;
  max?: number;
  ttl?: number | undefined;
}

interface Write<Value> extends WriteOptions {
  op: 'put' | 'delete' | 'increment' | 'append';
  key: string;
  value?: Value;
  delay?: number | undefined;
  by?: number;
  min?: number;
  max?: number;
}

interface Answer {
  version?: string;
  rows: (Row & { absent?: true })[];
}

const target = '/v1/txn';
const readCall = { method: 'POST', isRead: true, target, field: 'rows' } as const;
const conflictPauseMs = 20;

/**
 * Runs `work`, and then writes all that it asked for, or nothing. If what it has read has changed meanwhile,
 * it runs once more, so it does nothing but this. Resolves to what it returned. An error thrown by `work` is
 * rethrown only if its reads were consistent with each other; otherwise `work` runs again.
 *
 *     await transaction(kv, async (t) => {
 *       if ((await t.get('{order-7}:state'))?.value !== 'open') return;
 *       t.put('{order-7}:state', 'paid');
 *     });
 */
export async function transaction<Value, Result>(
  collection: Collection<Value>,
  work: (t: Transaction<Value>) => Result | Promise<Result>,
  { signal, timeoutMs }: CallOptions = {},
): Promise<Result> {
  const store = storeOf(collection);
  const remainingMs = timeLeft(timeoutMs ?? store.transport.options.timeoutMs, false);
  const limits = () => ({ signal, timeoutMs: Math.max(0, remainingMs()) });
  let known: Reads = new Map();
  let unexplainedConflicts = 0;
  for (;;) {
    const attempt = new Attempt(store, known, limits);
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
      await pause(pauseMs, signal);
      // All at once, so that the next run sees them as they were together.
      known = await readAll(store, attempt.reads, limits());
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

/** Values stay encoded until `work` asks for them, so that a version is known even if its value is invalid. */
type Reads = Map<string, Promise<Entry<Uint8Array> | undefined>>;

class Attempt<Value> implements Transaction<Value> {
  readonly reads: Reads = new Map();
  /** Whether a write can cause a conflict although no key that was read has changed. */
  hasOwnConditions = false;
  private readonly writes = new Map<string, Write<Value>>();
  private readonly appends: Write<Value>[] = [];

  constructor(
    private readonly store: StoreCollection<Value>,
    private readonly known: Reads,
    private readonly limits: () => CallOptions,
  ) {}

  get(key: string): Promise<Entry<Value> | undefined> {
    if (this.writes.has(key)) throw invalid(`${JSON.stringify(key)} is read after it was written`);
    const { store } = this;
    const read =
      this.reads.get(key) ??
      this.known.get(key) ??
      store.collection('', bytes).get(key, { ...this.limits(), consistency: 'linearizable' });
    this.reads.set(key, read);
    const entry = read.then(
      async (found) => found && { ...found, value: await store.decoded(found.value, key) },
    );
    // `work` may await it later or never. A failed read is reported by `commit` in any case.
    entry.catch(() => undefined);
    return entry;
  }

  put(key: string, value: Value, options: WriteOptions = {}): void {
    const fields = optionFieldsOf(this.store, options);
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

  append(queue: string, value: Value, { delay }: { delay?: number | undefined } = {}): void {
    this.store.targetOf(queue);
    this.appends.push({ op: 'append', key: queue, value, delay });
  }

  private write(write: Write<Value>): void {
    if (this.writes.has(write.key)) throw invalid(`${JSON.stringify(write.key)} is written twice`);
    this.store.targetOf(write.key);
    this.writes.set(write.key, write);
  }

  /** Throws a `ConflictError` unless the reads that succeeded saw one state of the store. */
  async validateReads(): Promise<void> {
    const results = await Promise.allSettled(this.conditions());
    const conditions = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (conditions.length < 2) return;
    await ask(this.store, { ...this.limits(), ...readCall, content: { if: conditions } });
  }

  private conditions(): Promise<{ key: string; version?: string; absent?: boolean }>[] {
    return [...this.reads].map(async ([key, read]) => {
      const version = (await read)?.version;
      return { key: this.store.prefix + key, ...(version === undefined ? { absent: true } : { version }) };
    });
  }

  /** Also what only reads is checked, so that it has seen what was there together. */
  async commit(): Promise<void> {
    const { store, writes, appends } = this;
    const conditions = await Promise.all(this.conditions());
    if (writes.size + appends.length === 0) return this.validateReads();
    const operations = [];
    for (const { value, ...write } of [...writes.values(), ...appends]) {
      const hasValue = write.op === 'put' || write.op === 'append';
      const row = hasValue ? await rowOf(store, value as Value) : {};
      operations.push({ ...write, key: store.prefix + write.key, ...row });
    }
    const content = { if: conditions, do: operations };
    const namesVersion = conditions.length > 0 && conditions.every((condition) => 'version' in condition);
    const call = { ...this.limits(), method: 'POST', target, content, namesVersion, field: 'rows' } as const;
    const keys = [...writes.keys()];
    await askToWrite<Answer>(store, keys, call, ({ version }) => keys.map(() => version));
  }
}

async function readAll(store: StoreCollection<unknown>, reads: Reads, limits: CallOptions): Promise<Reads> {
  const keys = [...reads.keys()];
  const content = { read: keys.map((key) => store.prefix + key) };
  const { rows } = await ask<Answer>(store, { ...limits, ...readCall, content });
  const known: Reads = new Map();
  for (const [at, key] of keys.entries()) {
    const { absent = false, version = '', ...row } = rows[at] ?? { key, absent: true };
    known.set(key, Promise.resolve(absent ? undefined : { key, value: bytesIn(row), version }));
  }
  return known;
}

async function haveSameVersions(before: Reads, after: Reads): Promise<boolean> {
  for (const [key, read] of before) {
    if ((await read.catch(() => undefined))?.version !== (await after.get(key))?.version) return false;
  }
  return true;
}

function invalid(message: string): InvalidRequestError {
  return new InvalidRequestError(message, { code: 'malformed-request', applied: 'nothing' });
}

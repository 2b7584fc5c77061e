/** One run of a transaction's callback: its reads, conditions and buffered writes. All keys are full keys. */
import type { Entry, WriteOptions } from '../collection.js';
import { InvalidRequestError, OutOfBoundsError, invalidRequestError } from '../errors.js';
import type { HttpCollection } from '../http-collection.js';
import { sendTransaction, type Condition } from '../operations/transaction-request.js';
import { rowValueBytes } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';
import {
  combineWrites,
  evaluateWrites,
  unmetConditionError,
  type BufferedWrite,
  type CombinedWrite,
} from './transaction-writes.js';

export type Outcome<Result> = { result: Result } | { error: unknown };

/**
 * The reads of a transaction, by key. Values are kept encoded, so that a key's version is known even if its
 * value cannot be decoded.
 */
export type Reads = Map<string, Promise<Entry<Uint8Array> | undefined>>;

interface PreparedWrite extends CombinedWrite {
  key: string;
  writes: readonly BufferedWrite[];
}

/** The version of a value that the transaction has written. */
const uncommitted = 'uncommitted';

export class Attempt {
  readonly reads: Reads = new Map();
  private readonly checks: Condition[] = [];
  private readonly writes = new Map<string, BufferedWrite[]>();
  private readonly enqueues: [queue: string, writes: BufferedWrite[]][] = [];
  private keepsTtl = false;
  private hasReturned = false;
  /** The value of `performance.now()` when the last commit or validation was sent, or Infinity before that. */
  sentAt = Infinity;

  /** @param root - The collection of all keys. */
  constructor(
    readonly root: HttpCollection<Uint8Array>,
    private readonly known: Reads,
    private readonly callOptions: () => CallOptions,
  ) {}

  get hasWrites(): boolean {
    return this.writes.size + this.enqueues.length > 0;
  }

  /** Whether a conflict can have another cause than a change to a key that the callback has read. */
  get hasOwnConditions(): boolean {
    return this.keepsTtl || this.checks.length > 0;
  }

  /** Reads a key as it is after the writes so far. */
  async get(key: string): Promise<Entry<Uint8Array> | undefined> {
    const writes = this.writes.get(key);
    if (writes === undefined) return this.readStored(key);
    const { operation } = await evaluateWrites(key, writes, () => this.readStored(key));
    return operation.op === 'put'
      ? { key, value: rowValueBytes(operation), version: uncommitted }
      : undefined;
  }

  private readStored(key: string): Promise<Entry<Uint8Array> | undefined> {
    const read =
      this.reads.get(key) ??
      this.known.get(key) ??
      this.root.get(key, { ...this.callOptions(), consistency: 'linearizable' });
    this.reads.set(key, read);
    return read;
  }

  /** Requires a stored version, or that the key exists (`*`) or is absent (null) after the writes so far. */
  check(key: string, version: string | null): void {
    this.requireOpen(key);
    const last = this.writes.get(key)?.at(-1);
    if (last !== undefined && [null, '*', uncommitted].includes(version)) {
      if ((last.operation.op === 'delete') !== (version === null)) throw unmetConditionError(key);
    } else {
      this.checks.push(conditionOf(key, version));
    }
  }

  write(key: string, write: BufferedWrite, { ifAbsent, ifMatch }: WriteOptions = {}): void {
    // A failure to encode the value is reported by the commit.
    write.row?.catch(() => undefined);
    this.requireOpen(key);
    if (ifAbsent === true) this.check(key, null);
    if (ifMatch !== undefined) this.check(key, ifMatch);
    this.keepsTtl ||= write.operation.ttl === 'keep';
    if (write.operation.op === 'enqueue') this.enqueues.push([key, [write]]);
    // The list is copied, so that a read in progress does not see later writes.
    else this.writes.set(key, [...(this.writes.get(key) ?? []), write]);
  }

  /** Throws if the key is invalid, or if the commit has already started. */
  private requireOpen(key: string): void {
    if (this.hasReturned)
      throw invalidRequestError(
        `Cannot use ${JSON.stringify(key)} after the transaction callback has returned; add a missing await`,
      );
    this.root.keyTarget(key);
  }

  /**
   * Runs `work` and commits its writes. Returns its result or error only if its reads were consistent, and
   * otherwise throws a `ConflictError`.
   */
  async run<Result>(
    work: () => Result | Promise<Result>,
    idempotencyKey: string | undefined,
  ): Promise<Outcome<Result>> {
    let result: Result;
    const prepared: PreparedWrite[] = [];
    try {
      result = await work();
      this.hasReturned = true;
      for (const [key, writes] of [...this.writes, ...this.enqueues])
        prepared.push({ key, writes, ...(await combineWrites(key, writes, () => this.readStored(key))) });
    } catch (error) {
      await this.validateReads();
      return { error };
    }
    try {
      await this.commit(prepared, idempotencyKey);
    } catch (error) {
      // The callback can cause these errors by computing its writes from inconsistent reads.
      if (error instanceof InvalidRequestError || error instanceof OutOfBoundsError)
        await this.validateReads();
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
    const results = await Promise.allSettled(this.readConditions());
    const conditions = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (conditions.length < 2) return;
    this.sentAt = performance.now();
    await sendTransaction(this.root, { ...this.callOptions(), content: { if: conditions } });
  }

  private readConditions(): Promise<Condition>[] {
    return [...this.reads].map(async ([key, read]) => conditionOf(key, (await read)?.version ?? null));
  }

  /** Commits the writes. A read-only transaction still validates that its reads were consistent. */
  private async commit(
    prepared: readonly PreparedWrite[],
    idempotencyKey: string | undefined,
  ): Promise<void> {
    const all = [...(await Promise.all(this.readConditions())), ...this.checks];
    // A check often repeats the condition of a read, and the server limits their number.
    const conditions = [...new Map(all.map((each) => [JSON.stringify(each), each])).values()];
    if (prepared.length + this.checks.length === 0) return this.validateReads();
    this.sentAt = performance.now();
    const { versions, incrementResults, enqueued } = await sendTransaction(this.root, {
      ...this.callOptions(),
      content: { if: conditions, do: prepared.map(({ key, operation }) => ({ ...operation, key })) },
      // A conflict does not rule out an earlier attempt if the unmet condition can be met again later.
      hasVersionCondition:
        !this.keepsTtl && conditions.length > 0 && conditions.every((each) => 'version' in each),
      idempotencyKey,
    });
    for (const [index, { key, writes, operation, values }] of prepared.entries()) {
      const writtenKey = operation.op === 'enqueue' ? enqueued?.shift() : key;
      const base = operation.op === 'increment' ? incrementResults?.shift() : 0;
      const version = operation.op === 'delete' ? uncommitted : (versions?.[index] ?? undefined);
      for (const [at, { onCommit }] of writes.entries())
        onCommit?.(writtenKey, version, base === undefined ? undefined : base + (values[at] ?? 0));
    }
  }
}

function conditionOf(key: string, version: string | null): Condition {
  if (version === null) return { key, absent: true };
  return version === '*' ? { key, exists: true } : { key, version };
}

/**
 * Evaluates transactions on one partition. The primary uses its latest state, including uncommitted writes,
 * so concurrent writes never force a retry. All changes go into one log entry and are therefore committed
 * atomically.
 */
import { findKeyChange, maxStoredResultBytes } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { clockTickPlaceholderKey } from '../../protocol/model/expiry.js';
import type { Row, Version } from '../../protocol/model/operation.js';
import { keyStringToBytes, claimSecondsMax, jobKey } from '../../protocol/model/queue.js';
import {
  encodeTransactionResult,
  maxResultValueBytes,
  type Transaction,
  type TransactionOperation,
  type TransactionResult,
  type TransactionRow,
} from '../../protocol/model/transaction.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { latestUnappliedSeq, type LeaderState } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import {
  expireKeyIfDue,
  buildTtlChanges,
  isSameVersion,
  preserveExpiry,
  remainingTtlMs,
  remainingTtlMsFromChanges,
  buildDeleteChange,
  type TransactionContext,
  emptyValueBytes,
  type Change,
} from './ttl-operations.js';
import {
  enqueueJob,
  claimJob,
  deferJob,
  delayWrittenJob,
  exceedsEntrySize,
  redriveJob,
  releaseJob,
  renewClaim,
  type JobChanges,
} from './queue-operations.js';

/** The table rows that a transaction needs, by `toKeyString`. Null means that the key is not in the table. */
export type StoredRowsByKey = ReadonlyMap<string, Row | null>;

/** The changes and the encoded result of an evaluated transaction. */
export interface EvaluatedTransaction {
  changes: Change[];
  result: Uint8Array;
  /**
   * A smaller version of `result` to store with the idempotency key and return if the client retries. It
   * omits the values of queue jobs. If it is still too large, it omits rows too. Absent if the full result is
   * stored.
   */
  kept?: Uint8Array;
  /**
   * The highest position among the unapplied log entries that the transaction has read, or 0 if it read none.
   * A response must wait until this position is committed.
   */
  needSeq: number;
  /** Number of jobs that the changes move to a dead-letter queue. */
  deadLettered?: number;
}

/**
 * Matches the stored value of a counter. A trailing newline is allowed, because the value may have been
 * written with `echo` or an editor.
 */
const integerPattern = /^-?\d{1,16}(?:\r?\n)?$/;

/**
 * Evaluates a transaction against the latest state of its partition.
 *
 * @param headOnly - Omits the values of the returned rows (see `WriteOperation.headOnly`).
 */
export function evaluateTransaction(
  replica: Replica,
  leader: LeaderState,
  transaction: Transaction,
  stored: StoredRowsByKey,
  evaluation: TransactionContext,
  headOnly = false,
): EvaluatedTransaction {
  const state = new CurrentState(replica, leader, stored, evaluation, transaction.operations, headOnly);
  const refused = (outcome: TransactionResult['outcome'], keys: readonly Uint8Array[]) => {
    const rows = state.rowsOf(keys) ?? [];
    const result = encodeTransactionResult({ outcome, numbers: [], rows });
    return { changes: [], result, needSeq: state.newestSeq };
  };
  const { conditions, operations, reads } = transaction;
  if (!conditionsAreMet(conditions, state))
    return refused(
      'condition',
      conditions.map(({ key }) => key),
    );
  const performed = performOperations(operations, state);
  if ('outcome' in performed) return refused(performed.outcome, performed.keys);
  const rows = state.rowsOf(reads);
  if (rows === null) return refused('tooLarge', []);
  const { changes, numbers, jobs, deadLettered } = performed;
  const { result, kept } = encodeOutput({ numbers, jobs, rows });
  return { changes, result, kept, needSeq: state.newestSeq, deadLettered };
}

export function conditionsAreMet(conditions: Transaction['conditions'], state: CurrentState): boolean {
  return conditions.every(({ key, version, exists }) => {
    const current = state.of(key)?.version ?? null;
    return exists === (version === null ? current !== null : isSameVersion(current, version));
  });
}

/** The data that a successful transaction returns. */
export interface TransactionOutput {
  numbers: number[];
  /** The jobs that its operations have enqueued, claimed or moved. */
  jobs: TransactionRow[];
  rows: TransactionRow[];
}

type PerformedOperations = Omit<TransactionOutput, 'rows'> & { changes: Change[]; deadLettered: number };

/** The first operation that failed, and the keys whose rows the client may see. */
interface FailedOperation {
  index: number;
  outcome: Rejection;
  keys: Uint8Array[];
}

/** Computes the changes of a transaction's operations, in order. */
export function performOperations(
  operations: readonly TransactionOperation[],
  state: CurrentState,
): PerformedOperations | FailedOperation {
  const changes: Change[] = [];
  const numbers: number[] = [];
  const jobs: TransactionRow[] = [];
  let deadLettered = 0;
  for (const [index, operation] of operations.entries()) {
    const done = perform(operation, state);
    if (typeof done === 'string') return { index, outcome: done, keys: [operation.key] };
    // A skipped release is still due, and a later entry will perform it.
    if (operation.type === 'release' && exceedsEntrySize(changes, done.changes)) continue;
    if (done.number !== undefined) numbers.push(done.number);
    if (done.numbers !== undefined) numbers.push(...done.numbers);
    if (done.row !== undefined) jobs.push(done.row);
    if (done.isDeadLettered === true) deadLettered += 1;
    changes.push(...done.changes);
    state.record(done.changes);
  }
  return { changes, numbers, jobs, deadLettered };
}

/** Encodes the result of a successful transaction, for the response and for retries. */
export function encodeOutput(
  { numbers, jobs, rows }: TransactionOutput,
  commit?: TransactionResult['commit'],
): Pick<EvaluatedTransaction, 'result' | 'kept'> {
  const resultWith = (returned: TransactionRow[]) =>
    encodeTransactionResult({ outcome: 'done', numbers, rows: returned, commit });
  const result = resultWith([...jobs, ...rows]);
  if (jobs.length === 0 && result.length <= maxStoredResultBytes) return { result };
  // The value of a job is stored under its key. If the result is still too large to be stored for retries,
  // the reads are dropped first, then the job keys. The numbers and `commit` always fit.
  const jobKeys = jobs.map((job) => ({ ...job, value: emptyValueBytes }));
  let kept = resultWith([...jobKeys, ...rows]);
  if (kept.length > maxStoredResultBytes) kept = resultWith(jobKeys);
  if (kept.length > maxStoredResultBytes) kept = resultWith([]);
  return { result, kept };
}

type Rejection = 'condition' | 'notNumber' | 'outOfBounds';

interface Performed extends JobChanges {
  numbers?: number[];
}

function perform(operation: TransactionOperation, state: CurrentState): Performed | Rejection {
  const { key, type, by, contentType, value } = operation;
  const current = state.of(key);
  const created = current === null;
  switch (type) {
    case 'put':
      return { changes: [{ kind: 'put', created, key, contentType, value }] };
    case 'delete':
      return { changes: current === null ? [] : [buildDeleteChange(key)] };
    case 'increment': {
      const number = incremented(operation, current);
      if (typeof number === 'string') return number;
      const digits = keyStringToBytes(String(number));
      const kept = current?.contentType ?? contentType;
      const change: Change = { kind: 'put', created, key, contentType: kept, value: digits };
      return { changes: [change, ...preserveExpiry(key, state)], number };
    }
    case 'limit':
      return { changes: limit(operation, state) };
    case 'expire':
      return state.pending(key) === undefined ? renew(operation, state) : setTtl(operation, state);
    case 'keep':
    case 'left': {
      if (type === 'keep' && current === null) return 'condition';
      const changes = type === 'keep' ? preserveExpiry(key, state) : [];
      return { changes, number: remainingTtlMs(key, state) };
    }
    case 'end':
      return { changes: expireKeyIfDue(key, by, state) };
    case 'append':
      return enqueueJob(operation, state.nextJobKey(key), state);
    case 'claim': {
      const job = state.freeJob(key);
      return job === null ? { changes: [] } : claimJob(operation, job, state);
    }
    case 'defer':
      return state.pending(key) === undefined
        ? deferJob(operation, state)
        : delayWrittenJob(operation, state);
    case 'release':
      return releaseJob(operation, state);
    case 'redrive':
      return redriveJob(key, state) ?? 'condition';
    case 'checkpointClock':
      return { changes: [buildDeleteChange(clockTickPlaceholderKey)] };
  }
}

/** Sets the TTL of a key that an earlier operation of the transaction has written. */
function setTtl({ key, by }: TransactionOperation, state: CurrentState): Performed {
  return { changes: buildTtlChanges(key, by, state.evaluation.version, state) };
}

/** Extends the claim of a job, or else the TTL of a key. Fails if the key has neither. */
function renew({ key, by }: TransactionOperation, state: CurrentState): Performed | 'condition' {
  const current = state.of(key);
  if (current === null) return 'condition';
  const { evaluation } = state;
  const claimed = renewClaim(key, Math.min(by, claimSecondsMax * 1_000), state);
  if (claimed !== null) return { changes: claimed, number: remainingTtlMsFromChanges(claimed, evaluation) };
  if (remainingTtlMs(key, state) < 0 && isRuleEnabled('renewal-only-extends')) return 'condition';
  const changes = buildTtlChanges(key, by, current.version, state);
  return { changes, numbers: [-1, remainingTtlMsFromChanges(changes, evaluation)] };
}

/** Sets the TTL of a counter that the transaction creates. An existing counter keeps its expiry. */
function limit({ key, by }: TransactionOperation, state: CurrentState): Change[] {
  if (state.pending(key)?.created !== true) return [];
  return buildTtlChanges(key, by, state.evaluation.version, state);
}

/** Returns the incremented value, or the reason why the increment fails. */
function incremented({ by, min, max }: TransactionOperation, current: Row | null): number | Rejection {
  const text = current === null ? '0' : String.fromCharCode(...current.value.subarray(0, 20));
  const number = integerPattern.test(text) ? Number(text) : NaN;
  if (!Number.isSafeInteger(number)) return 'notNumber';
  const sum = number + by;
  const isWithin = Number.isSafeInteger(sum) && sum >= (min ?? -Infinity) && sum <= (max ?? Infinity);
  return isWithin ? sum : 'outOfBounds';
}

/** The state of each key as of the latest log entry. */
export class CurrentState {
  newestSeq = 0;
  private names: ReadonlySet<string> | undefined;
  private readonly changes = new Map<string, Change>();
  /** The job number that this transaction last assigned in each queue, by queue name. */
  private readonly jobNumbers = new Map<string, number>();

  constructor(
    private readonly replica: Replica,
    private readonly leader: LeaderState,
    private readonly stored: StoredRowsByKey,
    readonly evaluation: TransactionContext,
    private readonly operations: readonly TransactionOperation[],
    readonly headOnly = false,
  ) {}

  /** Records the changes of an operation, so that later operations of the transaction can find them. */
  record(changes: readonly Change[]): void {
    for (const change of changes) this.changes.set(toKeyString(change.key), change);
  }

  /** Returns the change that an earlier operation of the transaction made to a key. */
  pending(key: Uint8Array): Change | undefined {
    return this.changes.get(toKeyString(key));
  }

  /**
   * Returns whether a generated key cannot be used, because an operation of the transaction has this key or a
   * cross-partition transaction has locked it.
   */
  isReserved(text: string): boolean {
    this.names ??= new Set(this.operations.map(({ key }) => toKeyString(key)));
    return this.names.has(text) || this.leader.locks?.isLocked(text) === true;
  }

  of(key: Uint8Array): Row | null {
    const text = toKeyString(key);
    const through = isRuleEnabled('txn-sees-in-flight') ? Infinity : this.replica.log.commitSeq;
    const seq = latestUnappliedSeq(this.leader, text, through);
    if (seq === null) return this.stored.get(text) ?? null;
    this.newestSeq = Math.max(this.newestSeq, seq);
    const entry = this.replica.log.unappliedAt(seq);
    const { kind, version, contentType, value } = findKeyChange(entry, text);
    return kind === 'delete' ? null : { version, contentType, value };
  }

  /** Returns the oldest unclaimed job of a queue, or null if there is none. */
  freeJob(queue: Uint8Array): Uint8Array | null {
    // The result depends on the whole log, because any entry may have claimed or deleted a job.
    this.newestSeq = this.replica.log.lastSeq;
    const first = this.leader.queues?.of(toKeyString(queue)).first;
    return first === undefined ? null : keyStringToBytes(first);
  }

  /**
   * Generates the key for a new job at the end of a queue. The key sorts after all existing jobs, including
   * those added earlier in this transaction.
   */
  nextJobKey(queue: Uint8Array): Uint8Array {
    const { version } = this.evaluation;
    const name = toKeyString(queue);
    const last = this.jobNumbers.get(name) ?? this.leader.queues?.tails.of(name) ?? 0;
    let number = Math.max(version.seq, last + 1);
    // Job keys are predictable, so another operation or transaction may name this one.
    while (this.isReserved(toKeyString(jobKey(queue, version, number - 1)))) number += 1;
    this.jobNumbers.set(name, number);
    return jobKey(queue, version, number - 1);
  }

  /**
   * Returns the rows of `keys`, or null if their values exceed the result size limit. The first row is exempt
   * from the limit.
   */
  rowsOf(keys: readonly Uint8Array[]): TransactionRow[] | null {
    const rows: TransactionRow[] = [];
    let bytes = 0;
    for (const key of keys) {
      const row = this.rowOf(key);
      bytes += row.value.length;
      if (bytes > maxResultValueBytes && rows.length > 0) return null;
      rows.push(row);
    }
    return rows;
  }

  private rowOf(key: Uint8Array): TransactionRow {
    const row = this.of(key);
    const version: Version | null = row?.version ?? null;
    if (row === null || this.headOnly) return { key, version, contentType: '', value: emptyValueBytes };
    return { key, version, contentType: row.contentType, value: row.value };
  }
}

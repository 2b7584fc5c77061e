/**
 * Several operations of one partition at once: the primary looks at its newest state, writes in flight
 * included, so that nobody has to try again because of them, and makes one entry of all changes. So they are
 * committed together, or not at all.
 */
import { changeOf, packChanges } from '../../protocol/entry-changes.js';
import type { EntryChange } from '../../protocol/entry-changes.js';
import { keyText } from '../../protocol/entry.js';
import { clockKey, deadlineKey, parseDeadline } from '../../protocol/expiry.js';
import type { Row, Version } from '../../protocol/operation.js';
import { bytesOfKeyText, claimSecondsMax } from '../../protocol/queue.js';
import { markKey } from '../../protocol/ties.js';
import { encodeResult, resultValuesMax } from '../../protocol/transaction.js';
import type {
  Transaction,
  TransactionOperation,
  TransactionResult,
  TransactionRow,
} from '../../protocol/transaction.js';
import { assert } from '../../assert.js';
import { holds } from '../../rules.js';
import type { Leader } from '../state/leader.js';
import { newestUnapplied } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import { endIfDue, expireAfter, isSameVersion, keepDeadline, msLeft, remove } from './expiring.js';
import type { Moment } from './expiring.js';
import { append, claim, isTooMuch, release, renewClaim } from './jobs.js';
import type { JobChanges } from './jobs.js';
import { close, endTied, isClosed, isOwner, tie } from './ties.js';
import type { Owner } from './ties.js';

/** What the table shows, by the text of the key. */
export type StoredRows = ReadonlyMap<string, Row | null>;

type Change = Omit<EntryChange, 'version'>;

export interface Evaluated {
  changes: Change[];
  result: Uint8Array;
  /** Of that, what repetitions of the request are told. */
  kept?: Uint8Array;
  /** The newest entry that it was evaluated against; 0 for none. */
  needSeq: number;
  /** Not empty: nothing is changed until what is tied to them has ended. */
  owners?: readonly Owner[];
}

const noValue = new Uint8Array(0);
const wholeNumber = /^-?\d{1,16}$/;

export function evaluate(
  replica: Replica,
  leader: Leader,
  transaction: Transaction,
  stored: StoredRows,
  moment: Moment,
): Evaluated {
  const state = new CurrentState(replica, leader, stored, transaction.operations);
  const refused = (outcome: TransactionResult['outcome'], keys: readonly Uint8Array[]) => {
    const rows = state.rowsOf(keys) ?? [];
    return { changes: [], result: encodeResult({ outcome, numbers: [], rows }), needSeq: state.newestSeq };
  };
  const { conditions, operations, reads } = transaction;
  const isMet = ({ key, version, exists }: Transaction['conditions'][number]) => {
    const current = state.of(key)?.version ?? null;
    return version === null ? exists === (current !== null) : isSameVersion(current, version);
  };
  const conditionKeys = conditions.map(({ key }) => key);
  if (!conditions.every(isMet)) return refused('condition', conditionKeys);
  const changes: Change[] = [];
  const numbers: number[] = [];
  const jobs: TransactionRow[] = [];
  for (const operation of operations) {
    const done = perform(operation, state, changes, moment);
    // A dependent key can be written without permission to read it, so its row is not returned.
    if (typeof done === 'string') return refused(done, done === 'noOwner' ? [] : [operation.key]);
    // What is left out is still due, and ends with another entry.
    if (operation.type === 'release' && isTooMuch(changes, done.changes)) continue;
    if (done.number !== undefined) numbers.push(done.number);
    if (done.row !== undefined) jobs.push(done.row);
    changes.push(...done.changes);
  }
  const { owners } = state;
  if (owners.length > 0) return { changes: [], result: noValue, needSeq: state.newestSeq, owners };
  const rows = state.rowsOf(reads);
  if (rows === null) return refused('tooLarge', []);
  const resultWith = (made: TransactionRow[]) =>
    encodeResult({ outcome: 'done', numbers, rows: [...made, ...rows] });
  const evaluated = { changes, result: resultWith(jobs), needSeq: state.newestSeq };
  if (jobs.length === 0) return evaluated;
  // The value lies under the job's key.
  return { ...evaluated, kept: resultWith(jobs.map((job) => ({ ...job, value: noValue }))) };
}

interface Performed extends JobChanges {
  number?: number;
}

/** `before`: what the operations before it change. */
function perform(
  operation: TransactionOperation,
  state: CurrentState,
  before: readonly Change[],
  moment: Moment,
): Performed | Exclude<TransactionResult['outcome'], 'done'> {
  const { key, type, by, contentType, value } = operation;
  const current = state.of(key);
  const put = { kind: 'put', created: current === null, key } as const;
  switch (type) {
    case 'put':
      return { changes: [{ ...put, contentType, value }] };
    case 'delete':
      if (current === null) return { changes: [] };
      state.holdIfTied(key, current, null);
      return { changes: [{ kind: 'delete', created: false, key, contentType: '', value: noValue }] };
    case 'increment': {
      const number = incremented(operation, current);
      if (typeof number === 'string') return number;
      const change = { ...put, contentType: current?.contentType ?? contentType, value: textOf(number) };
      return { changes: [change, ...keepDeadline(key, current, state.of(deadlineKey(key)), moment)], number };
    }
    case 'limit':
      return { changes: limit(operation, state, before, moment) };
    case 'expire':
      return setTtl(operation, state, before, moment);
    case 'keep':
    case 'left': {
      const hidden = state.of(deadlineKey(key));
      const changes = type === 'keep' ? keepDeadline(key, current, hidden, moment) : [];
      return { changes, number: msLeft(current, hidden, moment) };
    }
    case 'end': {
      const changes = endIfDue(key, by, current, state.of(deadlineKey(key)), moment);
      if (changes.some((change) => change.key === key)) state.holdIfTied(key, current, by);
      return { changes };
    }
    case 'tie': {
      const changes = tie(key, value, (name) => state.of(name), moment);
      return changes === null ? 'noOwner' : { changes };
    }
    case 'endTied':
      return { changes: endTied(key, value, current, state.of(deadlineKey(key))) };
    case 'close': {
      const changes = close(key, by, current, state.of(deadlineKey(key)), moment);
      return changes === null ? 'condition' : { changes };
    }
    case 'append':
      return append(operation, state.lastJobNumber(key), moment, (job) => state.isNamed(job));
    case 'claim': {
      const job = state.freeJob(key);
      return job === null ? { changes: [] } : claim(job, by, state, moment);
    }
    case 'defer':
      // Whoever held it does not know the new version.
      return { changes: current === null ? [] : claim(key, by, state, moment).changes };
    case 'release':
      return { changes: release(key, by, state, moment) };
    case 'checkpointClock':
      return { changes: [remove(clockKey)] };
  }
}

/** Sets the TTL of a key, or extends the claim if the key is a claimed job. */
function setTtl(
  { key, by }: TransactionOperation,
  state: CurrentState,
  before: readonly Change[],
  moment: Moment,
): Performed | 'condition' {
  const current = state.of(key);
  const isWritten = writtenBefore(key, before) !== undefined;
  const heldMs = Math.min(by, claimSecondsMax * 1_000);
  const claimed = isWritten ? null : renewClaim(key, heldMs, current, state, moment);
  if (claimed !== null) return { changes: claimed, number: heldMs };
  const version = isWritten ? moment.version : current?.version;
  const hidden = state.of(deadlineKey(key));
  const isEnding = isClosed(current, hidden);
  if (version === undefined || (isEnding && !isWritten)) return 'condition';
  if (isEnding) state.holdIfTied(key, current, parseDeadline(hidden?.value ?? noValue).at);
  return { changes: expireAfter(key, by, version, hidden, moment) };
}

/** Only what is made now gets a time: a number that others count on keeps the one that it has. */
function limit(
  { key, by }: TransactionOperation,
  state: CurrentState,
  before: readonly Change[],
  moment: Moment,
): Change[] {
  if (writtenBefore(key, before)?.created !== true) return [];
  return expireAfter(key, by, moment.version, state.of(deadlineKey(key)), moment);
}

function writtenBefore(key: Uint8Array, before: readonly Change[]): Change | undefined {
  return before.find((change) => change.kind === 'put' && keyText(change.key) === keyText(key));
}

export function packed({
  changes,
  result,
  kept = result,
}: Pick<Evaluated, 'changes' | 'result' | 'kept'>): Uint8Array {
  return packChanges(changes, kept);
}

/** A key that is to be deleted, if others are tied to it. */
export function ownersAt(
  { replica, leader, stored }: { replica: Replica; leader: Leader; stored: StoredRows },
  key: Uint8Array,
  current: Version,
): readonly Owner[] {
  const state = new CurrentState(replica, leader, stored);
  state.holdIfTied(key, { version: current }, null);
  return state.owners;
}

/** The new number, or why there is none. */
function incremented(
  { by, min, max }: TransactionOperation,
  current: Row | null,
): number | 'notNumber' | 'outOfBounds' {
  const text = current === null ? '0' : String.fromCharCode(...current.value.subarray(0, 20));
  const number = wholeNumber.test(text) ? Number(text) : NaN;
  if (!Number.isSafeInteger(number)) return 'notNumber';
  const sum = number + by;
  const isWithin = Number.isSafeInteger(sum) && sum >= (min ?? -Infinity) && sum <= (max ?? Infinity);
  return isWithin ? sum : 'outOfBounds';
}

function textOf(number: number): Uint8Array {
  return Uint8Array.from(String(number), (digit) => digit.charCodeAt(0));
}

/** Each key as the newest entry of the log leaves it. */
class CurrentState {
  newestSeq = 0;
  /** Keys that were to end, and others are tied to them. */
  readonly owners: Owner[] = [];
  private names: ReadonlySet<string> | undefined;

  constructor(
    private readonly replica: Replica,
    private readonly leader: Leader,
    private readonly stored: StoredRows,
    private readonly operations: readonly TransactionOperation[] = [],
  ) {}

  /** Returns whether an operation of the transaction names a key. */
  isNamed(text: string): boolean {
    this.names ??= new Set(this.operations.map(({ key }) => keyText(key)));
    return this.names.has(text);
  }

  of(key: Uint8Array): Row | null {
    const text = keyText(key);
    const through = holds('txn-sees-in-flight') ? Infinity : this.replica.log.commitSeq;
    const seq = newestUnapplied(this.leader, text, through);
    if (seq === null) return this.stored.get(text) ?? null;
    this.newestSeq = Math.max(this.newestSeq, seq);
    const entry = this.replica.log.entryAt(seq);
    assert(entry !== undefined, 'what the table does not show is in memory');
    const { kind, version, contentType, value } = changeOf(entry, text);
    return kind === 'delete' ? null : { version, contentType, value };
  }

  /** The oldest of a queue; null if somebody holds each. */
  freeJob(queue: Uint8Array): Uint8Array | null {
    // Each entry may have taken one away.
    this.newestSeq = this.replica.log.lastSeq;
    const first = this.leader.queues?.of(keyText(queue)).first;
    return first === undefined ? null : bytesOfKeyText(first);
  }

  /** Returns an upper bound for the job numbers in a queue. */
  lastJobNumber(queue: Uint8Array): number {
    return this.leader.queues?.tails.of(keyText(queue)) ?? 0;
  }

  holdIfTied(key: Uint8Array, current: Pick<Row, 'version'> | null, dueAt: number | null): void {
    // Where nobody needs to know the version, another one stands for it.
    const version = current === null || current.version.epoch === 0 ? null : current.version;
    if (isOwner(this.of(markKey(key)))) this.owners.push({ key, version, dueAt });
  }

  /** Null if their values are too large to be told together; one alone never is. */
  rowsOf(keys: readonly Uint8Array[]): TransactionRow[] | null {
    const rows: TransactionRow[] = [];
    let bytes = 0;
    for (const key of keys) {
      const row = this.rowOf(key);
      bytes += row.value.length;
      if (bytes > resultValuesMax && rows.length > 0) return null;
      rows.push(row);
    }
    return rows;
  }

  private rowOf(key: Uint8Array): TransactionRow {
    const row = this.of(key);
    const version: Version | null = row?.version ?? null;
    return { key, version, contentType: row?.contentType ?? '', value: row?.value ?? noValue };
  }
}

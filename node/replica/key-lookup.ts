/**
 * Loads the stored state that an operation needs. The state machine's caches are checked first, because a
 * table lookup costs more than all other work that a primary does for an operation.
 */
import { valueBytesUpperBound } from '../../core/limits.js';
import type { ReadOperation, Row, Version, WriteOperation } from '../../core/protocol/model/operation.js';
import { findKeyChange } from '../../core/protocol/wire/log-entry-changes.js';
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import { expiryRecordKey, isInternalKey } from '../../core/protocol/model/expiry.js';
import { jobClaimRecordKey, claimRecordRange } from '../../core/protocol/model/queue.js';
import { keysToAttachDependent, dependentsMarkerKey } from '../../core/protocol/model/dependent-keys.js';
import {
  keysReadByJobOperation,
  transactionReadSet,
  transactionKeys,
  tryDecodeTransaction,
  type Transaction,
} from '../../core/protocol/model/transaction.js';
import { partitionOf } from '../../core/ring/hash.js';
import type { ReplicaStateMachine } from '../../core/replication/replica-state-machine.js';
import type { StoredRowsByKey } from '../../core/replication/primary/transactions.js';
import { latestUnappliedSeq } from '../../core/replication/state/leader.js';
import type { KeyValueTable } from '../ports.js';
import { jobAttemptCountKey } from '../../core/protocol/model/job-records.js';

/**
 * Maximum total size of the stored values that one client transaction may load, in bytes. They are loaded
 * synchronously, which blocks the event loop.
 */
const loadedBytesMax = 128 * 1024 * 1024;
const noValue = new Uint8Array(0);
/** Placeholder version, used when only the existence of a row matters. */
const placeholderVersion: Version = { epoch: 0, seq: 0 };
/** Types of transaction operations that do not need to load the current value of their key. */
const ignoresValue: ReadonlySet<string> = new Set(['put', 'expire', 'keep', 'tie']);

export class KeyLookup {
  private readonly queues: QueueLookup;

  constructor(
    private readonly table: KeyValueTable,
    private readonly machine: ReplicaStateMachine,
    /** Called when a row fails its checksum. */
    private readonly foundCorruption: (partition: number) => void,
  ) {
    this.queues = new QueueLookup(table, machine);
  }

  /** Returns the stored row for a read. The state machine looks up newer, unapplied entries itself. */
  row(partition: number, operation: ReadOperation): Row | null | 'corrupt' {
    const { consistency, minVersion } = operation;
    if (consistency === 'linearizable' && minVersion === null) {
      const known = this.machine.known(partition, operation, true);
      if (known !== undefined && (known.row !== null || known.version === null)) return known.row;
    }
    return this.rowInTable(partition, operation.key);
  }

  /**
   * Returns the current version of the key that a write targets, or null if the key does not exist. If the
   * write has no precondition, only existence matters, so the version may be a placeholder.
   */
  version(partition: number, operation: WriteOperation): Version | null | 'corrupt' {
    const known = this.machine.known(partition, operation, false);
    if (known !== undefined) return known.version;
    if (operation.precondition.type !== 'none') {
      const row = this.rowInTable(partition, operation.key);
      return row === 'corrupt' ? row : (row?.version ?? null);
    }
    const found = this.table.has(partition, operation.key);
    if (found !== 'corrupt') return found ? placeholderVersion : null;
    this.foundCorruption(partition);
    return found;
  }

  /** Returns whether the values that a transaction checks, reads or increments are too large to load. */
  isTooLarge(partition: number, operation: WriteOperation): boolean {
    const transaction = tryDecodeTransaction(operation);
    // Only expiry uses `close`. It cannot split a rejected transaction, and bounds the number of keys itself.
    if (transaction === null || transaction.operations.some(({ type }) => type === 'close')) return false;
    const keys = returnedKeys(transaction);
    if (keys.length * valueBytesUpperBound <= loadedBytesMax) return false;
    let bytes = 0;
    for (const key of new Map(keys.map((each) => [toKeyString(each), each])).values())
      bytes += this.table.valueBytes(partition, key);
    return bytes > loadedBytesMax;
  }

  /** Returns the total size of the values that a transaction can return, without loading them. */
  returnedBytes(partition: number, operation: WriteOperation): number {
    const transaction = tryDecodeTransaction(operation);
    if (transaction === null || operation.headOnly === true) return 0;
    return returnedKeys(transaction).reduce((sum, key) => sum + this.valueBytes(partition, key), 0);
  }

  /**
   * Returns the size of a key's value, in bytes. If the key has a value both in the table and in a log entry
   * that has not been applied yet, returns the larger size.
   */
  private valueBytes(partition: number, key: Uint8Array): number {
    const { leader = null, log } = this.machine.context.replicas.get(partition) ?? {};
    const text = toKeyString(key);
    const seq = leader === null ? null : latestUnappliedSeq(leader, text, Infinity);
    const entry = seq === null ? undefined : log?.entryAt(seq);
    const loggedBytes = entry === undefined ? 0 : findKeyChange(entry, text).value.length;
    return Math.max(loggedBytes, this.table.valueBytes(partition, key));
  }

  /**
   * Loads the table rows that a transaction needs, as a map from `toKeyString` of the key to the row.
   *
   * @returns Null if the transaction is malformed or has keys of other partitions. `long` if the search for
   *   an unclaimed job reached its limit, in which case a retry continues it.
   */
  transactionRows(partition: number, operation: WriteOperation): StoredRowsByKey | null | 'corrupt' | 'long' {
    const transaction = tryDecodeTransaction(operation);
    const partitionCount = this.machine.context.ring?.partitionCount ?? 1;
    if (transaction === null) return null;
    const jobs = this.queues.claimedKeys(partition, transaction);
    if (jobs === 'corrupt') this.foundCorruption(partition);
    if (typeof jobs === 'string') return jobs;
    const needed = readKeys(transaction, jobs);
    const expiring = expiringKeys(transaction);
    const [ownKey, cached] = [toKeyString(operation.key), this.cachedHead(partition, operation, transaction)];
    const rows = new Map<string, Row | null>();
    for (const key of [...transactionKeys(transaction), ...jobs]) {
      if (!isInternalKey(toKeyString(key)) && partitionOf(key, partitionCount) !== partition) return null;
      const text = toKeyString(key);
      let row: Row | null | 'corrupt' | undefined = text === ownKey ? cached : undefined;
      if (row === undefined)
        row = needed.has(text) ? this.rowInTable(partition, key) : this.existence(partition, key);
      if (row === 'corrupt') return row;
      rows.set(text, row !== null && expiring.has(text) ? { ...row, value: noValue } : row);
    }
    if (operation.mayHaveDependents !== true) return rows;
    const keys = transaction.operations.map(({ key }) => key);
    const markers = this.dependentsMarkers(partition, keys);
    if (markers === 'corrupt') return markers;
    for (const [name, marker] of markers) rows.set(name, marker);
    if (!transaction.operations.some(({ type }) => type === 'delete')) return rows;
    // The expiry record of a dependent key references its owner, which the transaction may be deleting.
    for (const key of transactionReadSet(transaction).map(expiryRecordKey)) {
      const row = rows.get(toKeyString(key)) ?? this.rowInTable(partition, key);
      if (row === 'corrupt') return row;
      rows.set(toKeyString(key), row);
    }
    return rows;
  }

  /**
   * Returns a row with the cached version of the operation's key and an empty value. This avoids a table read
   * if the transaction needs only the version.
   *
   * @returns Null if the key is known not to exist. Undefined if the version is not cached or the value is
   *   needed.
   */
  private cachedHead(
    partition: number,
    operation: WriteOperation,
    { operations }: Transaction,
  ): Row | null | undefined {
    if (operation.headOnly !== true || !operations.every(({ type }) => ignoresValue.has(type)))
      return undefined;
    const version = this.machine.known(partition, operation, false)?.version;
    return version === undefined || version === null ? version : { version, contentType: '', value: noValue };
  }

  /**
   * Loads the dependents marker of each of `keys`. The marker is an internal row that exists only if other
   * keys must be deleted together with that key.
   *
   * @returns A map from each marker's key, as a string, to its row, or to null if the marker does not exist.
   */
  dependentsMarkers(partition: number, keys: readonly Uint8Array[]): Map<string, Row | null> | 'corrupt' {
    const markers = new Map<string, Row | null>();
    for (const marker of keys.map(dependentsMarkerKey)) {
      const row = this.existence(partition, marker);
      if (row === 'corrupt') return row;
      markers.set(toKeyString(marker), row);
    }
    return markers;
  }

  /**
   * Checks whether a key exists without loading its value, and returns a placeholder row if so. It is used
   * for keys that a transaction only overwrites or deletes, whose values could be very large.
   */
  private existence(partition: number, key: Uint8Array): Row | null | 'corrupt' {
    const found = this.table.has(partition, key);
    if (found !== 'corrupt')
      return found ? { version: placeholderVersion, contentType: '', value: noValue } : null;
    this.foundCorruption(partition);
    return found;
  }

  private rowInTable(partition: number, key: Uint8Array): Row | null | 'corrupt' {
    const row = this.table.get(partition, key);
    if (row === 'corrupt') this.foundCorruption(partition);
    return row;
  }
}

/** Returns the keys whose values can appear in the result of a transaction, with duplicates. */
function returnedKeys({ conditions, operations, reads }: Transaction): Uint8Array[] {
  const increments = operations.filter(({ type }) => type === 'increment');
  return [...conditions, ...increments].map(({ key }) => key).concat(reads);
}

/**
 * Returns the keys that this transaction deletes because they or their owner keys have expired. Only their
 * versions need to be loaded, not their values.
 */
function expiringKeys({ operations }: Transaction): Set<string> {
  const removals = operations.filter(({ type }) => type === 'end' || type === 'endTied' || type === 'close');
  return new Set(removals.map(({ key }) => toKeyString(key)));
}

/** Returns the keys for which a transaction needs the row itself, not only its existence. */
function readKeys({ conditions, operations, reads }: Transaction, jobs: readonly Uint8Array[]): Set<string> {
  const isRead = ({ type }: Transaction['operations'][number]) => type !== 'put' && type !== 'delete';
  const reading = operations.filter(isRead);
  const ownKeys = [...conditions, ...reading].map(({ key }) => key);
  const expiryKeys = reading.flatMap(({ key }) => [expiryRecordKey(key), jobClaimRecordKey(key)]);
  const ties = operations.filter(({ type }) => type === 'tie');
  const owners = ties.flatMap(({ key, value }) => keysToAttachDependent(key, value));
  const jobRecords = operations.flatMap(keysReadByJobOperation);
  return new Set([...ownKeys, ...expiryKeys, ...owners, ...jobs, ...jobRecords, ...reads].map(toKeyString));
}

const jobsPerRead = 256;
/**
 * Number of keys to read from the end of a queue to find the sequence number of its last job. One is not
 * enough, because clients can store other keys under the queue's prefix.
 */
const tailKeys = 64;
const claimsPerRead = 1_024;
/**
 * Maximum number of table reads per attempt to find an unclaimed job. It keeps a queue with many claimed jobs
 * from blocking the event loop.
 */
const maxReadsPerIteration = 16;
const readDefaults = { isReverse: false, bytesMax: Infinity, consistency: 'linearizable' } as const;

/**
 * Loads the table state that queue operations need, in addition to the keys that their transaction specifies.
 */
class QueueLookup {
  constructor(
    private readonly table: KeyValueTable,
    private readonly machine: ReplicaStateMachine,
  ) {}

  /**
   * Returns the keys of the jobs that a transaction will claim, and the internal keys that store their
   * metadata. Returns `long` if the search for an unclaimed job is not finished; a retry continues it.
   */
  claimedKeys(partition: number, { operations }: Transaction): Uint8Array[] | 'corrupt' | 'long' {
    if (!this.loadTails(partition, operations)) return 'corrupt';
    const keys: Uint8Array[] = [];
    for (const { type, key } of operations) {
      if (type !== 'claim') continue;
      const found = this.find(partition, key);
      if (found !== 'found') return found;
      const job = this.machine.queues.first(partition, key);
      if (job !== null) keys.push(job, expiryRecordKey(job), jobClaimRecordKey(job), jobAttemptCountKey(job));
    }
    return keys;
  }

  /** Loads the last job numbers of the queues that a transaction appends to. Returns false on corruption. */
  private loadTails(partition: number, operations: Transaction['operations']): boolean {
    const queues = operations.filter(({ type }) => type === 'append').map(({ key }) => key);
    if (queues.length === 0) return true;
    let isIntact = true;
    this.machine.queues.loadTails(partition, queues, (range) => {
      const read = { ...readDefaults, range, wanted: 'keys', isReverse: true, limit: tailKeys } as const;
      const found = this.table.readRange(partition, read);
      if (found === 'corrupt') isIntact = false;
      return found === 'corrupt' ? [] : found.rows.map(({ key }) => toKeyString(key));
    });
    return isIntact;
  }

  /**
   * Scans a queue until it finds an unclaimed job or reaches the end. Returns `long` if the scan limit is
   * reached first.
   */
  private find(partition: number, queue: Uint8Array): 'found' | 'corrupt' | 'long' {
    const { queues } = this.machine;
    for (let reads = 0; reads < maxReadsPerIteration; reads += 1) {
      const range = queues.unread(partition, queue);
      if (range === null) return 'found';
      const jobsRead = { ...readDefaults, range, wanted: 'keys', limit: jobsPerRead } as const;
      const jobs = this.table.readRange(partition, jobsRead);
      if (jobs === 'corrupt') return jobs;
      const claimRange = claimRecordRange({ start: range.start, end: jobs.next ?? range.end });
      const read = { ...readDefaults, range: claimRange, wanted: 'values', limit: claimsPerRead } as const;
      const claims = this.table.readRange(partition, read);
      if (claims === 'corrupt') return claims;
      queues.found(partition, queue, { jobs, claims });
    }
    return queues.unread(partition, queue) === null ? 'found' : 'long';
  }
}

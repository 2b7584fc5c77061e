/**
 * Loads the stored rows that a read, write or transaction needs before the replication state machine can
 * process it. In-memory caches are checked before the SQLite table, because a table lookup is the most
 * expensive part of an operation on the primary.
 */
import { largeValueThresholdBytes, valueBytesUpperBound } from '../../core/limits.js';
import { readValue, type KeyRead, type IndexReads } from '../../core/operations/definition.js';
import { readSetOf, returnedKeys, definitionOf } from '../../core/operations/registry.js';
import { indexedJobOf } from '../../core/protocol/model/job-records.js';
import type { ReadOperation, Row, Version, WriteOperation } from '../../core/protocol/model/operation.js';
import type { TransactionOperation } from '../../core/protocol/model/transaction-operations.js';
import { findKeyChange } from '../../core/protocol/wire/log-entry-changes.js';
import { toKeyString, keyStringToBytes } from '../../core/protocol/wire/log-entry.js';
import { tryDecodeTransaction } from '../../core/protocol/model/transaction.js';
import type { PartitionRangeRead, TableRangeResult } from '../../core/protocol/messages/range-read.js';
import type { LoadedReadSet } from '../../core/replication/primary/latest-state.js';
import { partitionOf } from '../../core/ring/hash.js';
import type { ReplicaStateMachine } from '../../core/replication/replica-state-machine.js';
import { latestUnappliedSeq } from '../../core/replication/state/leader.js';
import type { IdempotencyLookup } from '../../core/replication/primary/idempotency.js';
import type { IdempotencyRecord, KeyValueTable } from '../ports.js';
import { scanDeadlines, type DeadlineScan } from '../../core/replication/primary/deadline-scan.js';
import { idempotencyRecordIdOf } from './idempotency-record-id.js';
import { readQueues } from './queue-lookup.js';

/**
 * Maximum total size of the stored values that one client transaction may load, in bytes. They are loaded
 * synchronously, which blocks the event loop. A small worker allows an eighth of its memory.
 */
const loadedBytesMax = 128 * 1024 * 1024;
const noValue = new Uint8Array(0);
/**
 * Dummy key version for a row that is known to exist but was not loaded. Used when the caller needs to know
 * only whether the key exists.
 */
const placeholderVersion: Version = { epoch: 0, seq: 0 };
const placeholderRow: Row = { version: placeholderVersion, contentType: '', value: noValue };

export class KeyLookup {
  constructor(
    private readonly table: KeyValueTable,
    private readonly machine: ReplicaStateMachine,
    /** Called when a row fails its checksum. */
    private readonly foundCorruption: (partition: number) => void,
    /** Called with the size of each large value that is loaded for a write. */
    private readonly loadedLargeValue?: (bytes: number) => void,
  ) {}

  /**
   * Returns the stored row of the key that a read requests, from the cache or the table. Returns null if
   * there is no row. The row may not reflect log entries that have yet to be applied to the table; the
   * replication state machine checks those separately.
   */
  row(partition: number, operation: ReadOperation): Row | null | 'corrupt' {
    const { consistency, minVersion } = operation;
    if (consistency === 'linearizable' && minVersion === null) {
      const known = this.machine.known(partition, operation, true);
      if (known !== undefined && (known.row !== null || known.version === null)) return known.row;
    }
    const omittedBytes = operation.headOnly ? this.table.valueBytes(partition, operation.key) : 0;
    if (omittedBytes < largeValueThresholdBytes) return this.rowInTable(partition, operation.key);
    const head = this.rowInTable(partition, operation.key, true);
    return head === null || head === 'corrupt' ? head : { ...head, omittedBytes };
  }

  /**
   * Returns the current version of the key that a write targets, or null if the key does not exist. For an
   * unconditional PUT, the result may be a dummy version, because such a write needs to know only whether
   * the key exists.
   */
  version(partition: number, operation: WriteOperation): Version | null | 'corrupt' {
    const known = this.machine.known(partition, operation, false);
    if (known !== undefined) return known.version;
    if (operation.precondition.type !== 'none' || operation.type === 'delete') {
      const row = this.rowInTable(partition, operation.key, true);
      return row === 'corrupt' ? row : (row?.version ?? null);
    }
    const found = this.table.has(partition, operation.key);
    if (found !== 'corrupt') return found ? placeholderVersion : null;
    this.foundCorruption(partition);
    return found;
  }

  /** Looks up the stored result of an earlier attempt of a write. Returns null if it has no idempotency key. */
  idempotency(partition: number, operation: WriteOperation): IdempotencyLookup | null | 'corrupt' {
    if (operation.idempotencyKey === '') return null;
    const recordId = idempotencyRecordIdOf(operation);
    const reply = this.idempotencyRecord(partition, recordId);
    return reply === 'corrupt' ? reply : { recordId, reply };
  }

  idempotencyRecord(partition: number, recordId: string): IdempotencyRecord | null | 'corrupt' {
    const record = this.table.getIdempotencyRecord(partition, recordId);
    if (record === 'corrupt') this.foundCorruption(partition);
    return record;
  }

  /** Reads a key range from the table. If that fails, reports and returns the corrupt partitions. */
  range(partitions: number[], read: PartitionRangeRead): TableRangeResult | { corrupt: number[] } {
    const found = this.table.readRange(partitions, read);
    if (found !== 'corrupt') return found;
    // Only the affected partitions should need a snapshot.
    const affected = partitions.filter((partition) => this.table.readRange([partition], read) === 'corrupt');
    const corrupt = affected.length > 0 ? affected : partitions;
    for (const partition of corrupt) this.foundCorruption(partition);
    return { corrupt };
  }

  /** Implements `LocalReplicas.scanDeadlines`. */
  scanDeadlines(partition: number, from: number, through: number): DeadlineScan | null {
    const replica = this.machine.context.replicas.get(partition);
    if (replica?.leader?.active !== true) return null;
    return scanDeadlines(this.machine.context, replica, replica.leader, from, through, {
      readTable: (read) => {
        const found = this.table.readDeadlines(partition, read);
        if (found === 'corrupt') this.foundCorruption(partition);
        return found;
      },
      valueBytes: (key) => this.valueBytes(partition, key),
    });
  }

  /** Returns whether the values that a transaction checks, reads or increments are too large to load. */
  isTooLarge(partition: number, operation: WriteOperation): boolean {
    const transaction = tryDecodeTransaction(operation);
    if (transaction === null) return false;
    const keys = returnedKeys(transaction);
    const bytesMax = Math.min(loadedBytesMax, this.machine.context.limits.memoryLimit / 8);
    if (keys.length * valueBytesUpperBound <= bytesMax) return false;
    let bytes = 0;
    for (const key of new Map(keys.map((each) => [toKeyString(each), each])).values())
      bytes += this.table.valueBytes(partition, key);
    return bytes > bytesMax;
  }

  /** Returns the total size of the values that a transaction can return from a partition, without loading them. */
  returnedBytes(partition: number, operation: WriteOperation): number {
    const transaction = tryDecodeTransaction(operation);
    if (transaction === null || operation.headOnly === true) return 0;
    const partitionCount = this.machine.context.ring?.partitionCount ?? 1;
    const isHere = (key: Uint8Array) =>
      operation.isCrossPartition !== true || partitionOf(key, partitionCount) === partition;
    return returnedKeys(transaction)
      .filter(isHere)
      .reduce((sum, key) => sum + this.valueBytes(partition, key), 0);
  }

  /**
   * Returns the size of a key's value, in bytes. If the key has a value both in the table and in a log entry
   * that has not been applied yet, returns the larger size.
   */
  private valueBytes(partition: number, key: Uint8Array): number {
    return Math.max(this.loggedBytes(partition, key), this.table.valueBytes(partition, key));
  }

  /** Returns the size of a key's value in its latest unapplied log entry, in bytes, or 0 if there is none. */
  loggedBytes(partition: number, key: Uint8Array): number {
    const { leader = null, log } = this.machine.context.replicas.get(partition) ?? {};
    const text = toKeyString(key);
    const seq = leader === null ? null : latestUnappliedSeq(leader, text, Infinity);
    const entry = seq === null ? undefined : log?.entryAt(seq);
    return entry === undefined ? 0 : findKeyChange(entry, text).value.length;
  }

  /**
   * Loads the stored rows that a transaction needs.
   *
   * @returns One of:
   * - The rows, and the results of its index reads.
   * - Null if the transaction is malformed or has a key of another partition.
   * - `'corrupt'` if the stored data is corrupt.
   */
  transactionRows(partition: number, operation: WriteOperation): LoadedReadSet | null | 'corrupt' {
    const transaction = tryDecodeTransaction(operation);
    const partitionCount = this.machine.context.ring?.partitionCount ?? 1;
    if (transaction === null) return null;
    const index = this.readIndex(partition, transaction.operations);
    if (index === 'corrupt') return index;
    const jobs = [...(index?.head.values() ?? [])].map(({ job }) => job);
    const readSet = readSetOf(transaction, operation.headOnly);
    for (const job of jobs) readSet.set(job, readValue(keyStringToBytes(job)));
    const rows = new Map<string, Row | null>();
    for (const [text, read] of readSet) {
      if (partitionOf(read.key, partitionCount) !== partition) return null;
      const row = this.load(partition, read, text);
      if (row === 'corrupt') return row;
      rows.set(text, row);
    }
    if (jobs.every((job) => this.isReady(partition, job, rows.get(job)))) return { byKey: rows, index };
    this.foundCorruption(partition);
    return 'corrupt';
  }

  /** Returns the jobs that a write would claim now. */
  queueHeads(partition: number, operation: WriteOperation): IndexReads['head'] | undefined {
    if (operation.type !== 'transaction') return undefined;
    const operations = tryDecodeTransaction(operation)?.operations ?? [];
    const index = this.readIndex(
      partition,
      operations.filter((each) => definitionOf(each).indexRead === 'head'),
    );
    return index === 'corrupt' ? undefined : index?.head;
  }

  private readIndex(
    partition: number,
    operations: readonly TransactionOperation[],
  ): IndexReads | undefined | 'corrupt' {
    if (!operations.some((operation) => definitionOf(operation).indexRead)) return undefined;
    const leader = this.machine.context.replicas.get(partition)?.leader;
    if (leader?.active !== true) return undefined;
    const index = this.table.readJobs(partition, (stored) => readQueues(operations, stored, leader));
    if (index === 'corrupt') this.foundCorruption(partition);
    return index;
  }

  /** Verifies a job from the table's index, which has no checksums, against its row. */
  private isReady(partition: number, job: string, row: Row | null = null): boolean {
    if (this.machine.context.replicas.get(partition)?.leader?.unapplied.has(job) === true) return true;
    return row !== null && indexedJobOf(row.metadata).state === 'ready';
  }

  /**
   * Loads as much of a row as a transaction needs, because values can be large. The result is meaningless for a
   * key with an unapplied log entry, which takes precedence over it.
   */
  private load(partition: number, { key, need }: KeyRead, keyText: string): Row | null | 'corrupt' {
    const known = this.machine.known(partition, { key, keyText }, false);
    if (known?.version === null) return null;
    if (need === 'value') return this.rowForWrite(partition, key);
    if (need === 'metadata') return known?.row ?? this.rowInTable(partition, key, true);
    if (known !== undefined) return placeholderRow;
    const found = this.table.has(partition, key);
    if (found !== 'corrupt') return found ? placeholderRow : null;
    this.foundCorruption(partition);
    return found;
  }

  private rowForWrite(partition: number, key: Uint8Array): Row | null | 'corrupt' {
    const row = this.rowInTable(partition, key);
    if (row !== null && row !== 'corrupt' && row.value.length >= largeValueThresholdBytes)
      this.loadedLargeValue?.(row.value.length);
    return row;
  }

  private rowInTable(partition: number, key: Uint8Array, headOnly = false): Row | null | 'corrupt' {
    const row = this.table.get(partition, key, headOnly);
    if (row === 'corrupt') this.foundCorruption(partition);
    return row;
  }
}

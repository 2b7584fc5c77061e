/**
 * In-memory state of the log file: each replica's metadata and entry index, and the file's own metadata. A
 * transaction changes this state first and collects the rows to write. Call `commit` once the rows are
 * written, or `rollBack` if the write failed.
 */
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { highestEntryFormat, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { readRingDataFormat } from '../../../core/protocol/wire/ring-codec.js';
import type { PeerBootRecord, BootRecord } from '../../../core/protocol/messages/log-writer-command.js';
import type { ReplicaLogState, LogTransaction } from './log-commands.js';
import {
  encodeBootRecordRow,
  encodeStoreOwnershipRow,
  encodePeerBootRow,
  encodeReplicaRow,
  encodeStoreMetadataRow,
  type LocalStoreMetadataRow,
  type LocalStoreOwnerRow,
  type ReplicaRow,
} from './metadata-row-codecs.js';
import { emptyLogTransactionRows, type LogTransactionRows } from './log-rows.js';
import type { LogTables } from './log-tables.js';
import { EntryIndex } from './entry-index.js';
import {
  readEntryBytes,
  readBlockHeader,
  readEntryDescriptors,
  type LogEntryDescriptor,
} from './log-block.js';
import { LogBlockAllocator, missingBlockRowId, type RecordLocation } from './log-block-allocator.js';
import { DataLossError } from '../storage-error.js';

/**
 * Maximum number of compacted log entries whose space is freed per transaction. Freeing a long log at once
 * would block the event loop.
 */
const maxReleasedEntries = 20_000;
/**
 * Maximum number of missing log positions between two entries that is plausible when the log file is loaded.
 * After a larger gap, the entry's sequence number is assumed to be corrupt, and the entry is not indexed.
 */
const maxGap = 1_000_000;

export type RecordValidator = (entry: Uint8Array, epoch: number, seq: number) => boolean;

export class LogState implements LogTransaction {
  /** Whether the current transaction has changed anything. */
  changed = false;
  /**
   * Maps each partition to the total size in bytes of its log entries at the time the log file was opened.
   */
  readonly loadedBytes = new Map<number, number>();
  private readonly replicas = new Map<number, ReplicaLogState>();
  /** Allocates the rows of the `log` table. Other classes may only read its statistics and shrink it. */
  readonly slots: LogBlockAllocator;
  /** Rows to be written by the current transaction. */
  private rows: LogTransactionRows = emptyLogTransactionRows();
  private storeChanged = false;
  private ownerBefore: LocalStoreOwnerRow | null = null;
  private durablePosition = 0;
  /**
   * Maps each replica that the current transaction has modified to a copy of its earlier state, for a
   * rollback.
   */
  private readonly saved = new Map<ReplicaLogState, ReplicaLogState>();
  private undo: (() => void)[] = [];
  private pendingReleases: (() => readonly number[])[] = [];
  /**
   * Queue of removed (compacted or truncated) log entries whose space has not been freed yet, oldest first.
   * Each entry is represented by the number of the storage record that contains it.
   */
  private readonly toRelease: (readonly number[])[] = [];

  constructor(
    private readonly tables: LogTables,
    private storeRow: LocalStoreMetadataRow,
    private ownerRow: LocalStoreOwnerRow,
  ) {
    this.slots = new LogBlockAllocator({
      block: (slot) => this.rows.slots.findLast((row) => row.slot === slot)?.block ?? tables.block(slot),
      save: (row) => this.rows.slots.push(row),
    });
  }

  get store(): LocalStoreMetadataRow {
    return this.storeRow;
  }

  get ownership(): LocalStoreOwnerRow {
    return this.ownerRow;
  }

  /**
   * A persistent counter that increases with every transaction that adds log entries or changes a replica's
   * epoch. It never decreases, so a stale copy of the log file can be recognized by its lower value.
   */
  get position(): number {
    return this.durablePosition;
  }

  replica(partition: number): ReplicaLogState | undefined {
    return this.replicas.get(partition);
  }

  all(): ReplicaLogState[] {
    return [...this.replicas.values()].sort((a, b) => a.partition - b.partition);
  }

  /**
   * Builds the in-memory state by reading the log file. A log entry counts as corrupt if its sequence number
   * is not the expected one, or if `isValid` rejects it.
   * @returns A map from each partition with corrupt entries to its highest corrupt log position.
   * @throws DataLossError if entries are lost and it is unknown which partition they belonged to.
   */
  load(isValid: RecordValidator | null): Map<number, number> {
    for (const row of this.tables.replicas()) {
      this.replicas.set(row.partition, { ...row, index: new EntryIndex(row.baseSeq) });
      this.slots.registerNumber(row.firstRecord - 1);
    }
    const corruptSeqs = new Map<number, number>();
    const records = [...this.findRecords()].sort(([a], [b]) => a - b);
    for (const [record, pieces] of records) this.loadRecord(record, pieces, isValid, corruptSeqs);
    this.durablePosition = this.slots.position + this.ownerRow.changes;
    return corruptSeqs;
  }

  /**
   * Scans the log file and returns, for each record (group of entries), the row numbers of its blocks in
   * order. Blocks that contain only obsolete entries are freed right away, since they can make up most of the
   * file.
   */
  private findRecords(): Map<number, number[]> {
    const records = new Map<number, number[]>();
    let previousSlot = 0;
    for (const [slot, block] of this.tables.slots()) {
      // Slots are numbered consecutively. A corrupt number would cause another slot to be overwritten.
      if (slot !== previousSlot + 1)
        throw new DataLossError(`row ${previousSlot + 1} of the log file is missing`);
      previousSlot = slot;
      const header = readBlockHeader(block);
      const { record, piece, pieces } = header;
      if (piece === 0) this.slots.registerBlock(record, header.items, slot);
      if (records.get(record)?.[piece] !== undefined)
        throw new DataLossError(`the log file contains block ${piece} of record ${record} twice`);
      const isNeeded =
        pieces > 1 ||
        readEntryDescriptors(block, header).some((item) => this.findLiveReplica(record, item) !== null);
      if (!isNeeded) {
        this.slots.registerRecord(record, [slot], 0);
      } else if (piece === 0) {
        records.set(record, [slot, ...(records.get(record)?.slice(1) ?? [])]);
      } else {
        const known = records.get(record) ?? [];
        known[piece] = slot;
        records.set(record, known);
      }
    }
    return records;
  }

  /**
   * Returns the replica whose log contains a stored entry, or null if the entry has been truncated or
   * compacted.
   */
  private findLiveReplica(record: number, descriptor: LogEntryDescriptor): ReplicaLogState | null {
    const { partition, isTruncated, seq } = descriptor;
    const replica = this.replicas.get(partition);
    if (replica === undefined || isTruncated) return null;
    return record >= replica.firstRecord && seq > replica.baseSeq ? replica : null;
  }

  private loadRecord(
    record: number,
    pieces: readonly (number | undefined)[],
    isValid: RecordValidator | null,
    corruptSeqs: Map<number, number>,
  ): void {
    const slots = Array.from(pieces, (slot) => slot ?? missingBlockRowId);
    // Some pieces of a dead record may already have been overwritten.
    if (pieces[0] === undefined) return this.slots.registerRecord(record, slots, 0);
    const blocks = slots.map((slot) => this.tables.block(slot) ?? null);
    const first = blocks[0] ?? new Uint8Array(0);
    const header = readBlockHeader(first);
    if (header.record !== record || header.piece !== 0)
      throw new DataLossError(`record ${record} of the log file is stored in the wrong row`);
    let live = 0;
    for (const item of readEntryDescriptors(first, header)) {
      const replica = this.findLiveReplica(record, item);
      if (replica === null) continue;
      const { partition, epoch, seq, length } = item;
      const markCorrupt = (corruptSeq: number) =>
        corruptSeqs.set(partition, Math.max(corruptSeqs.get(partition) ?? 0, corruptSeq));
      this.loadedBytes.set(partition, (this.loadedBytes.get(partition) ?? 0) + length);
      const found = indexEntry(replica.index, record, seq);
      if (found !== 'nowhere') live += 1;
      if (found !== 'next') markCorrupt(Math.max(seq, replica.index.lastSeq));
      // A missing piece affects only the entries that are stored in it.
      const bytes = readEntryBytes(header, item, (piece) => blocks[piece] ?? null);
      if (bytes === null || isValid?.(bytes, epoch, seq) === false) markCorrupt(seq);
    }
    this.slots.registerRecord(record, slots, live);
  }

  /**
   * Returns where up to `maxCount` log entries of a replica are stored in the file, starting at `fromSeq`.
   */
  locate({ index }: ReplicaLogState, fromSeq: number, maxCount: number): RecordLocation[] {
    return [...new Set(index.lookup(fromSeq, maxCount))].map((record) => this.slots.locate(record));
  }

  create(partition: number): ReplicaLogState {
    const replica: ReplicaLogState = {
      partition,
      promisedEpoch: 0,
      syncedEpoch: 0,
      epochStarts: [],
      baseSeq: 0,
      commitSeq: 0,
      snapshotNumber: 0,
      firstRecord: this.slots.next,
      lostLog: false,
      acks: [],
      index: new EntryIndex(0),
    };
    this.replicas.set(partition, replica);
    this.undo.push(() => this.replicas.delete(partition));
    this.save(replica);
    return replica;
  }

  change(replica: ReplicaLogState, fields: Partial<ReplicaRow>): void {
    this.save(replica);
    Object.assign(replica, fields);
    const isCounted = fields.promisedEpoch !== undefined || fields.syncedEpoch !== undefined;
    if (isCounted && this.ownerBefore?.changes !== this.ownerRow.changes - 1) {
      this.changeOwner({ changes: this.ownerRow.changes + 1 });
    }
  }

  private save(replica: ReplicaLogState): void {
    this.changed = true;
    if (!this.saved.has(replica)) this.saved.set(replica, { ...replica });
  }

  append(replica: ReplicaLogState, entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const { index, partition } = replica;
    const lastSeq = index.lastSeq;
    this.undo.push(() => index.truncateAfter(lastSeq));
    this.rows.dataFormat = Math.max(this.rows.dataFormat, highestEntryFormat(entries));
    for (const entry of entries) {
      const record = this.slots.add(partition, entry);
      if (entry.seq > index.lastSeq + 1) index.skipTo(entry.seq - 1);
      index.push(record);
    }
    this.changed = true;
  }

  truncateAfter({ partition, index }: ReplicaLogState, seq: number): void {
    const lastSeq = index.lastSeq;
    const records = index.truncateAfter(seq);
    if (records.length === 0) return;
    this.undo.push(() => {
      for (const record of records) index.push(record);
      index.skipTo(lastSeq);
    });
    this.slots.markTruncated(records, partition, seq);
    this.pendingReleases.push(() => records);
    this.changed = true;
  }

  trimThrough(replica: ReplicaLogState, seq: number): void {
    const { index } = replica;
    this.change(replica, { baseSeq: seq, firstRecord: index.lookup(seq + 1, 1)[0] ?? this.slots.next });
    this.pendingReleases.push(() => index.removeThrough(seq));
  }

  reset(replica: ReplicaLogState, afterSeq: number): void {
    const old = replica.index;
    this.save(replica);
    // Positions may restart, so only the record number distinguishes new entries from old ones.
    this.slots.close();
    replica.index = new EntryIndex(afterSeq);
    replica.baseSeq = afterSeq;
    replica.firstRecord = this.slots.next;
    this.pendingReleases.push(() => old.removeThrough(old.lastSeq));
  }

  erase(replica: ReplicaLogState): void {
    const { partition } = replica;
    this.save(replica);
    this.replicas.delete(partition);
    this.undo.push(() => this.replicas.set(partition, replica));
    this.rows.deletedPartitions.push(partition);
  }

  saveRing(version: number, bytes: Uint8Array): void {
    // An election changes the ring without changing its version.
    if (version < this.storeRow.ringVersion) return;
    this.rows.dataFormat = Math.max(this.rows.dataFormat, readRingDataFormat(bytes));
    // Copy the bytes, which may be a view into another buffer. They are rewritten whenever the row changes.
    this.changeStore({ ringVersion: version, ring: new Uint8Array(bytes) });
  }

  /**
   * Persists the duration of a read lease, if it is longer than the stored one.
   *
   * Otherwise it rewrites a metadata row unchanged, to force a disk write. Callers rely on that write to test
   * whether the disk accepts writes.
   */
  saveLeaseDuration(leaseMs: number): void {
    if (leaseMs > this.storeRow.leaseMs) this.changeStore({ leaseMs });
    else this.changeOwner({});
  }

  savePeerBoot(boot: PeerBootRecord): void {
    this.rows.peerBoots.push(encodePeerBootRow(boot));
    this.changed = true;
  }

  saveDeploymentId(deploymentId: string): void {
    if (deploymentId !== this.ownerRow.deploymentId) this.changeOwner({ deploymentId });
  }

  changeOwner(fields: Partial<LocalStoreOwnerRow>): void {
    this.ownerBefore ??= this.ownerRow;
    this.ownerRow = { ...this.ownerRow, ...fields };
    this.changed = true;
  }

  saveBoot(boot: BootRecord): void {
    this.rows.boot = encodeBootRecordRow(boot);
    this.changed = true;
  }

  changeStore(fields: Partial<LocalStoreMetadataRow>): void {
    const old = this.storeRow;
    this.undo.push(() => (this.storeRow = old));
    this.storeRow = { ...old, ...fields };
    this.storeChanged = true;
    this.changed = true;
  }

  /** Returns the rows that the transaction has changed. Write them, then call `commit` or `rollBack`. */
  finish(): LogTransactionRows {
    this.slots.write();
    for (const replica of this.saved.keys()) {
      if (this.replicas.get(replica.partition) === replica)
        this.rows.replicas.push(encodeReplicaRow(replica));
    }
    if (this.storeChanged) this.rows.store = encodeStoreMetadataRow(this.storeRow);
    if (this.ownerBefore !== null) this.rows.owner = encodeStoreOwnershipRow(this.ownerRow);
    return this.rows;
  }

  commit(): void {
    const { pendingReleases } = this;
    this.slots.commit();
    this.durablePosition = this.slots.position + this.ownerRow.changes;
    this.resetTransaction();
    for (const records of pendingReleases) this.toRelease.push(records());
    this.releaseSome();
  }

  /** Frees the space of a limited number of removed entries. Returns whether more remain. */
  releaseSome(): boolean {
    let remaining = maxReleasedEntries;
    while (remaining > 0) {
      const records = this.toRelease.shift();
      if (records === undefined) break;
      this.slots.release(records.length > remaining ? records.slice(0, remaining) : records);
      if (records.length > remaining) this.toRelease.unshift(records.slice(remaining));
      remaining -= records.length;
    }
    return this.toRelease.length > 0;
  }

  rollBack(): void {
    for (const run of this.undo.reverse()) run();
    this.ownerRow = this.ownerBefore ?? this.ownerRow;
    for (const [replica, before] of this.saved) Object.assign(replica, before);
    this.slots.rollBack();
    this.resetTransaction();
  }

  private resetTransaction(): void {
    this.rows = emptyLogTransactionRows();
    this.saved.clear();
    this.undo = [];
    this.pendingReleases = [];
    this.storeChanged = false;
    this.ownerBefore = null;
    this.changed = false;
  }
}

/**
 * Adds a log entry to the in-memory index while the log file is being loaded.
 * @returns `next` if the entry directly follows the previous one, `later` if entries are missing before it,
 *   and `nowhere` if its sequence number is invalid, in which case it is not indexed. If a test has disabled
 *   the safety rule `contiguous-prefix`, `next` is returned instead of `later`.
 */
function indexEntry(index: EntryIndex, record: number, seq: number): 'next' | 'later' | 'nowhere' {
  const expected = index.lastSeq + 1;
  if (seq < expected || seq - expected > maxGap) return 'nowhere';
  if (seq > expected) index.skipTo(seq - 1);
  index.push(record);
  return seq === expected || !isRuleEnabled('contiguous-prefix') ? 'next' : 'later';
}

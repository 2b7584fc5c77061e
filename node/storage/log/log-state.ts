/**
 * In-memory state of the log file: the replicas, the index of their entries, and the store row. A transaction
 * changes this state first and collects the rows to write. Call `keep` once they are written, or `revert` if
 * the write failed.
 */
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { highestEntryFormat, type Entry } from '../../../core/protocol/wire/entry.js';
import { encodedRingDataFormat } from '../../../core/protocol/wire/ring-codec.js';
import type { PeerBoot, BootRecord } from '../../../core/protocol/messages/log-command.js';
import type { LogReplica, LogTransaction } from './log-commands.js';
import {
  encodePeerBootRow,
  encodeReplicaRow,
  encodeStoreRow,
  type ReplicaRow,
  type StoreRow,
} from './log-columns.js';
import { encodeOwnerRow, encodeBootRow, type OwnerRow } from './log-identity.js';
import { emptyLogRows, type LogRows } from './log-rows.js';
import type { LogTables } from './log-tables.js';
import { EntryIndex } from './entry-index.js';
import { readEntryBytes, readBlockHeader, readBlockItems, type BlockItem } from './log-block.js';
import { LogSlots, missingSlot, type RecordLocation } from './log-slots.js';
import { DataLossError } from '../storage-error.js';

/**
 * Maximum number of entries released per transaction. Releasing a long log at once would block other work.
 */
const releasedMax = 20_000;
/** A gap between two entries that is longer than this can only be corruption. */
const gapMax = 1_000_000;

export type RecordValidator = (entry: Uint8Array, epoch: number, seq: number) => boolean;

export class LogState implements LogTransaction {
  /** Whether the current transaction has changed anything. */
  changed = false;
  /** Size of each partition's entries when the file was opened. */
  readonly bytesFound = new Map<number, number>();
  private readonly replicas = new Map<number, LogReplica>();
  private readonly slots: LogSlots;
  /** Rows to be written by the current transaction. */
  private rows: LogRows = emptyLogRows();
  private storeChanged = false;
  private ownerBefore: OwnerRow | null = null;
  private positionKept = 0;
  /** Original state of the replicas that the current transaction has changed. */
  private readonly saved = new Map<LogReplica, LogReplica>();
  private undo: (() => void)[] = [];
  private afterwards: (() => readonly number[])[] = [];
  /** Queue of the record numbers of dead entries, with one occurrence per entry, oldest first. */
  private readonly toRelease: (readonly number[])[] = [];

  constructor(
    private readonly tables: LogTables,
    private storeRow: StoreRow,
    private ownerRow: OwnerRow,
  ) {
    this.slots = new LogSlots({
      block: (slot) => this.rows.slots.findLast((row) => row.slot === slot)?.block ?? tables.block(slot),
      save: (row) => this.rows.slots.push(row),
    });
  }

  get store(): StoreRow {
    return this.storeRow;
  }

  get ownership(): OwnerRow {
    return this.ownerRow;
  }

  /**
   * The durable position of the store. It increases with every transaction that adds entries or changes a
   * promise or a synced epoch, and never decreases, so a stale copy of the file has a lower one.
   */
  get position(): number {
    return this.positionKept;
  }

  /** Number of slots that new blocks can overwrite. */
  get freeSlots(): number {
    return this.slots.freeCount;
  }

  get keptSlots(): number {
    return this.slots.keptCount;
  }

  /** Returns the number of blocks written since the last call, including those of failed transactions. */
  takeWrittenBlocks(): number {
    return this.slots.takeWrittenBlocks();
  }

  replica(partition: number): LogReplica | undefined {
    return this.replicas.get(partition);
  }

  all(): LogReplica[] {
    return [...this.replicas.values()].sort((a, b) => a.partition - b.partition);
  }

  /**
   * Loads the state from the file. Returns the highest corrupt position of each partition that has an entry
   * which is out of sequence or rejected by `isSound`.
   *
   * @throws DataLossError if lost entries cannot be attributed to a partition.
   */
  load(isSound: RecordValidator | null): Map<number, number> {
    for (const row of this.tables.replicas()) {
      this.replicas.set(row.partition, { ...row, places: new EntryIndex(row.baseSeq) });
      this.slots.seen(row.firstRecord - 1);
    }
    const corruptSeqs = new Map<number, number>();
    const records = [...this.findRecords()].sort(([a], [b]) => a - b);
    for (const [record, pieces] of records) this.loadRecord(record, pieces, isSound, corruptSeqs);
    this.positionKept = this.slots.position + this.ownerRow.changes;
    return corruptSeqs;
  }

  /**
   * Scans the file and returns each record's slots in piece order. Single-block records without live entries
   * are freed immediately, since they make up most of a file that was once large.
   */
  private findRecords(): Map<number, number[]> {
    const records = new Map<number, number[]>();
    let slotsBefore = 0;
    for (const [slot, block] of this.tables.slots()) {
      // Slots are numbered consecutively. A corrupt number would cause another slot to be overwritten.
      if (slot !== slotsBefore + 1) throw new DataLossError(`slot ${slotsBefore + 1} of the log is missing`);
      slotsBefore = slot;
      const head = readBlockHeader(block);
      const { record, piece, pieces } = head;
      if (piece === 0) this.slots.foundBlock(record, head.items);
      if (records.get(record)?.[piece] !== undefined)
        throw new DataLossError(`two blocks of the log are piece ${piece} of record ${record}`);
      const isNeeded =
        pieces > 1 || readBlockItems(block, head).some((item) => this.owner(record, item) !== null);
      if (!isNeeded) {
        this.slots.found(record, [slot], 0);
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

  /** Returns the replica whose log contains the entry, or null if the entry is dead. */
  private owner(record: number, { partition, isCut, seq }: BlockItem): LogReplica | null {
    const replica = this.replicas.get(partition);
    if (replica === undefined || isCut) return null;
    return record >= replica.firstRecord && seq > replica.baseSeq ? replica : null;
  }

  private loadRecord(
    record: number,
    pieces: readonly (number | undefined)[],
    isSound: RecordValidator | null,
    corruptSeqs: Map<number, number>,
  ): void {
    const slots = Array.from(pieces, (slot) => slot ?? missingSlot);
    // Some pieces of a dead record may already have been overwritten.
    if (pieces[0] === undefined) return this.slots.found(record, slots, 0);
    const blocks = slots.map((slot) => this.tables.block(slot) ?? null);
    const first = blocks[0] ?? new Uint8Array(0);
    const head = readBlockHeader(first);
    if (head.record !== record || head.piece !== 0)
      throw new DataLossError(`record ${record} of the log is in another's place`);
    let live = 0;
    for (const item of readBlockItems(first, head)) {
      const replica = this.owner(record, item);
      if (replica === null) continue;
      const { partition, epoch, seq, length } = item;
      const markCorrupt = (newest: number) =>
        corruptSeqs.set(partition, Math.max(corruptSeqs.get(partition) ?? 0, newest));
      this.bytesFound.set(partition, (this.bytesFound.get(partition) ?? 0) + length);
      const found = place(replica.places, record, seq);
      if (found !== 'nowhere') live += 1;
      if (found !== 'next') markCorrupt(Math.max(seq, replica.places.lastSeq));
      // A missing piece affects only the entries that are stored in it.
      const bytes = readEntryBytes(head, item, (piece) => blocks[piece] ?? null);
      if (bytes === null || isSound?.(bytes, epoch, seq) === false) markCorrupt(seq);
    }
    this.slots.found(record, slots, live);
  }

  /** Returns the records of up to `countMax` entries of a replica, starting at `fromSeq`. */
  locate({ places }: LogReplica, fromSeq: number, countMax: number): RecordLocation[] {
    return [...new Set(places.from(fromSeq, countMax))].map((record) => this.slots.place(record));
  }

  create(partition: number): LogReplica {
    const replica: LogReplica = {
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
      places: new EntryIndex(0),
    };
    this.replicas.set(partition, replica);
    this.undo.push(() => this.replicas.delete(partition));
    this.save(replica);
    return replica;
  }

  change(replica: LogReplica, fields: Partial<ReplicaRow>): void {
    this.save(replica);
    Object.assign(replica, fields);
    const isCounted = fields.promisedEpoch !== undefined || fields.syncedEpoch !== undefined;
    if (isCounted && this.ownerBefore?.changes !== this.ownerRow.changes - 1) {
      this.changeOwner({ changes: this.ownerRow.changes + 1 });
    }
  }

  private save(replica: LogReplica): void {
    this.changed = true;
    if (!this.saved.has(replica)) this.saved.set(replica, { ...replica });
  }

  append(replica: LogReplica, entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const { places, partition } = replica;
    const lastSeq = places.lastSeq;
    this.undo.push(() => places.cutAfter(lastSeq));
    this.rows.dataFormat = Math.max(this.rows.dataFormat, highestEntryFormat(entries));
    for (const entry of entries) {
      const record = this.slots.add(partition, entry);
      if (entry.seq > places.lastSeq + 1) places.skipTo(entry.seq - 1);
      places.push(record);
    }
    this.changed = true;
  }

  cutAfter({ partition, places }: LogReplica, seq: number): void {
    const lastSeq = places.lastSeq;
    const records = places.cutAfter(seq);
    if (records.length === 0) return;
    this.undo.push(() => {
      for (const record of records) places.push(record);
      places.skipTo(lastSeq);
    });
    this.slots.cut(records, partition, seq);
    this.afterwards.push(() => records);
    this.changed = true;
  }

  trimThrough(replica: LogReplica, seq: number): void {
    const { places } = replica;
    this.change(replica, { baseSeq: seq, firstRecord: places.from(seq + 1, 1)[0] ?? this.slots.next });
    this.afterwards.push(() => places.forgetThrough(seq));
  }

  empty(replica: LogReplica, afterSeq: number): void {
    const old = replica.places;
    this.save(replica);
    // Positions may restart, so only the record number distinguishes new entries from old ones.
    this.slots.close();
    replica.places = new EntryIndex(afterSeq);
    replica.baseSeq = afterSeq;
    replica.firstRecord = this.slots.next;
    this.afterwards.push(() => old.forgetThrough(old.lastSeq));
  }

  erase(replica: LogReplica): void {
    const { partition } = replica;
    this.save(replica);
    this.replicas.delete(partition);
    this.undo.push(() => this.replicas.set(partition, replica));
    this.rows.gone.push(partition);
  }

  keepRing(version: number, bytes: Uint8Array): void {
    // Copy the bytes, which may be a view into another buffer. They are rewritten with every change of the
    // row.
    if (version <= this.storeRow.ringVersion) return;
    this.rows.dataFormat = Math.max(this.rows.dataFormat, encodedRingDataFormat(bytes));
    this.changeStore({ ringVersion: version, ring: new Uint8Array(bytes) });
  }

  /**
   * Persists the lease duration. It always writes, because it also probes whether the disk accepts writes.
   */
  keepLease(leaseMs: number): void {
    if (leaseMs > this.storeRow.leaseMs) this.changeStore({ leaseMs });
    else this.changeOwner({});
  }

  keepPeerRun(run: PeerBoot): void {
    this.rows.peerRuns.push(encodePeerBootRow(run));
    this.changed = true;
  }

  keepHome(home: string): void {
    if (home !== this.ownerRow.home) this.changeOwner({ home });
  }

  changeOwner(fields: Partial<OwnerRow>): void {
    this.ownerBefore ??= this.ownerRow;
    this.ownerRow = { ...this.ownerRow, ...fields };
    this.changed = true;
  }

  keepRun(run: BootRecord): void {
    this.rows.run = encodeBootRow(run);
    this.changed = true;
  }

  changeStore(fields: Partial<StoreRow>): void {
    const old = this.storeRow;
    this.undo.push(() => (this.storeRow = old));
    this.storeRow = { ...old, ...fields };
    this.storeChanged = true;
    this.changed = true;
  }

  /** Returns the rows that the transaction has changed. Write them, then call `keep` or `revert`. */
  finish(): LogRows {
    this.slots.write();
    for (const replica of this.saved.keys()) {
      if (this.replicas.get(replica.partition) === replica)
        this.rows.replicas.push(encodeReplicaRow(replica));
    }
    if (this.storeChanged) this.rows.store = encodeStoreRow(this.storeRow);
    if (this.ownerBefore !== null) this.rows.owner = encodeOwnerRow(this.ownerRow);
    return this.rows;
  }

  keep(): void {
    const { afterwards } = this;
    this.slots.keep();
    this.positionKept = this.slots.position + this.ownerRow.changes;
    this.settle();
    for (const records of afterwards) this.toRelease.push(records());
    this.releaseSome();
  }

  private releaseSome(): void {
    let left = releasedMax;
    while (left > 0) {
      const records = this.toRelease.shift();
      if (records === undefined) return;
      this.slots.release(records.length > left ? records.slice(0, left) : records);
      if (records.length > left) this.toRelease.unshift(records.slice(left));
      left -= records.length;
    }
  }

  revert(): void {
    for (const run of this.undo.reverse()) run();
    this.ownerRow = this.ownerBefore ?? this.ownerRow;
    for (const [replica, before] of this.saved) Object.assign(replica, before);
    this.slots.revert();
    this.settle();
  }

  private settle(): void {
    this.rows = emptyLogRows();
    this.saved.clear();
    this.undo = [];
    this.afterwards = [];
    this.storeChanged = false;
    this.ownerBefore = null;
    this.changed = false;
  }
}

/**
 * Adds a loaded entry to the index. Returns `next` if it is in sequence, `later` if it follows a gap, and
 * `nowhere` if it cannot be indexed. With `contiguous-prefix` disabled, a gap is not treated as corruption.
 */
function place(places: EntryIndex, record: number, seq: number): 'next' | 'later' | 'nowhere' {
  const expected = places.lastSeq + 1;
  if (seq < expected || seq - expected > gapMax) return 'nowhere';
  if (seq > expected) places.skipTo(seq - 1);
  places.push(record);
  return seq === expected || !isRuleEnabled('contiguous-prefix') ? 'next' : 'later';
}

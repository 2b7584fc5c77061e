/**
 * Allocates space for replication log entries in the log file.
 *
 * Entries are stored in fixed-size blocks. Each row of the SQLite table `log` holds one block and is called a
 * slot. A record is a numbered group of entries that occupies one or more blocks.
 *
 * Small entries are added to one partly filled block, across commits, until it is full. When a transaction
 * adds a large entry, that entry and the following ones go into a multi-block record, which ends with the
 * transaction.
 *
 * Once no entry of a record is needed, its slots are overwritten with new blocks. The
 * most recently freed slots are reused first, because SQLite still has their pages cached. The list of free
 * slots exists only in memory, and is rebuilt when the file is opened.
 *
 * Slots are numbered without gaps. To shrink the file, the needed blocks at its end are moved to free slots, and
 * the last rows are deleted.
 */
import { assert } from '../../../core/assert.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { BlockBuilder, markEntriesTruncated, isLargeEntry, MultiBlockRecordBuilder } from './log-block.js';
import type { LogBlockWrite, LogShrinkPlan } from './log-rows.js';

/** Exclusive upper bound on the number of log entries in one record (a group of entries stored together). */
const itemsBound = 256;

/** Sentinel row number for a block that is missing from the log file. Real rows are numbered from 1. */
export const missingBlockRowId = 0;

interface LogRecord {
  /** Row numbers, in the `log` table, of the blocks that make up this record, in order. */
  slots: number[];
  /** Number of entries in this record that have not been compacted or truncated. */
  live: number;
}

/** Identifies a record (a group of log entries) and the rows of the `log` table that store its blocks. */
export interface RecordLocation {
  record: number;
  slots: readonly number[];
}

/** Reads and writes the fixed-size blocks of the log file by row number (`slot`). */
export interface LogBlockStore {
  /**
   * Returns the block in row `slot` of the `log` table, including changes made by the current transaction.
   */
  block(slot: number): Uint8Array | undefined;
  /**
   * Adds a block to the rows that the current transaction writes. The block's bytes must not change until the
   * transaction has ended.
   */
  save(row: LogBlockWrite): void;
}

interface LatestRecord {
  record: number;
  items: number;
  /** The slot of the record's first block, from which the position is recovered. */
  slot: number;
}

interface OpenBlock {
  record: number;
  slot: number;
  /** Whether log entries were added to this block since it was last written to the log file. */
  isChanged: boolean;
  /**
   * Whether this partly filled log block already contains committed entries. If so, a rollback must restore
   * its entry count instead of freeing it.
   */
  isPreexisting: boolean;
}

export class LogBlockAllocator {
  private readonly records = new Map<number, LogRecord>();
  private free: number[] = [];
  private lowestFreeCount = Infinity;
  private slotCount = 0;
  private nextRecord = 1;
  private writtenBlocks = 0;
  private open: OpenBlock | null = null;
  /** Builder of the partly filled block to which small log entries are added. */
  private readonly builder = new BlockBuilder();
  /**
   * The group of log entries that is being built across several blocks, or null if there is none. A large
   * entry starts such a group, and the transaction's later entries join it even if they are small.
   */
  private multiBlock: { number: number; record: LogRecord } | null = null;
  private readonly multiBlockBuilder = new MultiBlockRecordBuilder();
  /**
   * Numbers of the records (groups of log entries) that the current transaction has started, so that a
   * rollback can discard them.
   */
  private readonly startedRecords: number[] = [];
  private readonly takenSlots: number[] = [];
  private slotCountBefore = 0;
  private grownRecord: { record: LogRecord; live: number } | null = null;
  /** Number and entry count of the newest committed record (group of entries) in the log file. */
  private latest: LatestRecord = { record: 0, items: 0, slot: missingBlockRowId };
  private latestWritten = this.latest;

  constructor(private readonly store: LogBlockStore) {}

  /**
   * Tells the allocator about a record (a group of log entries stored together) that was found while loading
   * the log file.
   * @param record - The record's number.
   * @param slots - The numbers of the table rows that the record occupies.
   * @param live - The number of its entries that are still needed. If 0, its rows become free for reuse.
   */
  registerRecord(record: number, slots: number[], live: number): void {
    if (live > 0) this.records.set(record, { slots, live });
    else this.reclaim(slots);
    this.registerNumber(record);
    for (const slot of slots) this.slotCount = Math.max(this.slotCount, slot);
    this.slotCountBefore = this.slotCount;
  }

  private reclaim(slots: readonly number[]): void {
    for (const slot of slots) if (slot !== missingBlockRowId) this.free.push(slot);
  }

  /**
   * Marks a record number as used, so that new records (groups of log entries) get higher numbers. Call it
   * only while loading the log file.
   */
  registerNumber(record: number): void {
    this.nextRecord = Math.max(this.nextRecord, record + 1);
  }

  /**
   * Reports a record (a group of log entries) that was found while loading the log file, so that {@link
   * position} can be computed from the newest one. Call it for every record, even if its entries are no
   * longer needed.
   * @param record - The record's number.
   * @param items - The number of entries in the record.
   * @param slot - The row that stores the record's first block.
   */
  registerBlock(record: number, items: number, slot: number): void {
    if (record > this.latest.record) this.latest = this.latestWritten = { record, items, slot };
  }

  /**
   * A counter that increases with every transaction that adds log entries. It is computed from the number and
   * entry count of the newest record (group of entries) in the log file, so it survives restarts.
   */
  get position(): number {
    return this.latest.record * itemsBound + this.latest.items;
  }

  /** Number of fixed-size blocks in the log file that are free to be overwritten. */
  get freeCount(): number {
    return this.free.length;
  }

  /** Number of fixed-size blocks in the log file that hold entries which are still needed. */
  get usedCount(): number {
    return this.slotCount - this.free.length;
  }

  /** Returns the number of blocks written since the last call, including those of failed transactions. */
  takeWrittenBlocks(): number {
    const written = this.writtenBlocks;
    this.writtenBlocks = 0;
    return written;
  }

  /** Returns the number of blocks of a record, divided by the number of its entries that are still needed. */
  blocksPerEntry(number: number): number {
    const record = this.records.get(number);
    return record === undefined ? 0 : record.slots.length / record.live;
  }

  locate(record: number): RecordLocation {
    const location = this.records.get(record);
    assert(location !== undefined, 'a live entry must be in a retained record', { record });
    return { record, slots: location.slots };
  }

  /**
   * The lowest record number that a log entry added from now on can get. A record is a numbered group of
   * entries that are stored together in the log file.
   */
  get next(): number {
    return this.multiBlock?.number ?? this.open?.record ?? this.nextRecord;
  }

  /**
   * Adds a log entry to the current transaction, and returns the number of the record (group of entries) that
   * will store it. Call {@link write} before committing, or the entry may not be written to the file.
   */
  add(partition: number, entry: Entry): number {
    if (this.multiBlock !== null && !this.multiBlockBuilder.fits(entry)) this.finishMultiBlock();
    if (this.multiBlock !== null || isLargeEntry(entry)) return this.addToMultiBlock(partition, entry);
    if (this.open === null || !this.builder.fits(entry)) {
      this.close();
      this.startBlock();
    }
    const { open } = this;
    assert(open !== null, 'a block must be open');
    const record = this.records.get(open.record);
    assert(record !== undefined, 'the open block must belong to a retained record');
    if (open.isPreexisting) this.grownRecord ??= { record, live: record.live };
    this.builder.add(partition, entry);
    open.isChanged = true;
    record.live += 1;
    return open.record;
  }

  private addToMultiBlock(partition: number, entry: Entry): number {
    this.multiBlock ??= this.startMultiBlock();
    this.multiBlockBuilder.add(partition, entry);
    this.multiBlock.record.live += 1;
    return this.multiBlock.number;
  }

  private startMultiBlock(): { number: number; record: LogRecord } {
    this.close();
    const number = this.allocateNumber();
    const record: LogRecord = { slots: [], live: 0 };
    this.records.set(number, record);
    return { number, record };
  }

  private finishMultiBlock(): void {
    if (this.multiBlock === null) return;
    const { number, record } = this.multiBlock;
    this.multiBlock = null;
    const items = this.multiBlockBuilder.count;
    for (const block of this.multiBlockBuilder.seal(number)) {
      const slot = this.allocateSlot();
      record.slots.push(slot);
      this.save(slot, block);
    }
    this.latestWritten = { record: number, items, slot: record.slots[0] ?? missingBlockRowId };
  }

  /**
   * Finishes the record (group of log entries) that is being filled, so that later entries start a new one.
   */
  close(): void {
    this.write();
    this.open = null;
  }

  private startBlock(): void {
    const record = this.allocateNumber();
    const slot = this.allocateSlot();
    this.builder.clear();
    this.records.set(record, { slots: [slot], live: 0 });
    this.open = { record, slot, isChanged: false, isPreexisting: false };
  }

  private allocateNumber(): number {
    const record = this.nextRecord;
    this.nextRecord += 1;
    this.startedRecords.push(record);
    return record;
  }

  private allocateSlot(): number {
    const slot = this.free.pop();
    this.lowestFreeCount = Math.min(this.lowestFreeCount, this.free.length);
    if (slot !== undefined) {
      this.takenSlots.push(slot);
      return slot;
    }
    this.slotCount += 1;
    return this.slotCount;
  }

  /**
   * Marks a partition's log entries after position `seq` as truncated in the file. `records` are the numbers
   * of the records that contain those entries.
   */
  markTruncated(records: readonly number[], partition: number, seq: number): void {
    this.close();
    for (const record of new Set(records)) {
      const [slot = 0] = this.locate(record).slots;
      const block = this.store.block(slot);
      assert(block !== undefined, 'a retained record must exist in the file');
      markEntriesTruncated(block, record, partition, seq);
      this.writtenBlocks += 1;
      this.store.save({ slot, isNew: false, block });
    }
  }

  /**
   * Frees the space of log entries that are no longer needed. Entries are stored in groups (records), and a
   * record's blocks become reusable once all of its entries are freed. Call it only after the transaction
   * that removed the entries has committed.
   * @param records - One element per freed entry: the number of the record that contains it.
   */
  release(records: readonly number[]): void {
    for (const number of records) {
      const record = this.records.get(number);
      assert(record !== undefined, 'a released entry must be in a retained record', { record: number });
      record.live -= 1;
      if (record.live > 0) continue;
      this.records.delete(number);
      this.reclaim(record.slots);
      if (this.open?.record === number) this.close();
    }
  }

  /** Returns the lowest number of free slots since the last call. */
  takeLowestFreeCount(): number {
    const lowest = Math.min(this.lowestFreeCount, this.free.length);
    this.lowestFreeCount = this.free.length;
    return lowest;
  }

  /**
   * Plans one step toward removing `surplus` slots from the end of the file, without changing anything. Call it
   * between transactions.
   *
   * @param stepSlots - Maximum number of slots that this step removes.
   * @returns Null if no slot can be removed.
   */
  planShrink(surplus: number, stepSlots: number): LogShrinkPlan | null {
    // The latest record must survive even if its slot is free, or the position would decrease on restart.
    const latestSlot = this.latest.slot;
    const removable = Math.min(surplus, this.free.length - 1);
    if (removable <= 0) return null;
    const removed = Math.min(removable, stepSlots);
    const slotCount = this.slotCount - removed;
    const obsolete = new Set<number>();
    const targets: number[] = [];
    for (const slot of this.free) {
      if (slot === latestSlot) continue;
      if (slot > slotCount) obsolete.add(slot);
      // Blocks move to slots that later steps will not remove.
      else if (slot <= this.slotCount - removable && targets.length < removed) targets.push(slot);
    }
    const moves: LogShrinkPlan['moves'] = [];
    for (let slot = slotCount + 1; slot <= this.slotCount; slot += 1) {
      if (obsolete.has(slot)) continue;
      const target = targets[moves.length];
      assert(target !== undefined, 'a moved block must have a free slot', { slot });
      moves.push([slot, target]);
    }
    return { moves, slotCount, removed };
  }

  /** Records that a plan of {@link planShrink} was committed. No other transaction may run in between. */
  shrunk({ moves, slotCount }: LogShrinkPlan): void {
    const targetOf = new Map(moves);
    const targets = new Set(targetOf.values());
    const moved = (slot: number) => (slot > slotCount ? (targetOf.get(slot) ?? slot) : slot);
    for (const record of this.records.values())
      if (record.slots.some((slot) => slot > slotCount)) record.slots = record.slots.map(moved);
    if (this.open !== null) this.open.slot = moved(this.open.slot);
    this.latest = this.latestWritten = { ...this.latest, slot: moved(this.latest.slot) };
    const free = this.free.filter((slot) => !targets.has(slot)).map(moved);
    this.free = free.filter((slot) => slot <= slotCount);
    this.slotCount = this.slotCountBefore = slotCount;
  }

  /**
   * Adds the blocks that have unwritten log entries to the current transaction. Call it before committing.
   */
  write(): void {
    this.finishMultiBlock();
    if (this.open?.isChanged !== true) return;
    this.latestWritten = { record: this.open.record, items: this.builder.count, slot: this.open.slot };
    this.save(this.open.slot, this.builder.seal(this.open.record));
    this.open.isChanged = false;
  }

  private save(slot: number, block: Uint8Array): void {
    this.writtenBlocks += 1;
    this.store.save({ slot, isNew: slot > this.slotCountBefore, block });
  }

  /**
   * Keeps the block allocations of the current log transaction, and discards the information needed to undo
   * them. Call it after the transaction has committed.
   */
  commit(): void {
    this.latest = this.latestWritten;
    this.builder.recycle();
    this.startedRecords.length = 0;
    this.takenSlots.length = 0;
    this.grownRecord = null;
    this.slotCountBefore = this.slotCount;
    if (this.open !== null) this.open.isPreexisting = true;
  }

  /**
   * Undoes the block allocations of a log transaction that failed. The next entry starts a new block, because
   * the buffer of the partly filled block may contain entries that were never committed.
   */
  rollBack(): void {
    this.latestWritten = this.latest;
    for (const record of this.startedRecords) this.records.delete(record);
    this.reclaim(this.takenSlots.reverse());
    this.slotCount = this.slotCountBefore;
    if (this.grownRecord !== null) this.grownRecord.record.live = this.grownRecord.live;
    this.open = null;
    this.commit();
  }
}

/**
 * Allocates space in the log file. Each row of the `log` table is a "slot" for one fixed-size block, and a
 * "record" is a numbered group of entries in one or more blocks. New blocks overwrite unused ones, so a
 * commit changes only their pages, and no row is ever deleted.
 *
 * Entries are added to the open block across commits until it is full. From the first large entry of a
 * transaction on, entries go into a multi-block record instead, which is completed with that transaction.
 *
 * A record is retained until it has no live entries. Its slots are then reused in LIFO order, because SQLite
 * still has their pages cached. The free list exists only in memory, and is rebuilt on opening.
 */
import { assert } from '../../../core/assert.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { BlockBuilder, markEntriesTruncated, isLargeEntry, MultiBlockRecordBuilder } from './log-block.js';
import type { LogBlockWrite } from './log-rows.js';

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
}

interface OpenBlock {
  record: number;
  slot: number;
  /** Whether entries were added since the block was last written. */
  isChanged: boolean;
  /** Whether this partly filled block was started by an earlier transaction. */
  isPreexisting: boolean;
}

export class LogBlockAllocator {
  private readonly records = new Map<number, LogRecord>();
  private readonly free: number[] = [];
  private slotCount = 0;
  private nextRecord = 1;
  private writtenBlocks = 0;
  private open: OpenBlock | null = null;
  /** Builder of the partly filled block to which small log entries are added. */
  private readonly builder = new BlockBuilder();
  /**
   * The multi-block record that the current transaction is filling with large entries, or null. While there
   * is one, small entries are added to it too.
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
  private latest: LatestRecord = { record: 0, items: 0 };
  private latestWritten = this.latest;

  constructor(private readonly store: LogBlockStore) {}

  /**
   * Registers a record (a group of log entries) that was found while loading the file. `slots` are the rows
   * that store its blocks, and `live` is the number of its entries that are still needed.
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

  /** Ensures that new records get numbers above `record`. Call it only while loading the file. */
  registerNumber(record: number): void {
    this.nextRecord = Math.max(this.nextRecord, record + 1);
  }

  /**
   * Tracks the newest record in the file, from which {@link position} is derived. Call it while loading the
   * file, for the first block of every record, even if its entries are no longer needed.
   */
  registerBlock(record: number, items: number): void {
    if (record > this.latest.record) this.latest = this.latestWritten = { record, items };
  }

  /**
   * A counter that increases with every transaction that adds log entries, even across restarts. It is
   * derived from the newest block in the file, which only a newer block can overwrite.
   */
  get position(): number {
    return this.latest.record * itemsBound + this.latest.items;
  }

  get freeCount(): number {
    return this.free.length;
  }

  get usedCount(): number {
    return this.slotCount - this.free.length;
  }

  /** Returns the number of blocks written since the last call. */
  takeWrittenBlocks(): number {
    const written = this.writtenBlocks;
    this.writtenBlocks = 0;
    return written;
  }

  locate(record: number): RecordLocation {
    const location = this.records.get(record);
    assert(location !== undefined, 'a live entry must be in a retained record', { record });
    return { record, slots: location.slots };
  }

  /**
   * A lower bound on the record number of any log entry that is added from now on. A record is a numbered
   * group of entries. This is the number of the record being filled, or of the next record if none is being
   * filled.
   */
  get next(): number {
    return this.multiBlock?.number ?? this.open?.record ?? this.nextRecord;
  }

  /** Adds an entry and returns its record number. It reaches the file only after {@link write}. */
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
    this.latestWritten = { record: number, items: this.multiBlockBuilder.count };
    for (const block of this.multiBlockBuilder.seal(number)) {
      const slot = this.allocateSlot();
      record.slots.push(slot);
      this.save(slot, block);
    }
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
   * Marks log entries as no longer needed, given the record number of each entry. The blocks of a record with
   * no remaining entries become reusable. Call it only after the transaction has committed.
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

  /**
   * Adds the blocks that have unwritten log entries to the current transaction. Call it before committing.
   */
  write(): void {
    this.finishMultiBlock();
    if (this.open?.isChanged !== true) return;
    this.latestWritten = { record: this.open.record, items: this.builder.count };
    this.save(this.open.slot, this.builder.seal(this.open.record));
    this.open.isChanged = false;
  }

  private save(slot: number, block: Uint8Array): void {
    this.writtenBlocks += 1;
    this.store.save({ slot, isNew: slot > this.slotCountBefore, block });
  }

  /** Makes the changes permanent after the transaction has committed. */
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
   * Undoes the block allocations of a transaction that did not commit. The partly filled block is abandoned,
   * because its buffer may contain entries that never reached the file.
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

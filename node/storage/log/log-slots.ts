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
import type { Entry } from '../../../core/protocol/wire/entry.js';
import { BlockBuilder, markEntriesTruncated, isLargeEntry, MultiBlockRecordBuilder } from './log-block.js';
import type { LogBlockWrite } from './log-rows.js';

/** Exclusive upper bound of the number of entries in a record. */
const itemsBound = 256;

/** Sentinel row number for a block that is missing from the log file. Real rows are numbered from 1. */
export const missingSlot = 0;

interface LogRecord {
  /** Row numbers, in the `log` table, of the blocks that make up this record, in order. */
  slots: number[];
  /** Number of live entries. */
  live: number;
}

/** Identifies a record (a group of log entries) and the rows of the `log` table that store its blocks. */
export interface RecordLocation {
  record: number;
  slots: readonly number[];
}

/** Reads and writes the fixed-size blocks of the log file by row number (`slot`). */
export interface LogBlockStore {
  /** Returns a slot's block, including changes made by the current transaction. */
  block(slot: number): Uint8Array | undefined;
  /**
   * Writes a block with the current transaction. The block must not change until the transaction has ended.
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
  /** Whether the block existed before the current transaction. */
  isPreexisting: boolean;
}

export class LogBlockAllocator {
  private readonly records = new Map<number, LogRecord>();
  private readonly free: number[] = [];
  private slotCount = 0;
  private nextRecord = 1;
  private writtenBlocks = 0;
  private open: OpenBlock | null = null;
  /** Builder of the open block. */
  private readonly builder = new BlockBuilder();
  /**
   * The multi-block record that the current transaction is filling with large entries, or null. While there
   * is one, small entries are added to it too.
   */
  private multiBlock: { number: number; record: LogRecord } | null = null;
  private readonly multiBlockBuilder = new MultiBlockRecordBuilder();
  /** Undo state of the current transaction: the records it started and the free slots it took. */
  private readonly startedRecords: number[] = [];
  private readonly takenSlots: number[] = [];
  private slotCountBefore = 0;
  private grownRecord: { record: LogRecord; live: number } | null = null;
  /** Number and entry count of the newest committed record (group of entries) in the log file. */
  private latest: LatestRecord = { record: 0, items: 0 };
  private latestWritten = this.latest;

  constructor(private readonly store: LogBlockStore) {}

  /** Registers a record found in the file, with its number of live entries. Call it only while opening. */
  registerRecord(record: number, slots: number[], live: number): void {
    if (live > 0) this.records.set(record, { slots, live });
    else this.reclaim(slots);
    this.registerNumber(record);
    for (const slot of slots) this.slotCount = Math.max(this.slotCount, slot);
    this.slotCountBefore = this.slotCount;
  }

  private reclaim(slots: readonly number[]): void {
    for (const slot of slots) if (slot !== missingSlot) this.free.push(slot);
  }

  /** Registers a record number that is or was in use. Call it only while opening. */
  registerNumber(record: number): void {
    this.nextRecord = Math.max(this.nextRecord, record + 1);
  }

  /** Registers the first block of a record in the file, whether live or not. Call it only while opening. */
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
   * The lowest record number under which a future log entry can be stored. Unless a record is still being
   * filled, all existing entries have lower numbers.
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

  /** Closes the open record, so that later entries go into new records. */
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

  /** Flags the partition's entries after `seq`, which are in `records`, as truncated in the file. */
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

  /** Adds the pending blocks to the transaction. Call it before committing. */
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

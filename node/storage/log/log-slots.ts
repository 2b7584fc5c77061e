/**
 * Allocates the rows of the `log` table as slots of one block each. New blocks overwrite unused ones, so a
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
import { BlockBuilder, markItemsTruncated, isLargeEntry, MultiBlockRecordBuilder } from './log-block.js';
import type { SlotRow } from './log-rows.js';

/** Exclusive upper bound of the number of entries in a record. */
const itemsBound = 256;

/** Sentinel for the slot of a missing piece. Real slots are numbered from 1. */
export const missingSlot = 0;

interface LogRecord {
  /** The slot of each piece. */
  slots: number[];
  /** Number of live entries. */
  live: number;
}

/** The location of a record, as needed by a reader. */
export interface RecordLocation {
  record: number;
  slots: readonly number[];
}

/** Storage for slots. */
export interface SlotStore {
  /** Returns a slot's block, including changes made by the current transaction. */
  block(slot: number): Uint8Array | undefined;
  /**
   * Writes a block with the current transaction. The block must not change until the transaction has ended.
   */
  save(row: SlotRow): void;
}

interface NewestRecord {
  record: number;
  items: number;
}

interface OpenBlock {
  record: number;
  slot: number;
  /** Whether entries were added since the block was last written. */
  isChanged: boolean;
  /** Whether the block existed before the current transaction. */
  isOlder: boolean;
}

export class LogSlots {
  private readonly records = new Map<number, LogRecord>();
  private readonly free: number[] = [];
  private slotCount = 0;
  private nextRecord = 1;
  private writtenBlocks = 0;
  private open: OpenBlock | null = null;
  /** Builder of the open block. */
  private readonly builder = new BlockBuilder();
  /**
   * The multi-block record being built by the current transaction. While it is set, there is no open block.
   */
  private run: { number: number; record: LogRecord } | null = null;
  private readonly runBuilder = new MultiBlockRecordBuilder();
  /** Undo state of the current transaction: the records it started and the free slots it took. */
  private readonly begun: number[] = [];
  private readonly taken: number[] = [];
  private slotCountBefore = 0;
  private grownRecord: { record: LogRecord; live: number } | null = null;
  /** The latest committed record and its entry count. `newestWritten` includes the current transaction. */
  private newest: NewestRecord = { record: 0, items: 0 };
  private newestWritten = this.newest;

  constructor(private readonly store: SlotStore) {}

  /** Registers a record found in the file, with its number of live entries. Call it only while opening. */
  found(record: number, slots: number[], live: number): void {
    if (live > 0) this.records.set(record, { slots, live });
    else this.reclaim(slots);
    this.seen(record);
    for (const slot of slots) this.slotCount = Math.max(this.slotCount, slot);
    this.slotCountBefore = this.slotCount;
  }

  private reclaim(slots: readonly number[]): void {
    for (const slot of slots) if (slot !== missingSlot) this.free.push(slot);
  }

  /** Registers a record number that is or was in use. Call it only while opening. */
  seen(record: number): void {
    this.nextRecord = Math.max(this.nextRecord, record + 1);
  }

  /** Registers the first block of a record in the file, whether live or not. Call it only while opening. */
  foundBlock(record: number, items: number): void {
    if (record > this.newest.record) this.newest = this.newestWritten = { record, items };
  }

  /**
   * A value that increases with every transaction that adds entries, even across restarts. It never
   * decreases, because the latest block is only overwritten by a later one.
   */
  get position(): number {
    return this.newest.record * itemsBound + this.newest.items;
  }

  get freeCount(): number {
    return this.free.length;
  }

  get keptCount(): number {
    return this.slotCount - this.free.length;
  }

  /** Returns the number of blocks written since the last call. */
  takeWrittenBlocks(): number {
    const written = this.writtenBlocks;
    this.writtenBlocks = 0;
    return written;
  }

  place(record: number): RecordLocation {
    const found = this.records.get(record);
    assert(found !== undefined, 'an entry that counts is in a record', { record });
    return { record, slots: found.slots };
  }

  /**
   * Lower bound of the record numbers of all future entries. If no record is open, it is also greater than
   * those of all earlier entries.
   */
  get next(): number {
    return this.run?.number ?? this.open?.record ?? this.nextRecord;
  }

  /** Adds an entry and returns its record number. It reaches the file only after {@link write}. */
  add(partition: number, entry: Entry): number {
    if (this.run !== null && !this.runBuilder.fits(entry)) this.endRun();
    if (this.run !== null || isLargeEntry(entry)) return this.addToRun(partition, entry);
    if (this.open === null || !this.builder.fits(entry)) {
      this.close();
      this.begin();
    }
    const { open } = this;
    assert(open !== null, 'a block was opened');
    const record = this.records.get(open.record);
    assert(record !== undefined, 'the open block is of a record that is kept');
    if (open.isOlder) this.grownRecord ??= { record, live: record.live };
    this.builder.add(partition, entry);
    open.isChanged = true;
    record.live += 1;
    return open.record;
  }

  private addToRun(partition: number, entry: Entry): number {
    this.run ??= this.beginRun();
    this.runBuilder.add(partition, entry);
    this.run.record.live += 1;
    return this.run.number;
  }

  private beginRun(): { number: number; record: LogRecord } {
    this.close();
    const number = this.takeNumber();
    const record: LogRecord = { slots: [], live: 0 };
    this.records.set(number, record);
    return { number, record };
  }

  private endRun(): void {
    if (this.run === null) return;
    const { number, record } = this.run;
    this.run = null;
    this.newestWritten = { record: number, items: this.runBuilder.count };
    for (const block of this.runBuilder.seal(number)) {
      const slot = this.takeSlot();
      record.slots.push(slot);
      this.save(slot, block);
    }
  }

  /** Closes the open record, so that later entries go into new records. */
  close(): void {
    this.write();
    this.open = null;
  }

  private begin(): void {
    const record = this.takeNumber();
    const slot = this.takeSlot();
    this.builder.clear();
    this.records.set(record, { slots: [slot], live: 0 });
    this.open = { record, slot, isChanged: false, isOlder: false };
  }

  private takeNumber(): number {
    const record = this.nextRecord;
    this.nextRecord += 1;
    this.begun.push(record);
    return record;
  }

  private takeSlot(): number {
    const slot = this.free.pop();
    if (slot !== undefined) {
      this.taken.push(slot);
      return slot;
    }
    this.slotCount += 1;
    return this.slotCount;
  }

  /** Flags the partition's entries after `seq`, which are in `records`, as truncated in the file. */
  cut(records: readonly number[], partition: number, seq: number): void {
    this.close();
    for (const record of new Set(records)) {
      const [slot = 0] = this.place(record).slots;
      const block = this.store.block(slot);
      assert(block !== undefined, 'a record that is kept is in the file');
      markItemsTruncated(block, record, partition, seq);
      this.writtenBlocks += 1;
      this.store.save({ slot, isNew: false, block });
    }
  }

  /**
   * Releases one live entry per occurrence of a record number, and frees records without live entries. Call
   * it only after the transaction has committed.
   */
  release(records: readonly number[]): void {
    for (const number of records) {
      const record = this.records.get(number);
      assert(record !== undefined, 'what counted was in a record', { record: number });
      record.live -= 1;
      if (record.live > 0) continue;
      this.records.delete(number);
      this.reclaim(record.slots);
      if (this.open?.record === number) this.close();
    }
  }

  /** Adds the pending blocks to the transaction. Call it before committing. */
  write(): void {
    this.endRun();
    if (this.open?.isChanged !== true) return;
    this.newestWritten = { record: this.open.record, items: this.builder.count };
    this.save(this.open.slot, this.builder.seal(this.open.record));
    this.open.isChanged = false;
  }

  private save(slot: number, block: Uint8Array): void {
    this.writtenBlocks += 1;
    this.store.save({ slot, isNew: slot > this.slotCountBefore, block });
  }

  /** Makes the changes permanent after the transaction has committed. */
  keep(): void {
    this.newest = this.newestWritten;
    this.builder.recycle();
    this.begun.length = 0;
    this.taken.length = 0;
    this.grownRecord = null;
    this.slotCountBefore = this.slotCount;
    if (this.open !== null) this.open.isOlder = true;
  }

  /**
   * Rolls back a transaction that did not commit. The open block is closed with the content that the file
   * has.
   */
  revert(): void {
    this.newestWritten = this.newest;
    for (const record of this.begun) this.records.delete(record);
    this.reclaim(this.taken.reverse());
    this.slotCount = this.slotCountBefore;
    if (this.grownRecord !== null) this.grownRecord.record.live = this.grownRecord.live;
    this.open = null;
    this.keep();
  }
}

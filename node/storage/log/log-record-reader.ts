/**
 * Reads entries from log records and verifies their checksums. Used by both `LogFile` and the reader thread.
 */
import type Database from 'better-sqlite3';
import { parseEntry, type Entry } from '../../../core/protocol/wire/entry.js';
import { checksum } from '../../../platform/checksum.js';
import {
  readEntryBytes,
  readBlockHeader,
  readBlockItems,
  type BlockHeader,
  type BlockItem,
} from './log-block.js';
import { missingSlot, type RecordLocation } from './log-slots.js';
import { StorageError } from '../storage-error.js';

interface FoundRecord {
  place: RecordLocation;
  head: BlockHeader;
  items: BlockItem[];
  /** The blocks read so far, by piece index. */
  blocks: Map<number, Uint8Array>;
}

export class LogRecordReader {
  private readonly statement;

  constructor(database: Database.Database) {
    this.statement = database.prepare<[number], Uint8Array>('SELECT block FROM log WHERE slot = ?').pluck();
  }

  /**
   * Returns a partition's entries starting at `fromSeq` from the records in `places`: up to `bytesMax` bytes,
   * but at least one entry. Stops early at a record that has been overwritten.
   *
   * @throws StorageError if an entry is corrupt.
   */
  read(partition: number, fromSeq: number, places: readonly RecordLocation[], bytesMax: number): Entry[] {
    const entries: Entry[] = [];
    let byteCount = 0;
    for (const place of places) {
      const record = this.find(place);
      if (record === null) break;
      for (const item of record.items) {
        const { partition: owner, seq, isCut, length } = item;
        const expected = fromSeq + entries.length;
        if (owner !== partition || seq !== expected || isCut) continue;
        byteCount += length;
        if (byteCount > bytesMax && entries.length > 0) return entries;
        const bytes = this.bytesOf(record, item);
        if (bytes === null) return entries;
        entries.push(soundEntry(partition, seq, bytes));
      }
    }
    return entries;
  }

  /** Reads a record's first block. Returns null if it has been overwritten in the meantime. */
  private find(place: RecordLocation): FoundRecord | null {
    const found = this.block(place, 0);
    if (found === null) return null;
    const { block, head } = found;
    return { place, head, items: readBlockItems(block, head), blocks: new Map([[0, block]]) };
  }

  private block(
    { record, slots }: RecordLocation,
    piece: number,
  ): { block: Uint8Array; head: BlockHeader } | null {
    const block = this.statement.get(slots[piece] ?? missingSlot);
    const head = block === undefined ? null : soundHead(block, record);
    return block === undefined || head?.record !== record || head.piece !== piece ? null : { block, head };
  }

  /**
   * Returns a copy of an entry's bytes, since a view would retain entire blocks, or null if a piece is gone.
   */
  private bytesOf({ place, head, blocks }: FoundRecord, item: BlockItem): Uint8Array | null {
    const bytes = readEntryBytes(head, item, (piece) => {
      const block = blocks.get(piece) ?? this.block(place, piece)?.block ?? null;
      if (block !== null) blocks.set(piece, block);
      return block;
    });
    return bytes === null ? null : new Uint8Array(bytes);
  }
}

function soundHead(block: Uint8Array, record: number): BlockHeader {
  try {
    return readBlockHeader(block);
  } catch (error) {
    throw new StorageError(`record ${record} is damaged in the log`, { cause: error });
  }
}

function soundEntry(partition: number, seq: number, bytes: Uint8Array): Entry {
  const where = `entry ${seq} of partition ${partition}`;
  try {
    const entry = parseEntry(bytes, checksum);
    if (entry.seq === seq) return entry;
  } catch (error) {
    throw new StorageError(`${where} is damaged in the log`, { cause: error });
  }
  throw new StorageError(`${where} is in another's place in the log`);
}

/**
 * Reads entries from log records and verifies their checksums. Used by both `LogFile` and the reader thread.
 */
import type Database from 'better-sqlite3';
import { parseEntry, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { checksum } from '../../../platform/checksum.js';
import {
  readEntryBytes,
  readBlockHeader,
  readEntryDescriptors,
  type BlockHeader,
  type LogEntryDescriptor,
} from './log-block.js';
import { missingBlockRowId, type RecordLocation } from './log-block-allocator.js';
import { StorageError } from '../storage-error.js';

interface LoadedRecord {
  location: RecordLocation;
  header: BlockHeader;
  items: LogEntryDescriptor[];
  /** The blocks of this record that have been read so far, by their index within the record. */
  blocks: Map<number, Uint8Array>;
}

export class LogRecordReader {
  private readonly statement;

  constructor(database: Database.Database) {
    this.statement = database.prepare<[number], Uint8Array>('SELECT block FROM log WHERE slot = ?').pluck();
  }

  /**
   * Reads a partition's consecutive log entries, starting at `fromSeq`, from the given locations in the log
   * file. Returns at most `maxBytes` bytes, except that the first entry may be larger. Stops early if a
   * location has since been overwritten.
   *
   * @throws StorageError if an entry is corrupt.
   */
  read(partition: number, fromSeq: number, locations: readonly RecordLocation[], maxBytes: number): Entry[] {
    const entries: Entry[] = [];
    let byteCount = 0;
    for (const location of locations) {
      const record = this.find(location);
      if (record === null) break;
      for (const item of record.items) {
        const { seq, isTruncated, length } = item;
        const expected = fromSeq + entries.length;
        if (item.partition !== partition || seq !== expected || isTruncated) continue;
        byteCount += length;
        if (byteCount > maxBytes && entries.length > 0) return entries;
        const bytes = this.copyEntryBytes(record, item);
        if (bytes === null) return entries;
        entries.push(parseLogEntry(partition, seq, bytes));
      }
    }
    return entries;
  }

  /**
   * Reads the first block of a record (a group of log entries). Returns null if the block has been reused for
   * another record since `location` was looked up.
   */
  private find(location: RecordLocation): LoadedRecord | null {
    const found = this.block(location, 0);
    if (found === null) return null;
    const { block, header } = found;
    return { location, header, items: readEntryDescriptors(block, header), blocks: new Map([[0, block]]) };
  }

  private block({ record, slots }: RecordLocation, piece: number) {
    const block = this.statement.get(slots[piece] ?? missingBlockRowId);
    if (block === undefined) return null;
    const header = parseHeader(block, record);
    return header.record === record && header.piece === piece ? { block, header } : null;
  }

  /**
   * Returns a copy of a log entry's bytes, or null if one of its blocks has been reused. The bytes are copied
   * because a view would keep entire blocks in memory.
   */
  private copyEntryBytes(record: LoadedRecord, item: LogEntryDescriptor): Uint8Array | null {
    const { location, header, blocks } = record;
    const bytes = readEntryBytes(header, item, (piece) => {
      const block = blocks.get(piece) ?? this.block(location, piece)?.block ?? null;
      if (block !== null) blocks.set(piece, block);
      return block;
    });
    return bytes === null ? null : new Uint8Array(bytes);
  }
}

function parseHeader(block: Uint8Array, record: number): BlockHeader {
  try {
    return readBlockHeader(block);
  } catch (error) {
    throw new StorageError(`record ${record} of the log is corrupt`, { cause: error });
  }
}

function parseLogEntry(partition: number, seq: number, bytes: Uint8Array): Entry {
  const where = `entry ${seq} of partition ${partition}`;
  try {
    const entry = parseEntry(bytes, checksum);
    if (entry.seq === seq) return entry;
  } catch (error) {
    throw new StorageError(`${where} is corrupt in the log`, { cause: error });
  }
  throw new StorageError(`${where} has the wrong sequence number in the log`);
}

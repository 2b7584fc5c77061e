/**
 * Binary format of the rows in the `log` table. Each row is a fixed-size block, so SQLite overwrites it in
 * place and changes exactly one page.
 *
 * A *record* is the numbered unit of storage. It is either a single block of complete entries, or a
 * multi-block record: entries of one transaction, including large ones, that span several blocks
 * (*pieces*).
 *
 *   block:  head | entry bytes ... unused ... | last item | ... | first item
 *   head:   format u8 | record u56 | piece u16 | pieces u16 | items u16 | bytes u16 | checksum u32
 *   item:   partition u16 | flags u8 | entry length u32 | epoch u56 | seq u56
 *
 * Each item describes one entry, in order. Only a record's first block has items. The checksum covers the
 * preceding head fields and the items, while each entry has its own checksum, so a block's contents can be
 * identified even if an entry is corrupt.
 */
import { assert } from '../../../core/assert.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { getUint16, getUint32, setUint16, setUint32 } from '../../../core/protocol/wire/big-endian.js';
import { checksum, continueChecksum } from '../../../platform/checksum.js';
import { DataLossError } from '../storage-error.js';

/** Size of a block. With SQLite's row header, it almost exactly fills a 4 KiB page. */
export const blockBytes = 4_048;
export const blockHeaderBytes = 20;
export const entryDescriptorBytes = 21;
export const logBlockFormatVersion = 1;
const checksumOffset = 16;
/** Number of bytes in a block that are available for log entries and their descriptors. */
const payloadBytes = blockBytes - blockHeaderBytes;
/** Maximum number of buffers pooled for later transactions. */
const maxSpareBuffers = 64;
/**
 * Maximum number of blocks in a record (a group of log entries stored together), unless it consists of a
 * single larger entry. The limit is low because a record's blocks can be reused only after all of its entries
 * have been compacted.
 */
export const maxRecordBlocks = 8;
/**
 * Maximum number of log entries in a record that spans several blocks. Their descriptors must all fit into
 * its first block.
 */
const maxRecordItems = 96;
/** Flag in a log entry's descriptor that marks the entry as removed by log truncation. */
const truncatedFlag = 1;

export interface BlockHeader {
  record: number;
  /**
   * Zero-based index of this block among the blocks of its record (a group of log entries stored together).
   */
  piece: number;
  pieces: number;
  items: number;
  /** Total size of the log entry data in this block, in bytes. */
  bytes: number;
}

export interface LogEntryDescriptor {
  partition: number;
  epoch: number;
  seq: number;
  length: number;
  /**
   * Byte offset of this log entry's data, counted from the start of the first entry in the same record (a
   * group of entries stored together).
   */
  offset: number;
  isTruncated: boolean;
}

function setUint56(bytes: Uint8Array, offset: number, value: number): void {
  const high = Math.floor(value / 0x1_0000_0000);
  bytes[offset] = high >>> 16;
  setUint16(bytes, offset + 1, high & 0xffff);
  setUint32(bytes, offset + 3, value >>> 0);
}

function getUint56(bytes: Uint8Array, offset: number): number {
  const high = (bytes[offset] ?? 0) * 0x1_0000 + getUint16(bytes, offset + 1);
  return high * 0x1_0000_0000 + getUint32(bytes, offset + 3);
}

function itemOffset(index: number): number {
  return blockBytes - (index + 1) * entryDescriptorBytes;
}

function headerChecksum(block: Uint8Array, items: number): number {
  const descriptors = block.subarray(blockBytes - items * entryDescriptorBytes);
  return continueChecksum(descriptors, checksum(block.subarray(0, checksumOffset)));
}

function writeHeader(block: Uint8Array, header: BlockHeader): void {
  block[0] = logBlockFormatVersion;
  setUint56(block, 1, header.record);
  setUint16(block, 8, header.piece);
  setUint16(block, 10, header.pieces);
  setUint16(block, 12, header.items);
  setUint16(block, 14, header.bytes);
  setUint32(block, checksumOffset, headerChecksum(block, header.items));
}

function writeItem(block: Uint8Array, index: number, partition: number, entry: Entry): void {
  const offset = itemOffset(index);
  setUint16(block, offset, partition);
  block[offset + 2] = 0;
  setUint32(block, offset + 3, entry.bytes.length);
  setUint56(block, offset + 7, entry.epoch);
  setUint56(block, offset + 14, entry.seq);
}

/**
 * Packs small log entries into one fixed-size block. More entries can be added after the block has been
 * written, in which case it is written again.
 */
export class BlockBuilder {
  private block: Uint8Array = new Uint8Array(blockBytes);
  /**
   * Blocks that were filled during the current transaction. Their buffers are reused after the transaction
   * ends.
   */
  private readonly full: Uint8Array[] = [];
  private readonly spare: Uint8Array[] = [];
  private items = 0;
  private bytes = 0;

  /** Number of entries in the current block. */
  get count(): number {
    return this.items;
  }

  fits({ bytes }: Entry): boolean {
    return this.bytes + bytes.length + (this.items + 1) * entryDescriptorBytes <= payloadBytes;
  }

  add(partition: number, entry: Entry): void {
    assert(this.fits(entry), 'the entry must fit into the block');
    this.block.set(entry.bytes, blockHeaderBytes + this.bytes);
    writeItem(this.block, this.items, partition, entry);
    this.items += 1;
    this.bytes += entry.bytes.length;
  }

  /**
   * Fills in the header of the current log block and returns the block, ready to be written to the log file.
   * `record` is the number that identifies the block's group of entries.
   */
  seal(record: number): Uint8Array {
    writeHeader(this.block, { record, piece: 0, pieces: 1, items: this.items, bytes: this.bytes });
    return this.block;
  }

  /**
   * Starts a new, empty block. The previous block's buffer is not reused until {@link recycle} is called,
   * because it may not have been written yet.
   */
  clear(): void {
    this.full.push(this.block);
    this.block = this.spare.pop() ?? new Uint8Array(blockBytes);
    this.items = 0;
    this.bytes = 0;
  }

  /**
   * Makes the buffers of the log blocks that this transaction filled available for reuse. Call it only after
   * the transaction has ended.
   */
  recycle(): void {
    for (const block of this.full) if (this.spare.length < maxSpareBuffers) this.spare.push(block);
    this.full.length = 0;
  }
}

/** A replication log entry, together with the number of the partition that it belongs to. */
interface PartitionEntry {
  partition: number;
  entry: Entry;
}

/**
 * Returns whether an entry needs more than half a block. Such entries are written as a multi-block record.
 */
export function isLargeEntry({ bytes }: Entry): boolean {
  return bytes.length + entryDescriptorBytes > payloadBytes / 2;
}

/**
 * Packs log entries back to back across several fixed-size blocks of the log file. The result is called a
 * multi-block record, and is used for large entries.
 */
export class MultiBlockRecordBuilder {
  private entries: PartitionEntry[] = [];
  private bytes = 0;

  get count(): number {
    return this.entries.length;
  }

  /**
   * Returns whether a log entry fits into the multi-block record that is being built. The record's first
   * entry always fits, whatever its size.
   */
  fits({ bytes }: Entry): boolean {
    const items = this.entries.length + 1;
    const totalBytes = this.bytes + bytes.length + items * entryDescriptorBytes;
    return items === 1 || (items <= maxRecordItems && totalBytes <= maxRecordBlocks * payloadBytes);
  }

  add(partition: number, entry: Entry): void {
    assert(this.fits(entry), 'the entry must fit into the multi-block record');
    this.entries.push({ partition, entry });
    this.bytes += entry.bytes.length;
  }

  /**
   * Encodes the added log entries into fixed-size blocks, returns the blocks in order, and resets the
   * builder. `record` is the record number to store in each block's header.
   */
  seal(record: number): Uint8Array[] {
    const { entries, bytes } = this;
    this.entries = [];
    this.bytes = 0;
    assert(entries.length > 0, 'a multi-block record must not be empty');
    const first = payloadBytes - entries.length * entryDescriptorBytes;
    const pieces = 1 + Math.ceil((bytes - first) / payloadBytes);
    assert(pieces <= 0xffff, 'the block count of a record must fit into 16 bits');
    // Use a single buffer, so that it is posted to the writer thread in one piece.
    const memory = new Uint8Array(pieces * blockBytes);
    const blocks = Array.from({ length: pieces }, (_, piece) =>
      memory.subarray(piece * blockBytes, (piece + 1) * blockBytes),
    );
    copyEntries(entries, blocks, first);
    blocks.forEach((block, piece) => {
      const from = piece === 0 ? 0 : first + (piece - 1) * payloadBytes;
      const length = Math.min(bytes - from, piece === 0 ? first : payloadBytes);
      writeHeader(block, { record, piece, pieces, items: piece === 0 ? entries.length : 0, bytes: length });
    });
    return blocks;
  }
}

/**
 * Copies log entries into consecutive blocks, and writes the descriptors of all entries into the first block.
 *
 * @param first - The capacity of the first block for entry data, in bytes, excluding the descriptors.
 */
function copyEntries(entries: readonly PartitionEntry[], blocks: readonly Uint8Array[], first: number): void {
  let piece = 0;
  let used = 0;
  entries.forEach(({ partition, entry }, index) => {
    const [header] = blocks;
    if (header !== undefined) writeItem(header, index, partition, entry);
    for (let from = 0; from < entry.bytes.length;) {
      const capacity = piece === 0 ? first : payloadBytes;
      const part = entry.bytes.subarray(from, from + capacity - used);
      blocks[piece]?.set(part, blockHeaderBytes + used);
      from += part.length;
      used += part.length;
      if (used === capacity) {
        piece += 1;
        used = 0;
      }
    }
  });
}

/**
 * Parses a log block's header and verifies its checksum.
 *
 * @throws DataLossError if the header or the entry descriptors are corrupt, since the affected partitions are
 *   then unknown.
 */
export function readBlockHeader(block: unknown): BlockHeader {
  // A corrupt SQLite row header can turn the blob into a value of any type.
  if (!(block instanceof Uint8Array) || !isValidBlock(block))
    throw new DataLossError('a block of the log is corrupt');
  return {
    record: getUint56(block, 1),
    piece: getUint16(block, 8),
    pieces: getUint16(block, 10),
    items: getUint16(block, 12),
    bytes: getUint16(block, 14),
  };
}

function isValidBlock(block: Uint8Array): boolean {
  const items = getUint16(block, 12);
  return (
    block.length === blockBytes &&
    block[0] === logBlockFormatVersion &&
    items * entryDescriptorBytes <= payloadBytes &&
    getUint32(block, checksumOffset) === headerChecksum(block, items)
  );
}

export function readEntryDescriptors(block: Uint8Array, { items }: BlockHeader): LogEntryDescriptor[] {
  let offset = 0;
  return Array.from({ length: items }, (_, index) => {
    const from = itemOffset(index);
    const length = getUint32(block, from + 3);
    const item: LogEntryDescriptor = {
      partition: getUint16(block, from),
      epoch: getUint56(block, from + 7),
      seq: getUint56(block, from + 14),
      length,
      offset,
      isTruncated: ((block[from + 2] ?? 0) & truncatedFlag) !== 0,
    };
    offset += length;
    return item;
  });
}

/**
 * Returns the bytes of one log entry, which may span several blocks, or null if a block is missing. `block`
 * is called only for the blocks that contain the entry. The result may share memory with a block.
 */
export function readEntryBytes(
  header: BlockHeader,
  { offset, length }: LogEntryDescriptor,
  block: (piece: number) => Uint8Array | null,
): Uint8Array | null {
  const first = payloadBytes - header.items * entryDescriptorBytes;
  const pieceOf = (byte: number) => (byte < first ? 0 : 1 + Math.floor((byte - first) / payloadBytes));
  const from = pieceOf(offset);
  const parts: Uint8Array[] = [];
  for (let piece = from; piece <= pieceOf(offset + length - 1); piece += 1) {
    const found = block(piece);
    if (found === null) return null;
    parts.push(found.subarray(blockHeaderBytes, blockHeaderBytes + getUint16(found, 14)));
  }
  const skip = from === 0 ? offset : (offset - first) % payloadBytes;
  const [only] = parts;
  const joined = parts.length === 1 && only !== undefined ? only : Buffer.concat(parts);
  return joined.subarray(skip, skip + length);
}

/**
 * Marks a partition's log entries after position `seq` as truncated, by setting a flag in their descriptors.
 * Modifies `block` in place. It must be the first block of `record` (a group of entries), because only that
 * block contains descriptors.
 */
export function markEntriesTruncated(
  block: Uint8Array,
  record: number,
  partition: number,
  seq: number,
): void {
  const header = readBlockHeader(block);
  assert(header.record === record && header.piece === 0, 'the block must be the first block of the record');
  readEntryDescriptors(block, header).forEach((item, index) => {
    const from = itemOffset(index) + 2;
    if (item.partition === partition && item.seq > seq) block[from] = (block[from] ?? 0) | truncatedFlag;
  });
  writeHeader(block, header);
}

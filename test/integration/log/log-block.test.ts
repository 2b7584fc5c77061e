import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import {
  BlockBuilder,
  blockBytes,
  markEntriesTruncated,
  readEntryBytes,
  blockHeaderBytes,
  isLargeEntry,
  entryDescriptorBytes,
  readBlockHeader,
  readEntryDescriptors,
  MultiBlockRecordBuilder,
} from '../../../node/storage/log/log-block.js';
import { entry, entryOfSize } from '../local-store/entries.js';

interface Found {
  partition: number;
  epoch: number;
  seq: number;
  /** Entry bytes in base64, which is fast to compare. */
  bytes: string;
}

/** Decodes the entries of a record as a reader does, fetching only the blocks that each entry needs. */
function found(blocks: readonly Uint8Array[]): Found[] {
  const [first = new Uint8Array(0)] = blocks;
  const head = readBlockHeader(first);
  return readEntryDescriptors(first, head).map((item) => {
    const bytes = readEntryBytes(head, item, (piece) => blocks[piece] ?? null);
    if (bytes === null) throw new Error(`requested a piece beyond the end of entry ${item.seq}`);
    const { partition, epoch, seq } = item;
    return { partition, epoch, seq, bytes: Buffer.from(bytes).toString('base64') };
  });
}

function asFound(partition: number, { epoch, seq, bytes }: Entry): Found {
  return { partition, epoch, seq, bytes: Buffer.from(bytes).toString('base64') };
}

const recordNumber = fc.integer({ min: 1, max: 2 ** 53 - 1 });

describe('log block', () => {
  it('round-trips entries of any size', async () => {
    const sizes = fc.array(fc.integer({ min: 100, max: 2_500 }), { minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(sizes, recordNumber, (lengths, record) => {
        const builder = new BlockBuilder();
        const taken: Found[] = [];
        lengths.forEach((length, index) => {
          const one = entryOfSize(index + 1, length);
          if (!builder.fits(one)) return;
          builder.add(index, one);
          taken.push(asFound(index, one));
        });
        const block = builder.seal(record);
        expect(readBlockHeader(block)).toMatchObject({ record, piece: 0, pieces: 1 });
        expect(found([block])).toEqual(taken);
      }),
      { numRuns: 200 },
    );
  });

  it('accepts an entry that exactly fills the block', () => {
    const most = blockBytes - blockHeaderBytes - entryDescriptorBytes;
    expect(new BlockBuilder().fits(entryOfSize(1, most))).toBe(true);
    expect(new BlockBuilder().fits(entryOfSize(1, most + 1))).toBe(false);
  });

  it('detects a bit flip in any byte of the header or the entry index', () => {
    const builder = new BlockBuilder();
    builder.add(1, entry(5, 1));
    builder.add(2, entry(5, 2));
    const intact = builder.seal(7).slice();
    for (let at = 0; at < blockBytes; at += 1) {
      if (at >= blockHeaderBytes && at < blockBytes - 2 * entryDescriptorBytes) continue;
      const block = intact.slice();
      block[at] = (block[at] ?? 0) ^ 0x10;
      expect(() => readBlockHeader(block)).toThrow('corrupt');
    }
    expect(() => readBlockHeader(new Uint8Array(blockBytes))).toThrow('corrupt');
    expect(() => readBlockHeader(intact.subarray(1))).toThrow('corrupt');
  });

  it('can mark the entries of one partition as truncated without affecting the entries of other partitions', () => {
    const builder = new BlockBuilder();
    for (let seq = 1; seq <= 3; seq += 1)
      for (const partition of [1, 2]) builder.add(partition, entry(5, seq));
    const block = builder.seal(7);
    markEntriesTruncated(block, 7, 1, 1);
    const head = readBlockHeader(block);
    const cut = readEntryDescriptors(block, head).filter(({ isTruncated: isCut }) => isCut);
    expect(cut.map(({ partition, seq }) => [partition, seq])).toEqual([
      [1, 2],
      [1, 3],
    ]);
  });
});

describe('a log record that spans several blocks', () => {
  it('round-trips entries of any size in the minimum number of blocks', async () => {
    const size = fc.oneof(
      fc.integer({ min: 70, max: 700 }),
      fc.integer({ min: 2_000, max: 9_000 }),
      // Sizes that end exactly at a block boundary, or just past it.
      fc.constantFrom(
        blockBytes - blockHeaderBytes - entryDescriptorBytes,
        blockBytes - blockHeaderBytes,
        2 * (blockBytes - blockHeaderBytes),
      ),
      fc.constant(70_000),
    );
    await fc.assert(
      fc.property(fc.array(size, { minLength: 1, maxLength: 20 }), recordNumber, (lengths, record) => {
        const builder = new MultiBlockRecordBuilder();
        let taken: Found[] = [];
        let bytes = 0;
        const check = () => {
          const blocks = builder.seal(record);
          expect(blocks.every((block) => block.length === blockBytes)).toBe(true);
          blocks.forEach((block, piece) => {
            const items = piece === 0 ? taken.length : 0;
            expect(readBlockHeader(block)).toMatchObject({ record, piece, pieces: blocks.length, items });
          });
          expect(found(blocks)).toEqual(taken);
          const needed = (bytes + taken.length * entryDescriptorBytes) / (blockBytes - blockHeaderBytes);
          expect(blocks).toHaveLength(Math.ceil(needed));
          expect(taken.length === 1 || blocks.length <= 8).toBe(true);
          taken = [];
          bytes = 0;
        };
        lengths.forEach((length, index) => {
          const one = entryOfSize(index + 1, length);
          if (!builder.fits(one)) check();
          builder.add(index, one);
          taken.push(asFound(index, one));
          bytes += one.bytes.length;
        });
        check();
      }),
      { numRuns: 200 },
    );
  });

  it('is used for entries that are larger than half a block', () => {
    const half = (blockBytes - blockHeaderBytes) / 2 - entryDescriptorBytes;
    const builder = new BlockBuilder();
    builder.add(1, entryOfSize(1, half));
    expect([isLargeEntry(entryOfSize(2, half)), builder.fits(entryOfSize(2, half))]).toEqual([false, true]);
    expect(isLargeEntry(entryOfSize(1, half + 1))).toBe(true);
  });

  it('fills at most eight blocks, including its entry index', () => {
    const capacity = 8 * (blockBytes - blockHeaderBytes) - 2 * entryDescriptorBytes;
    const builder = new MultiBlockRecordBuilder();
    builder.add(1, entryOfSize(1, capacity - 3_000));
    expect(builder.fits(entryOfSize(2, 3_001))).toBe(false);
    expect(builder.fits(entryOfSize(2, 3_000))).toBe(true);
    builder.add(1, entryOfSize(2, 3_000));
    const blocks = builder.seal(3);
    expect(blocks).toHaveLength(8);
    expect(found(blocks)).toHaveLength(2);
  });

  it('holds at most 96 entries, the capacity of its entry index', () => {
    const builder = new MultiBlockRecordBuilder();
    let count = 0;
    for (; builder.fits(entryOfSize(count + 1, 80)); count += 1) builder.add(1, entryOfSize(count + 1, 80));
    expect(count).toBe(96);
    expect(found(builder.seal(3))).toHaveLength(96);
    expect(builder.fits(entryOfSize(1, 80))).toBe(true);
  });
});

/**
 * In-memory index that locates one partition's log entries in the log file. It maps each log position to the
 * number of the record (a group of entries stored together) that contains the entry.
 *
 * The index is divided into chunks. A chunk stores one full record number, and for each entry a 32-bit offset
 * from that number. This takes 4 bytes per entry, and avoids an on-disk index that every append would have to
 * update.
 */
import { assert } from '../../../core/assert.js';

const chunkEntries = 512;
const maxOffset = 0xffff_fffe;
/** Sentinel value that marks a log position whose entry is missing from the log file. */
const missingEntry = 0xffff_ffff;

interface Chunk {
  firstSeq: number;
  base: number;
  count: number;
  offsets: Uint32Array;
}

export class EntryIndex {
  private readonly chunks: Chunk[] = [];
  /**
   * The last element of `chunks`, to which new log positions are appended. It is cached because every append
   * needs it.
   */
  private lastChunk: Chunk | undefined;
  private last: number;

  /** Creates an empty index whose first entry will be `afterSeq + 1`. */
  constructor(afterSeq: number) {
    this.last = afterSeq;
  }

  get lastSeq(): number {
    return this.last;
  }

  /**
   * Adds the next log position to the index. `record` is the number of the storage record that contains its
   * entry.
   */
  push(record: number): void {
    let chunk = this.lastChunk;
    if (chunk === undefined || chunk.count === chunkEntries || record - chunk.base > maxOffset) {
      chunk = { firstSeq: this.last + 1, base: record, count: 0, offsets: new Uint32Array(16) };
      this.add(chunk);
    }
    assert(record >= chunk.base, 'record numbers must not decrease');
    this.store(chunk, record - chunk.base);
  }

  /**
   * Marks all log positions after the last indexed one, up to `seq`, as missing. This is needed only if the
   * log has a gap.
   */
  skipTo(seq: number): void {
    while (this.last < seq) {
      const chunk = this.chunks.at(-1);
      if (chunk === undefined || chunk.count === chunkEntries) {
        this.add({ firstSeq: this.last + 1, base: chunk?.base ?? 0, count: 0, offsets: new Uint32Array(16) });
      } else {
        this.store(chunk, missingEntry);
      }
    }
  }

  private add(chunk: Chunk): void {
    this.chunks.push(chunk);
    this.lastChunk = chunk;
  }

  private store(chunk: Chunk, offset: number): void {
    if (chunk.count === chunk.offsets.length) {
      const wider = new Uint32Array(Math.min(chunkEntries, chunk.count * 4));
      wider.set(chunk.offsets);
      chunk.offsets = wider;
    }
    chunk.offsets[chunk.count] = offset;
    chunk.count += 1;
    this.last += 1;
  }

  /**
   * Returns the storage record number of each log position from `fromSeq` on. It stops after `maxCount`
   * positions or at the first missing entry.
   */
  lookup(fromSeq: number, maxCount: number): number[] {
    const found: number[] = [];
    let at = this.findChunk(fromSeq);
    let seq = fromSeq;
    while (found.length < maxCount && seq <= this.last) {
      const chunk = this.chunks[at];
      if (chunk === undefined || seq < chunk.firstSeq) break;
      const end = Math.min(chunk.count, seq - chunk.firstSeq + maxCount - found.length);
      for (let index = seq - chunk.firstSeq; index < end; index += 1) {
        const offset = chunk.offsets[index] ?? missingEntry;
        if (offset === missingEntry) return found;
        found.push(chunk.base + offset);
      }
      seq = chunk.firstSeq + end;
      at += 1;
    }
    return found;
  }

  /**
   * Removes all log positions after `seq` from the index, and returns the storage record number of each
   * removed entry, in log order.
   */
  truncateAfter(seq: number): number[] {
    const removed: number[] = [];
    while (this.last > seq) {
      const chunk = this.chunks.at(-1);
      if (chunk === undefined) break;
      while (chunk.count > 0 && this.last > seq) {
        chunk.count -= 1;
        this.last -= 1;
        const offset = chunk.offsets[chunk.count] ?? missingEntry;
        if (offset !== missingEntry) removed.push(chunk.base + offset);
      }
      if (chunk.count > 0) break;
      this.chunks.pop();
      this.lastChunk = this.chunks.at(-1);
    }
    this.last = Math.min(this.last, seq);
    return removed.reverse();
  }

  /**
   * Removes all log positions up to and including `seq` from the index. Returns the number of the storage
   * record that contains each removed entry, in log order.
   */
  removeThrough(seq: number): number[] {
    const removed: number[] = [];
    for (;;) {
      const chunk = this.chunks[0];
      if (chunk === undefined || chunk.firstSeq > seq) return removed;
      const removedCount = Math.min(chunk.count, seq - chunk.firstSeq + 1);
      for (let index = 0; index < removedCount; index += 1) {
        const offset = chunk.offsets[index] ?? missingEntry;
        if (offset !== missingEntry) removed.push(chunk.base + offset);
      }
      if (removedCount < chunk.count) {
        chunk.offsets = chunk.offsets.slice(removedCount);
        chunk.firstSeq += removedCount;
        chunk.count -= removedCount;
        return removed;
      }
      this.chunks.shift();
      this.lastChunk = this.chunks.at(-1);
    }
  }

  private findChunk(seq: number): number {
    let low = 0;
    let high = this.chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.chunks[middle]?.firstSeq ?? 0) <= seq) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/**
 * Merges packed rows into one page of a listing. The same merge combines the table with unapplied entries, a
 * worker's groups of partitions, and the responses of workers.
 */
import { isRuleEnabled } from '../../safety-rules.js';
import { ByteBuilder } from '../wire/byte-builder.js';
import { packMarker, RowCursor, rowKinds, type RangeChunk } from '../wire/packed-rows.js';
import { readLatin1 } from '../wire/wire.js';
import { compareKeys, keyspaceEnd, prefixUpperBound, resumeBound, unreadKeyRange } from './key-range.js';
import { groupLength, type RangePage, type RangeQuery } from './range-query.js';

export class RangeMerge {
  /** The query for the rows that the page still lacks, or null if the page is complete. */
  missing: RangeQuery | null;
  count = 0;
  private next: Uint8Array | null = null;
  private valueBytes = 0;
  private readonly output = new ByteBuilder();
  /** Offset of the last row in `output`. */
  private lastAt = 0;
  private lastPrefix = '';
  private readonly direction: number;

  constructor(readonly query: RangeQuery) {
    this.missing = query;
    this.direction = query.isReverse ? -1 : 1;
  }

  /** Size of the rows so far. */
  get bytes(): number {
    return this.output.length;
  }

  get page(): RangePage {
    const { count, next } = this;
    const after = next === null ? null : (this.lastRow()?.key ?? null);
    return { type: 'found', packed: this.output.built, count, next, after };
  }

  /**
   * Appends the results of {@link missing} from several sources. If two sources have the same key, the first
   * takes precedence. The merge stops where any source has stopped, because it could otherwise skip rows.
   */
  add(sources: readonly RangeChunk[]): this {
    const { query } = this;
    let next = this.nearestBound(sources);
    let isFull = false;
    if (query.wanted === 'count') {
      for (const { count } of sources) this.count += count;
    } else {
      const isTruncated = !this.mergeRows(sources, next);
      isFull = isTruncated || this.count >= query.limit || this.valueBytes >= query.bytesMax;
      const afterLast = this.boundAfterLastRow();
      // A common prefix also covers those of its keys that were not read.
      if (isTruncated || (next !== null && afterLast !== null && this.precedes(next, afterLast)))
        next = afterLast;
    }
    const range = next === null ? null : unreadKeyRange(query.range, next, query.isReverse);
    const hasMore = range !== null && compareKeys(range.start, range.end ?? keyspaceEnd) < 0;
    const [limit, bytesMax] = [query.limit - this.count, query.bytesMax - this.valueBytes];
    this.next = hasMore ? next : null;
    this.missing = hasMore && !isFull ? { ...query, range, limit, bytesMax } : null;
    return this;
  }

  private precedes(a: Uint8Array, b: Uint8Array): boolean {
    return this.direction * compareKeys(a, b) < 0;
  }

  private nearestBound(sources: readonly RangeChunk[]): Uint8Array | null {
    const takesNearest = isRuleEnabled('partial-results-bound-page');
    let bound: Uint8Array | null = null;
    for (const { next } of sources)
      if (next !== null && (bound === null || this.precedes(next, bound) === takesNearest)) bound = next;
    return bound;
  }

  private lastRow(): RowCursor | null {
    const row = new RowCursor(this.output.built.subarray(this.lastAt));
    return row.advance() ? row : null;
  }

  private boundAfterLastRow(): Uint8Array | null {
    const { isReverse } = this.query;
    const last = this.lastRow();
    if (last === null) return null;
    return last.kind === rowKinds.prefix && !isReverse
      ? prefixUpperBound(last.key)
      : resumeBound(last.key, isReverse);
  }

  /** Appends the rows before `bound`, and returns whether all of them fit. */
  private mergeRows(sources: readonly RangeChunk[], bound: Uint8Array | null): boolean {
    const cursors = sources.map(({ packed }) => new RowCursor(packed)).filter((row) => row.advance());
    const sourceBytes = cursors.reduce((sum, { bytes }) => sum + bytes.length, 0);
    this.output.reserve(Math.min(sourceBytes, this.query.bytesMax - this.valueBytes));
    for (let row = cursors[0]; row !== undefined; row = cursors[0]) {
      let older: RowCursor | null = null;
      for (const other of cursors) {
        const order = other === row ? 1 : this.direction * other.compareKey(row.bytes, row.keyAt, row.typeAt);
        if (order <= 0) older = order === 0 ? other : null;
        if (order < 0) row = other;
      }
      if (bound !== null && this.isUnread(row, bound)) break;
      const content = row.kind === rowKinds.renewed ? older : row;
      if (content !== null && row.kind !== rowKinds.deleted && !this.append(content, row)) return false;
      if (older?.advance() === false) cursors.splice(cursors.indexOf(older), 1);
      if (!row.advance()) cursors.splice(cursors.indexOf(row), 1);
    }
    return true;
  }

  /** Returns whether a row is beyond `bound`. A common prefix is not, if the bound is among its keys. */
  private isUnread(row: RowCursor, bound: Uint8Array): boolean {
    if (!this.query.isReverse) return row.compareKey(bound, 0, bound.length) >= 0;
    const length = row.kind === rowKinds.prefix ? row.typeAt - row.keyAt : bound.length;
    return row.compareKey(bound, 0, Math.min(length, bound.length)) < 0;
  }

  /** Appends `row` with the remaining times of `times`, or its common prefix. Returns false if it does not fit. */
  private append(row: RowCursor, times: RowCursor): boolean {
    const { output, query, count } = this;
    const prefix = readLatin1(row.bytes, row.keyAt, groupLength(query, row.bytes, row.keyAt, row.typeAt));
    if (prefix !== '' && prefix === this.lastPrefix) return true;
    const valueBytes = this.valueBytes + (prefix === '' ? row.end - row.valueAt : 0);
    if (count >= query.limit || (count > 0 && valueBytes > query.bytesMax)) return false;
    this.count += 1;
    this.valueBytes = valueBytes;
    this.lastAt = output.length;
    this.lastPrefix = prefix;
    if (prefix === '') {
      if (times !== row) output.append(times.bytes, times.start, times.kindAt);
      output.append(row.bytes, times === row ? row.start : row.kindAt, row.end);
    } else {
      packMarker(output, 'prefix', prefix);
    }
    return true;
  }
}

/** The scan state of a range read in one local partition. */
import { toKeyString } from '../../../../core/protocol/wire/log-entry.js';
import { unreadKeyRange } from '../../../../core/protocol/model/key-range.js';
import type { NotAppliedOutcome } from '../../../../core/protocol/model/operation.js';
import {
  resumeBoundAfterRow,
  type RangeReadOutcome,
  type RangeProjection,
  type PartitionRangeRead,
  type RangeRequest,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import { Buffer } from 'node:buffer';
import type { DelimiterGrouping } from '../../../../core/protocol/model/range-query.js';

/** Maximum number of keys to scan per table read when counting the keys in a range. */
const countBatchSize = 20_000;

export class PartitionScan {
  readonly rows: RangeRow[] = [];
  count = 0;
  rejection: NotAppliedOutcome | null = null;
  private bytes = 0;

  constructor(
    readonly partition: number,
    readonly epoch: number,
    private readonly request: RangeRequest,
    private readonly wanted: RangeProjection,
    /** The key at which the scan resumes, or null if it has reached the end of the range. */
    public next: Uint8Array | null,
    /**
     * Number of rows to collect before the scan pauses so that its results can be merged with other
     * partitions'.
     */
    public rowTarget: number,
  ) {}

  get isSettled(): boolean {
    if (this.next === null || this.rejection !== null) return true;
    return this.rows.length >= this.rowTarget || this.isFull;
  }

  /** True if the values have reached the response size limit. */
  get isFull(): boolean {
    return this.bytes >= this.request.bytesMax;
  }

  /** Returns the parameters of the range read that continues this scan at the key `next`. */
  nextRead(next: Uint8Array): PartitionRangeRead {
    const { start, end, isReverse, bytesMax, consistency } = this.request;
    return {
      range: unreadKeyRange({ start, end }, next, isReverse),
      wanted: this.wanted,
      isReverse,
      limit: this.wanted === 'count' ? countBatchSize : this.rowTarget - this.rows.length,
      bytesMax: bytesMax - this.bytes,
      consistency,
    };
  }

  addOutcome(outcome: RangeReadOutcome): void {
    if (outcome.type === 'notApplied') {
      this.rejection = outcome;
      return;
    }
    this.next = outcome.next;
    this.count += outcome.count;
    for (const row of outcome.rows) this.add(groupByDelimiter(row, this.request));
  }

  private add(row: RangeRow): void {
    const last = this.rows.at(-1);
    if (row.version === null) {
      // Skip the remaining keys with this common prefix.
      const resumeAt = resumeBoundAfterRow(row, this.request.isReverse);
      if (this.next !== null) this.next = this.furthest(this.next, resumeAt);
      if (last?.version === null && toKeyString(last.key) === toKeyString(row.key)) return;
    }
    this.rows.push(row);
    this.bytes += row.value.length;
  }

  private furthest(a: Uint8Array, b: Uint8Array | null): Uint8Array | null {
    if (b === null) return null;
    return toKeyString(a) > toKeyString(b) === this.request.isReverse ? b : a;
  }
}

const noValue = new Uint8Array(0);

/**
 * Returns the row that represents a key in a hierarchical listing: the key's own row, or one for its common
 * prefix.
 */
function groupByDelimiter(row: RangeRow, { prefix, delimiter }: DelimiterGrouping): RangeRow {
  if (delimiter.length === 0) return row;
  const key = Buffer.from(row.key.buffer, row.key.byteOffset, row.key.length);
  const at = key.indexOf(delimiter, prefix.length);
  if (at < 0) return row;
  return { key: row.key.subarray(0, at + delimiter.length), version: null, contentType: '', value: noValue };
}

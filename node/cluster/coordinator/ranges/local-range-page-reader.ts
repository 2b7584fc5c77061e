/**
 * Reads one page of a sorted key listing from the partitions stored on this worker.
 *
 * Keys are spread evenly over partitions, so the reader first fetches a few rows from each partition and
 * merges them. If that does not fill the page, it fetches more rows from the partition whose unread keys sort
 * first.
 */
import { Buffer } from 'node:buffer';
import { withRemainingTtl } from '../../../../core/protocol/model/remaining-ttl.js';
import { toKeyString } from '../../../../core/protocol/wire/log-entry.js';
import { internalKeyToDataKey, isInternalKey } from '../../../../core/protocol/model/expiry.js';
import { keyspaceEnd, unreadKeyRange } from '../../../../core/protocol/model/key-range.js';
import type { DelimiterGrouping } from '../../../../core/protocol/model/range-query.js';
import type { NotAppliedOutcome, ReadOutcome } from '../../../../core/protocol/model/operation.js';
import {
  resumeBoundAfterRow,
  truncateRangeChunk,
  type PartitionRangeRead,
  type RangeProjection,
  type RangeReadOutcome,
  type RangeRequest,
  type RangeResponse,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import { partitionOf } from '../../../../core/ring/hash.js';
import { thresholds } from '../../../../core/performance-thresholds.js';
import type { LocalReplicas } from '../../../ports.js';
import type { EventLoopBudget } from '../../event-loop-budget.js';
import { mergeRangeResults, type PartitionRangeResult } from './merge-results.js';

/**
 * Factor by which a key listing reads more rows from each partition than it expects to need. It expects to
 * need the page size divided by the number of partitions. The extra rows usually make a second read
 * unnecessary.
 */
const spareShare = 1.5;
const spareRows = 3;
/**
 * Estimated CPU time that a key listing spends per partition when it reads many partitions in one query, in
 * microseconds. Such estimates limit how much listing work runs in one event loop iteration.
 */
const batchedReadCost = 10;
const stepCost = 20;
const rowCost = 1;
const countedKeyCost = 0.2;
const valueReadCost = 10;

/** The partitions that rejected a read, each with the reason. */
type Rejections = RangeResponse['refused'];

/** Maximum number of keys to scan per table read when counting the keys in a range. */
const countBatchSize = 20_000;

/** The scan state of a range read in one local partition. */
class PartitionScan {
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
     * Number of rows to read from this partition before pausing to merge them with the rows of the other
     * partitions.
     */
    public rowTarget: number,
  ) {}

  get isSettled(): boolean {
    if (this.next === null || this.rejection !== null) return true;
    return this.rows.length >= this.rowTarget || this.isFull;
  }

  /** True if the values read from this partition have reached the listing's limit on response bytes. */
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
 * Groups a key by the listing's delimiter, as in an S3 listing. If the key contains the delimiter after
 * `prefix`, returns a row for its "directory": with the delimiter `/`, the key `a/b` becomes `a/`. Otherwise
 * returns `row` unchanged.
 */
function groupByDelimiter(row: RangeRow, { prefix, delimiter }: DelimiterGrouping): RangeRow {
  if (delimiter.length === 0) return row;
  const key = Buffer.from(row.key.buffer, row.key.byteOffset, row.key.length);
  const at = key.indexOf(delimiter, prefix.length);
  if (at < 0) return row;
  return { key: row.key.subarray(0, at + delimiter.length), version: null, contentType: '', value: noValue };
}

export class LocalRangePageReader {
  private readonly scans: PartitionScan[];
  private firstReadsDone = 0;
  private reading = 0;
  private batchRows: number;

  constructor(
    private readonly local: LocalReplicas,
    private readonly budget: EventLoopBudget,
    private readonly request: RangeRequest,
    /** Callback that receives the page. It is called exactly once. */
    private readonly done: (response: RangeResponse) => void,
  ) {
    const { partitions, start, end, isReverse, wanted, limit } = request;
    const isSinglePartition = partitions.length === 1;
    const share = Math.ceil((limit * spareShare) / partitions.length) + spareRows;
    this.batchRows = isSinglePartition ? limit : Math.min(limit, share);
    const enough = wanted === 'count' ? Infinity : this.batchRows;
    // With several partitions, read only keys first, and then the values that are needed.
    const first = wanted === 'values' && !isSinglePartition ? 'keys' : wanted;
    const next = isReverse ? (end ?? keyspaceEnd) : start;
    this.scans = partitions.map(
      ({ partition, epoch }) => new PartitionScan(partition, epoch, request, first, next, enough),
    );
  }

  start(): void {
    const [first] = this.scans;
    if (this.scans.length === 1 || this.request.wanted === 'count' || !first?.next)
      this.continueScans(this.scans);
    else this.readFirstOfAll(first.nextRead(first.next), 0);
  }

  /**
   * Reads the first rows of each partition, starting with the partition at index `from` of `scans`. All
   * partitions use the same query, so that the table can read them with one SQL statement.
   */
  private readFirstOfAll(read: PartitionRangeRead, from: number): void {
    for (let at = from; at < this.scans.length; at += thresholds.listingPartitionsPerStep) {
      if (this.budget.isSpent) return this.budget.wait(() => this.readFirstOfAll(read, at));
      const scans = this.scans.slice(at, at + thresholds.listingPartitionsPerStep);
      const batchRead = { ...read, together: scans.map(({ partition }) => partition) };
      for (const scan of scans) this.readFirst(scan, batchRead);
      this.budget.spend(scans.length * (batchedReadCost + rowCost * read.limit));
    }
  }

  private readFirst(scan: PartitionScan, read: PartitionRangeRead): void {
    this.local.readRange(scan.partition, scan.epoch, read, (outcome) => {
      scan.addOutcome(outcome);
      this.firstReadsDone += 1;
      if (this.firstReadsDone === this.scans.length) this.continueScans(this.scans);
    });
  }

  private continueScans(scans: readonly PartitionScan[]): void {
    this.reading = scans.length;
    if (scans.length === 0) return this.onScansSettled();
    for (const scan of scans) this.advance(scan);
  }

  private advance(scan: PartitionScan): void {
    while (!scan.isSettled && scan.next !== null) {
      if (this.budget.isSpent) return this.budget.wait(() => this.advance(scan));
      const step = { hasResult: false, hasReturned: false };
      this.local.readRange(scan.partition, scan.epoch, scan.nextRead(scan.next), (outcome) => {
        scan.addOutcome(outcome);
        if (outcome.type === 'found') this.budget.spend(countedKeyCost * outcome.count);
        step.hasResult = true;
        if (step.hasReturned) this.advance(scan);
      });
      this.budget.spend(stepCost + rowCost * scan.rows.length);
      step.hasReturned = true;
      if (!step.hasResult) return;
    }
    this.reading -= 1;
    if (this.reading === 0) this.onScansSettled();
  }

  private onScansSettled(): void {
    const { limit, isReverse, wanted, partitions } = this.request;
    const succeeded = this.scans.filter(({ rejection }) => rejection === null);
    const merged = mergeRangeResults(succeeded, limit, isReverse);
    const unfinished = wanted === 'count' ? [] : this.scansToContinue(succeeded, merged);
    if (unfinished.length === 0) {
      // With several partitions, only the keys have been read so far.
      const needsValues = wanted === 'values' && partitions.length !== 1;
      return needsValues ? this.readValues(merged) : this.respond(merged, []);
    }
    this.batchRows *= 2;
    for (const scan of unfinished) scan.rowTarget = scan.rows.length + this.batchRows;
    this.continueScans(unfinished);
  }

  /**
   * Returns the partitions from which a key listing must read more rows to fill its page. These are the
   * partitions whose unread keys sort first. Returns an empty array if the page is full or no rows remain.
   */
  private scansToContinue(succeeded: PartitionScan[], { rows, next }: PartitionRangeResult): PartitionScan[] {
    if (next === null || rows.length >= this.request.limit) return [];
    const position = toKeyString(next);
    const bounding = succeeded.filter((scan) => scan.next !== null && toKeyString(scan.next) === position);
    return bounding.some((scan) => scan.isFull) ? [] : bounding;
  }

  private respond(merged: PartitionRangeResult, refused: Rejections): void {
    const { bytesMax, limit, isReverse, start, wanted } = this.request;
    let count = 0;
    for (const { partition, rejection, count: counted } of this.scans) {
      if (rejection === null) count += counted;
      else refused.push({ partition, reason: rejection.reason, detail: rejection.detail });
    }
    const part = truncateRangeChunk({ ...merged, count }, limit, bytesMax, isReverse);
    const isExpiryListing = wanted === 'values' && isInternalKey(toKeyString(start));
    const rows = isExpiryListing ? part.rows.map((row) => this.withTtl(row)) : part.rows;
    this.done({ ...part, rows, refused, ringVersion: this.local.ring()?.version ?? 0 });
  }

  private withTtl(row: RangeRow): RangeRow {
    const partition = partitionOf(internalKeyToDataKey(row.key), this.local.ring()?.partitionCount ?? 1);
    return withRemainingTtl(row, this.local.logTime(partition));
  }

  /**
   * Reads the values of listed keys, up to the response size limit. A key that was deleted after it was
   * listed is omitted, and one that was overwritten is returned with its new value.
   */
  private readValues({ rows, next }: PartitionRangeResult): void {
    const { local, budget } = this;
    const { partitions, consistency, bytesMax, isReverse } = this.request;
    const partitionCount = local.ring()?.partitionCount ?? 1;
    const epochs = new Map(partitions.map(({ partition, epoch }) => [partition, epoch]));
    const rejections = new Map<number, Rejections[number]>();
    const found: { row: RangeRow; partition: number }[] = [];
    let bytes = 0;
    const finish = (position: Uint8Array | null) => {
      // Omit all rows of a partition that rejected a read, because the caller retries that partition from the
      // start.
      const accepted = found.filter(({ partition }) => !rejections.has(partition)).map(({ row }) => row);
      this.respond({ rows: accepted, next: position }, [...rejections.values()]);
    };
    const addOutcome = (row: RangeRow, partition: number, outcome: ReadOutcome) => {
      if (outcome.type === 'notApplied')
        rejections.set(partition, { partition, reason: outcome.reason, detail: outcome.detail });
      if (outcome.type !== 'found') return;
      const { version, contentType, value } = outcome.row;
      found.push({ row: { key: row.key, version, contentType, value }, partition });
      bytes += value.length;
    };
    const readFrom = (first: number): void => {
      for (let at = first; ; at += 1) {
        const row = rows[at];
        if (row === undefined) return finish(next);
        const before = rows[at - 1];
        if (bytes >= bytesMax && before !== undefined) return finish(resumeBoundAfterRow(before, isReverse));
        if (budget.isSpent) return budget.wait(() => readFrom(at));
        if (row.version === null) {
          found.push({ row, partition: -1 });
          continue;
        }
        const partition = partitionOf(internalKeyToDataKey(row.key), partitionCount);
        const step = { hasResult: false, hasReturned: false };
        const operation = { key: row.key, consistency, minVersion: null, headOnly: false };
        local.read(partition, epochs.get(partition) ?? 0, operation, (outcome) => {
          addOutcome(row, partition, outcome);
          step.hasResult = true;
          if (step.hasReturned) readFrom(at + 1);
        });
        budget.spend(valueReadCost);
        step.hasReturned = true;
        if (!step.hasResult) return;
      }
    };
    readFrom(0);
  }
}

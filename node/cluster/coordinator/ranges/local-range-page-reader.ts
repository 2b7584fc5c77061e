/**
 * Reads one page of a sorted key listing from the partitions stored on this worker.
 *
 * The partitions are read in groups, so that a single table read cannot block the event loop for long. Keys are
 * spread evenly over partitions, so the reader first fetches each group's share of the page and merges the
 * rows. If that does not fill the page, it fetches more rows from the group whose unread keys sort first.
 */
import { Buffer } from 'node:buffer';
import { compareKeys, keyspaceEnd, unreadKeyRange } from '../../../../core/protocol/model/key-range.js';
import type { DelimiterGrouping } from '../../../../core/protocol/model/range-query.js';
import type { ReadOutcome } from '../../../../core/protocol/model/operation.js';
import {
  resumeBoundAfterRow,
  truncateRangeChunk,
  type PartitionEpoch,
  type PartitionRangeRead,
  type RangeProjection,
  type RangeReadOutcome,
  type RangeRejection,
  type RangeRequest,
  type RangeResponse,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import { partitionOf } from '../../../../core/ring/hash.js';
import { thresholds } from '../../../../core/performance-thresholds.js';
import type { LocalReplicas } from '../../../ports.js';
import type { EventLoopBudget } from '../../event-loop-budget.js';
import { mergeRangeResults, type PartitionRangeResult } from './merge-results.js';
import { remainingTtlMs } from '../../../../core/protocol/model/row-metadata.js';
import { remainingDelayMs } from '../../../../core/protocol/model/job-records.js';

/** Number of rows that a group of partitions reads beyond its share of a page, as a factor and a constant. */
const spareShare = 1.25;
const spareRows = 3;
/**
 * Estimated CPU time that a table read takes per partition, in microseconds. Such estimates limit how much
 * listing work runs in one event loop iteration.
 */
const partitionCost = 2;
const stepCost = 40;
const rowCost = 1;
const countedKeyCost = 0.2;
const valueReadCost = 10;

/** The partitions that rejected a read, each with the reason. */
type Rejections = RangeResponse['refused'];

/** Maximum number of keys to scan per table read when counting the keys in a range. */
const countBatchSize = 20_000;

/** The scan state of a range read in a group of local partitions. */
class GroupScan {
  rows: RangeRow[] = [];
  count = 0;
  /** The key at which the scan resumes, or null if it has reached the end of the range. */
  next: Uint8Array | null = null;
  readonly rejections: Rejections = [];
  private bytes = 0;
  /** Row limit of the next read. It is lowered while a delimiter collapses most keys into common prefixes. */
  private rowsPerRead = Infinity;

  constructor(
    /** The partitions of the group that have not rejected a read. */
    public partitions: readonly PartitionEpoch[],
    private readonly request: RangeRequest,
    private readonly wanted: RangeProjection,
    /** Number of rows to read before pausing to merge them with the rows of the other groups. */
    public rowTarget: number,
  ) {
    this.restart();
  }

  private restart(): void {
    const { start, end, isReverse } = this.request;
    const first = isReverse ? (end ?? keyspaceEnd) : start;
    this.next = this.partitions.length === 0 ? null : first;
    this.rows = [];
    this.count = 0;
    this.bytes = 0;
  }

  get isSettled(): boolean {
    return this.next === null || this.rows.length >= this.rowTarget || this.isFull;
  }

  /** True if the values read by this scan have reached the listing's limit on response bytes. */
  get isFull(): boolean {
    return this.bytes >= this.request.bytesMax;
  }

  /** Returns the parameters of the range read that continues this scan at the key `next`. */
  nextRead(next: Uint8Array): PartitionRangeRead {
    const { start, end, isReverse, bytesMax, consistency } = this.request;
    const rows = Math.min(this.rowsPerRead, this.rowTarget - this.rows.length);
    return {
      range: unreadKeyRange({ start, end }, next, isReverse),
      wanted: this.wanted,
      isReverse,
      limit: this.wanted === 'count' ? countBatchSize : rows,
      bytesMax: bytesMax - this.bytes,
      consistency,
    };
  }

  addOutcome(outcome: RangeReadOutcome): void {
    if (outcome.type === 'notApplied') return this.reject(outcome);
    const before = this.rows.length;
    this.next = outcome.next;
    this.count += outcome.count;
    for (const row of outcome.rows) this.add(groupByDelimiter(row, this.request));
    const added = this.rows.length - before;
    this.rowsPerRead = added < outcome.rows.length ? 2 * added + spareRows : 2 * this.rowsPerRead;
  }

  /**
   * Removes rejected partitions from the group and starts over. The requester reads those partitions again
   * from the start, so none of their earlier rows may be returned.
   */
  private reject({ partitions, reason, detail }: RangeRejection): void {
    for (const partition of partitions) this.rejections.push({ partition, reason, detail });
    this.partitions = this.partitions.filter(({ partition }) => !partitions.includes(partition));
    this.restart();
  }

  private add(row: RangeRow): void {
    const last = this.rows.at(-1);
    if (row.version === null) {
      // Skip the remaining keys with this common prefix.
      const resumeAt = resumeBoundAfterRow(row, this.request.isReverse);
      if (this.next !== null) this.next = this.furthest(this.next, resumeAt);
      if (last?.version === null && compareKeys(last.key, row.key) === 0) return;
    }
    this.rows.push(row);
    this.bytes += row.value.length;
  }

  private furthest(a: Uint8Array, b: Uint8Array | null): Uint8Array | null {
    if (b === null) return null;
    return compareKeys(a, b) > 0 === this.request.isReverse ? b : a;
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

/** Splits `items` into the fewest groups of similar size that have at most `sizeMax` items. */
function splitIntoGroups<T>(items: readonly T[], sizeMax: number): T[][] {
  const groups: T[][] = [];
  const size = Math.ceil(items.length / Math.ceil(items.length / sizeMax));
  for (let at = 0; at < items.length; at += size) groups.push(items.slice(at, at + size));
  return groups;
}

export class LocalRangePageReader {
  private readonly scans: GroupScan[];
  private reading = 0;
  private batchRows: number;

  constructor(
    private readonly local: LocalReplicas,
    private readonly budget: EventLoopBudget,
    private readonly request: RangeRequest,
    /** Callback that receives the page. It is called exactly once. */
    private readonly done: (response: RangeResponse) => void,
  ) {
    const { partitions, wanted, limit } = request;
    const groups = splitIntoGroups(partitions, wanted === 'count' ? 1 : thresholds.listingPartitionsPerStep);
    this.batchRows = Math.min(limit, Math.ceil((limit * spareShare) / groups.length) + spareRows);
    const rowTarget = wanted === 'count' ? Infinity : this.batchRows;
    // With several partitions, read only keys first, and then the values that are needed.
    const first = wanted === 'values' && partitions.length !== 1 ? 'keys' : wanted;
    this.scans = groups.map((group) => new GroupScan(group, request, first, rowTarget));
  }

  start(): void {
    this.continueScans(this.scans);
  }

  private continueScans(scans: readonly GroupScan[]): void {
    this.reading = scans.length;
    if (scans.length === 0) return this.onScansSettled();
    for (const scan of scans) this.advance(scan);
  }

  private advance(scan: GroupScan): void {
    while (!scan.isSettled && scan.next !== null) {
      if (this.budget.isSpent) return this.budget.wait(() => this.advance(scan));
      const step = { hasResult: false, hasReturned: false };
      const read = scan.nextRead(scan.next);
      const rowsRead = read.wanted === 'count' ? 0 : read.limit;
      this.budget.spend(stepCost + partitionCost * scan.partitions.length + rowCost * rowsRead);
      this.local.readRange(scan.partitions, read, (outcome) => {
        scan.addOutcome(outcome);
        if (outcome.type === 'found') this.budget.spend(countedKeyCost * outcome.count);
        step.hasResult = true;
        if (step.hasReturned) this.advance(scan);
      });
      step.hasReturned = true;
      if (!step.hasResult) return;
    }
    this.reading -= 1;
    if (this.reading === 0) this.onScansSettled();
  }

  private onScansSettled(): void {
    const { limit, isReverse, wanted, partitions } = this.request;
    const merged = mergeRangeResults(this.scans, limit, isReverse);
    const unfinished = wanted === 'count' ? [] : this.scansToContinue(merged);
    if (unfinished.length === 0) {
      // With several partitions, only the keys have been read so far.
      const needsValues = wanted === 'values' && partitions.length !== 1;
      return needsValues ? this.readValues(merged) : this.respond(merged, []);
    }
    this.batchRows = Math.min(2 * this.batchRows, limit - merged.rows.length);
    for (const scan of unfinished) scan.rowTarget = scan.rows.length + this.batchRows;
    this.continueScans(unfinished);
  }

  /**
   * Returns the scans that must read more rows to fill the page, which are those whose unread keys sort first.
   * Returns an empty array if the page is full or no rows remain.
   */
  private scansToContinue({ rows, next }: PartitionRangeResult): GroupScan[] {
    if (next === null || rows.length >= this.request.limit) return [];
    const bounding = this.scans.filter((scan) => scan.next !== null && compareKeys(scan.next, next) === 0);
    return bounding.some((scan) => scan.isFull) ? [] : bounding;
  }

  private respond(merged: PartitionRangeResult, refused: Rejections): void {
    const { bytesMax, limit, isReverse, consistency } = this.request;
    let count = 0;
    for (const scan of this.scans) {
      count += scan.count;
      refused.push(...scan.rejections);
    }
    const part = truncateRangeChunk({ count, ...merged }, limit, bytesMax, isReverse);
    const rows = consistency === 'linearizable' ? this.withRemainingTimes(part.rows, refused) : part.rows;
    this.done({ rows, count, next: part.next, refused, ringVersion: this.local.ring()?.version ?? 0 });
  }

  /**
   * Converts deadlines to remaining times, because a log time is meaningless outside its partition. A partition
   * that this worker no longer leads is added to `refused`, and its rows are omitted.
   */
  private withRemainingTimes(rows: RangeRow[], refused: Rejections): RangeRow[] {
    const partitionCount = this.local.ring()?.partitionCount ?? 1;
    const logTimes: (number | null)[] = [];
    const moved = new Set<number>();
    for (const row of rows) {
      const { key, metadata } = row;
      if (metadata === undefined) continue;
      const partition = partitionOf(key, partitionCount);
      const logTime = (logTimes[partition] ??= this.local.logTime(partition));
      if (logTime === null) moved.add(partition);
      else
        row.remaining = {
          ttlMs: remainingTtlMs(metadata, logTime),
          delayMs: remainingDelayMs(metadata, logTime),
        };
    }
    if (moved.size === 0) return rows;
    for (const partition of moved)
      refused.push({ partition, reason: 'moved', detail: 'the primary has changed' });
    return rows.filter(
      ({ key, version }) => version === null || !moved.has(partitionOf(key, partitionCount)),
    );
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
      const { version, contentType, value, metadata } = outcome.row;
      found.push({ row: { key: row.key, version, contentType, value, metadata }, partition });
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
        const partition = partitionOf(row.key, partitionCount);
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

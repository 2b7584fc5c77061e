/**
 * Reads one page of a listing from the partitions of this worker.
 *
 * This normally takes one table read. More follow if unapplied deletes or a delimiter leave the page short, or
 * if the partitions exceed one SQL statement. They are then read in groups, each only as far as the page of the
 * earlier groups reaches.
 */
import { thresholds } from '../../../../core/performance-thresholds.js';
import type {
  PartitionEpoch,
  RangeRejection,
  RangeRequest,
  RangeResponse,
} from '../../../../core/protocol/messages/range-read.js';
import { readKeyRange } from '../../../../core/protocol/model/key-range.js';
import { RangeMerge } from '../../../../core/protocol/model/range-merge.js';
import type { RangeChunk } from '../../../../core/protocol/wire/packed-rows.js';
import type { LocalReplicas } from '../../../ports.js';
import type { EventLoopBudget } from '../../event-loop-budget.js';
import type { RangeQuery } from '../../../../core/protocol/model/range-query.js';

/** Estimated CPU times in microseconds, which limit the listing work in one event loop iteration. */
const stepCost = 40;
const partitionCost = 2;
const rowCosts = { keys: 1, values: 5, count: 0.2 };
const byteCost = 0.001;

/** SQLite allows 500 terms in a compound `SELECT`. */
const groupSizeMax = 256;
/** Maximum number of keys per table read when counting, and when skipping deleted keys. */
const countedKeysMax = 20_000;
const skippedKeysMax = 1_000;
/** Number of extra rows per table read while a delimiter groups most keys. */
const spareRows = 3;
/** Maximum number of table reads for the rows of one group. Each can need a quorum round, and the requester times out. */
const readsMax = 64;

const noRows: RangeChunk = { packed: new Uint8Array(0), count: 0, next: null };

export class LocalRangePageReader {
  private readonly waiting: PartitionEpoch[][] = [];
  private unfinished: number;
  private page = noRows;
  private readonly refused: RangeResponse['refused'] = [];

  constructor(
    private readonly local: Pick<LocalReplicas, 'readRange'>,
    private readonly budget: EventLoopBudget,
    private readonly request: RangeRequest,
    /** Callback that receives the page. It is called exactly once. */
    private readonly done: (response: RangeResponse) => void,
  ) {
    const { partitions, query } = request;
    const size = query.wanted === 'count' ? 1 : Math.min(thresholds.listingPartitionsPerStep, groupSizeMax);
    for (let at = 0; at === 0 || at < partitions.length; at += size)
      this.waiting.push(partitions.slice(at, at + size));
    this.unfinished = this.waiting.length;
  }

  /** Starts the next group. Counts hold no rows, so all their groups start at once and share quorum rounds. */
  start(): void {
    const concurrency = this.request.query.wanted === 'count' ? Infinity : 1;
    for (const group of this.waiting.splice(0, concurrency)) this.readGroup(group);
  }

  private readGroup(group: PartitionEpoch[]): void {
    if (group.length === 0) return this.finishGroup(noRows);
    const { query } = this.request;
    const range = readKeyRange(query.range, this.page.next, query.isReverse);
    this.readRows(group, new RangeMerge({ ...query, range }), query.limit);
  }

  private readRows(group: PartitionEpoch[], merge: RangeMerge, rows: number, reads = 0): void {
    const { budget } = this;
    const { missing, count: before } = merge;
    const isCount = merge.query.wanted === 'count';
    if (missing === null || (reads === readsMax && !isCount)) return this.finishGroup(merge.page);
    if (budget.isSpent) return budget.wait(() => this.readRows(group, merge, rows, reads));
    budget.spend(stepCost + partitionCost * group.length + (isCount ? 0 : rowCosts[missing.wanted] * rows));
    this.local.readRange(group, { ...missing, limit: isCount ? countedKeysMax : rows }, (outcome) => {
      if (outcome.type === 'notApplied') return this.reject(group, outcome);
      budget.spend(isCount ? rowCosts.count * outcome.count : byteCost * outcome.packed.length);
      if (before === 0 && isCompletePage(outcome, missing)) return this.finishGroup(outcome);
      const added = merge.add([outcome]).count - before;
      const wanted = added < outcome.count ? 2 * added + spareRows : 2 * rows;
      const rowsMax = added === 0 ? skippedKeysMax : missing.limit - added;
      this.readRows(group, merge, Math.min(wanted, rowsMax), reads + 1);
    });
  }

  /**
   * Removes rejected partitions from the group and starts over. The requester reads those partitions again
   * from the start, so none of their earlier rows may be returned.
   */
  private reject(group: PartitionEpoch[], { partitions, reason, detail }: RangeRejection): void {
    for (const partition of partitions) this.refused.push({ partition, reason, detail });
    this.readGroup(group.filter(({ partition }) => !partitions.includes(partition)));
  }

  private finishGroup(rows: RangeChunk): void {
    this.page = this.page === noRows ? rows : new RangeMerge(this.request.query).add([this.page, rows]).page;
    this.unfinished -= 1;
    if (this.unfinished > 0) return this.start();
    const { packed, count, next } = this.page;
    this.done({ packed, count, next, refused: this.refused });
  }
}

/** Returns true if `chunk` answers `query` as it is, so that it need not be copied. */
function isCompletePage(
  { packed, count, next }: RangeChunk,
  { wanted, limit, bytesMax, delimiter }: RangeQuery,
): boolean {
  if (wanted === 'count' || delimiter.length > 0 || packed.length > bytesMax) return false;
  return count === limit || (count < limit && next === null);
}

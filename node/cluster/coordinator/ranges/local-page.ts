/**
 * Reads the first rows of a range from several local partitions. Keys are spread evenly, so only a few rows
 * are read from each partition at first. If that does not fill the page, only the partition whose truncation
 * bounds the result is read further.
 */
import { withRemainingTtl } from '../../../../core/protocol/model/remaining-ttl.js';
import { toKeyString } from '../../../../core/protocol/wire/entry.js';
import { isInternalKey, dataKeyOf } from '../../../../core/protocol/model/expiry.js';
import { keyspaceEnd } from '../../../../core/protocol/model/key-range.js';
import type { NotApplied } from '../../../../core/protocol/model/operation.js';
import {
  truncateChunk,
  type RangeResponse,
  type RangeRequest,
  type RangeRead,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import { partitionOf } from '../../../../core/ring/hash.js';
import { thresholds } from '../../../../core/thresholds.js';
import type { LocalReplicas } from '../../../ports.js';
import type { EventLoopBudget } from '../../event-loop-budget.js';
import { mergeRangeResults, type PartitionRangeResult } from './merge-results.js';
import { PartitionScan } from './partition-scan.js';
import { readValues } from './read-values.js';

/**
 * Initial read size per partition, relative to an even share. The margin makes one read sufficient in most
 * cases.
 */
const spareShare = 1.5;
const spareRows = 3;
/** Approximate CPU costs, in microseconds. */
const togetherCost = 10;
const stepCost = 20;
const rowCost = 1;
const countedCost = 0.2;

export class LocalPageReader {
  private readonly runs: PartitionScan[];
  private lookedAt = 0;
  private reading = 0;
  private more: number;

  constructor(
    private readonly local: LocalReplicas,
    private readonly turns: EventLoopBudget,
    private readonly question: RangeRequest,
    /** Called exactly once. */
    private readonly done: (answer: RangeResponse) => void,
  ) {
    const { partitions, start, end, isReverse, wanted, limit } = question;
    const isAlone = partitions.length === 1;
    const share = Math.ceil((limit * spareShare) / partitions.length) + spareRows;
    this.more = isAlone ? limit : Math.min(limit, share);
    const enough = wanted === 'count' ? Infinity : this.more;
    // With several partitions, read only keys first, and then the values that are needed.
    const first = wanted === 'values' && !isAlone ? 'keys' : wanted;
    const next = isReverse ? (end ?? keyspaceEnd) : start;
    this.runs = partitions.map(
      ({ partition, epoch }) => new PartitionScan(partition, epoch, question, first, next, enough),
    );
  }

  start(): void {
    const [first] = this.runs;
    if (this.runs.length === 1 || this.question.wanted === 'count' || !first?.next) this.readOn(this.runs);
    else this.lookAtAll(first.step(first.next), 0);
  }

  /** Performs the first read, which is the same for all partitions, so that the table can batch it. */
  private lookAtAll(read: RangeRead, from: number): void {
    for (let at = from; at < this.runs.length; at += thresholds.listingPartitionsPerStep) {
      if (this.turns.isSpent) return this.turns.wait(() => this.lookAtAll(read, at));
      const runs = this.runs.slice(at, at + thresholds.listingPartitionsPerStep);
      const asked = { ...read, together: runs.map(({ partition }) => partition) };
      for (const run of runs) this.lookAt(run, asked);
      this.turns.spend(runs.length * (togetherCost + rowCost * read.limit));
    }
  }

  private lookAt(run: PartitionScan, read: RangeRead): void {
    this.local.readRange(run.partition, run.epoch, read, (outcome) => {
      run.take(outcome);
      this.lookedAt += 1;
      if (this.lookedAt === this.runs.length) this.readOn(this.runs);
    });
  }

  private readOn(runs: readonly PartitionScan[]): void {
    this.reading = runs.length;
    if (runs.length === 0) return this.settled();
    for (const run of runs) this.advance(run);
  }

  private advance(run: PartitionScan): void {
    while (!run.isSettled && run.next !== null) {
      if (this.turns.isSpent) return this.turns.wait(() => this.advance(run));
      const step = { isAnswered: false, isLate: false };
      this.local.readRange(run.partition, run.epoch, run.step(run.next), (outcome) => {
        run.take(outcome);
        if (outcome.type === 'found') this.turns.spend(countedCost * outcome.count);
        step.isAnswered = true;
        if (step.isLate) this.advance(run);
      });
      this.turns.spend(stepCost + rowCost * run.rows.length);
      step.isLate = true;
      if (!step.isAnswered) return;
    }
    this.reading -= 1;
    if (this.reading === 0) this.settled();
  }

  private settled(): void {
    const { limit, isReverse, wanted } = this.question;
    const answering = this.runs.filter(({ refusal }) => refusal === null);
    const merged = mergeRangeResults(answering, limit, isReverse);
    const short = wanted === 'count' ? [] : this.runsToReadOn(answering, merged);
    if (short.length === 0) return this.finish(merged);
    this.more *= 2;
    for (const run of short) run.enough = run.rows.length + this.more;
    this.readOn(short);
  }

  /** Returns the scans that bound the merged result and must continue, or none if the page is complete. */
  private runsToReadOn(
    answering: readonly PartitionScan[],
    { rows, next }: PartitionRangeResult,
  ): PartitionScan[] {
    if (next === null || rows.length >= this.question.limit) return [];
    const place = toKeyString(next);
    const bounding = answering.filter((run) => run.next !== null && toKeyString(run.next) === place);
    return bounding.some((run) => run.isFull) ? [] : bounding;
  }

  private finish(merged: PartitionRangeResult): void {
    const { wanted, partitions } = this.question;
    if (wanted !== 'values' || partitions.length === 1) return this.answer(merged, []);
    readValues({ local: this.local, turns: this.turns }, this.question, merged, (part, refused) =>
      this.answer(part, refused),
    );
  }

  private answer(
    merged: PartitionRangeResult,
    refusedValues: { partition: number; refusal: NotApplied }[],
  ): void {
    const { bytesMax, limit, isReverse, start, wanted } = this.question;
    let count = 0;
    const refused = refusedValues.map(({ partition, refusal }) => ({ partition, ...fieldsOf(refusal) }));
    for (const { partition, refusal, count: counted } of this.runs) {
      if (refusal === null) count += counted;
      else refused.push({ partition, ...fieldsOf(refusal) });
    }
    const part = truncateChunk({ ...merged, count }, limit, bytesMax, isReverse);
    const isOfDeadlines = wanted === 'values' && isInternalKey(toKeyString(start));
    const rows = isOfDeadlines ? part.rows.map((row) => this.toldOutside(row)) : part.rows;
    this.done({ ...part, rows, refused, ringVersion: this.local.ring()?.version ?? 0 });
  }

  private toldOutside(row: RangeRow): RangeRow {
    const partition = partitionOf(dataKeyOf(row.key), this.local.ring()?.partitionCount ?? 1);
    return withRemainingTtl(row, this.local.logTime(partition));
  }
}

function fieldsOf({ reason, detail }: NotApplied) {
  return { reason, detail };
}

/**
 * Workers that archive their log, as a controller sees them, and the target that they write into: entries are
 * numbers here, so that a test can say of each mark whether all is there that it speaks of.
 */
import { parseLogMark } from '../../../core/backup/log-mark.js';
import type { LogMark } from '../../../core/backup/log-mark.js';
import type { LogOrder, LogOrderOf, LogReport, LogReportOf } from '../../../core/backup/log-message.js';
import type { Mark } from '../../../core/backup/mark.js';

const epoch = 5;

type Ranges = Extract<LogReport, { type: 'stored' }>['ranges'];

/** The logs of all partitions, and what lies in the target. */
export class ArchivedLogs {
  readonly marks: LogMark[] = [];
  readonly files: { name: string; ranges: Ranges }[] = [];
  markRefused = '';
  /** The target takes nothing. */
  isAway = false;
  private readonly logs;

  constructor(partitionCount: number) {
    this.logs = Array.from({ length: partitionCount }, () => ({ baseSeq: 0, lastSeq: 10 }));
  }

  of(partition: number): { baseSeq: number; lastSeq: number } {
    return this.logs[partition] ?? { baseSeq: 0, lastSeq: 0 };
  }

  write(partition: number, count: number): void {
    this.of(partition).lastSeq += count;
  }

  /** All but so many entries are forgotten. */
  trim(partition: number, left: number): void {
    const log = this.of(partition);
    log.baseSeq = Math.max(log.baseSeq, log.lastSeq - left);
  }

  takeMark(wallMs: number): Mark | { refused: string } {
    if (this.markRefused !== '') return { refused: this.markRefused };
    return { wallMs, positions: this.logs.map(({ lastSeq: seq }, partition) => ({ partition, epoch, seq })) };
  }

  /** '' if for each mark its files, and those of the marks that belong to it, have all that it says. */
  fault(): string {
    for (const mark of this.marks) {
      const own = this.marks.filter(({ number }) => number >= mark.first && number <= mark.number);
      const names = new Set(own.flatMap(({ files }) => files.map(({ name }) => name)));
      const ranges = this.files.filter(({ name }) => names.has(name)).flatMap((file) => file.ranges);
      for (const [partition, [, seq, sinceSeq]] of mark.partitions.entries()) {
        const missing = missingIn(
          ranges.filter((range) => range.partition === partition),
          sinceSeq,
          seq,
        );
        if (missing > 0) return `mark ${mark.number}: ${missing} of partition ${partition} is missing`;
      }
    }
    return '';
  }
}

/** The first position that no range has; 0 if all are there. */
function missingIn(ranges: Ranges, afterSeq: number, throughSeq: number): number {
  let reached = afterSeq;
  for (const range of ranges.sort((a, b) => a.afterSeq - b.afterSeq))
    if (range.afterSeq <= reached) reached = Math.max(reached, range.throughSeq);
  return reached < throughSeq ? reached + 1 : 0;
}

/** What a child takes in while it cannot store anything. */
const takenInMax = 50;

export class FollowingWorker {
  private run = '';
  /** Its child still tries to store what was to be a file. */
  private isStoring = false;
  private readonly orders: LogOrder[] = [];
  /** By partition: what it has sent to its child, and what of that lies in no file yet. */
  private readonly followed = new Map<number, number>();
  private ranges: Ranges = [];
  private stored: LogReportOf<'stored'>[] = [];

  constructor(private readonly logs: ArchivedLogs) {}

  take(order: LogOrder): void {
    this.orders.push(order);
  }

  /** Another controller takes over. */
  leave(): void {
    this.orders.length = 0;
  }

  /** It was killed. */
  forget(): void {
    this.leave();
    this.followed.clear();
    this.ranges = [];
    this.stored = [];
    this.isStoring = false;
  }

  /** Reads what is new, and does one thing of what it was ordered. */
  work(): LogReport[] {
    const gaps = [...this.followed.keys()].flatMap((partition) => this.read(partition));
    if (this.isStoring) return [...gaps, ...this.seal()];
    const order = this.orders.shift();
    if (order === undefined) return gaps;
    this.run = order.run;
    return [...gaps, ...this.answer(order)];
  }

  private answer(order: LogOrder): LogReport[] {
    switch (order.type) {
      case 'follow':
        return order.items.map(({ partition, seq, takesGap }) => {
          if (this.logs.of(partition).baseSeq > seq && !takesGap)
            return { type: 'short', run: order.run, partitions: [partition] };
          const sentSeq = Math.max(seq, this.logs.of(partition).baseSeq);
          this.followed.set(partition, sentSeq);
          return { type: 'following', run: order.run, items: [{ partition, seq: sentSeq }] };
        });
      case 'seal':
        return this.seal();
      case 'mark':
        return [this.write(order)];
      case 'checkedMark':
        if (order.continues && this.logs.marks.at(-1)?.number !== order.number - 1)
          return [{ type: 'broken', run: order.run, number: order.number }];
        return [this.write(order)];
      case 'look':
        return [this.look(order.run)];
      case 'gather':
        return this.gather(order.run);
      case 'end':
        return [];
    }
  }

  private read(partition: number): LogReport[] {
    const { baseSeq, lastSeq } = this.logs.of(partition);
    const sentSeq = this.followed.get(partition) ?? 0;
    const afterSeq = Math.max(sentSeq, baseSeq);
    if (lastSeq <= afterSeq || this.ranges.length >= takenInMax) return [];
    this.ranges.push({ partition, afterSeq, throughSeq: lastSeq });
    this.followed.set(partition, lastSeq);
    if (afterSeq === sentSeq) return [];
    return [{ type: 'following', run: this.run, items: [{ partition, seq: afterSeq }] }];
  }

  private seal(): LogReport[] {
    const { ranges } = this;
    if (ranges.length === 0) return [];
    this.isStoring = this.logs.isAway;
    if (this.isStoring) return [{ type: 'delayed', run: this.run, reason: 'no answer' }];
    this.ranges = [];
    const name = `file-${this.logs.files.length}`;
    this.logs.files.push({ name, ranges });
    const about = { bytes: 1, sha256: '0'.repeat(64), rows: 1 };
    const report = { type: 'stored' as const, run: this.run, name, ...about, ranges };
    this.stored.push(report);
    return [report];
  }

  private gather(run: string): LogReport[] {
    this.followed.clear();
    this.seal();
    return [...this.stored.map((report) => ({ ...report, run })), { type: 'gathered', run }];
  }

  private write({ run, number, content }: LogOrderOf<'mark' | 'checkedMark'>): LogReport {
    this.logs.marks.push(parseLogMark(Buffer.from(content).toString()));
    return { type: 'marked', run, number, reason: '' };
  }

  private look(run: string): LogReport {
    const mark = this.logs.marks.at(-1);
    if (mark === undefined) return { type: 'looked', run, reason: '', number: 0, newest: null };
    const partitions = mark.partitions.map(([, seq, sinceSeq]) => ({ seq, sinceSeq }));
    return { type: 'looked', run, reason: '', number: mark.number, newest: { ...mark, partitions } };
  }
}

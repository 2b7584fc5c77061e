/**
 * Fake workers that archive their logs, and the target that they write to. Entries are modeled as sequence
 * numbers, so that a test can check that each restore point is fully covered by files.
 */
import { crc32 } from 'node:zlib';
import { summarizeRestorePoint } from '../../../core/backup/archive-continuity.js';
import { parseRestorePoint, type RestorePoint } from '../../../core/backup/restore-point.js';
import type {
  LogArchiveCommand,
  LogArchiveCommandOf,
  LogArchiveReport,
  LogArchiveReportOf,
} from '../../../core/backup/log-archive-message.js';
import type { ConsistentCut } from '../../../core/backup/consistent-cut.js';

const epoch = 5;

type Ranges = Extract<LogArchiveReport, { type: 'stored' }>['ranges'];

/** The logs of all partitions, and the contents of the target. */
export class ArchivedLogs {
  readonly restorePoints: RestorePoint[] = [];
  readonly files: { name: string; ranges: Ranges }[] = [];
  rejectsRestorePoint = '';
  /** Whether writes to the target fail. */
  isUnreachable = false;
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

  /** Compacts the log to its last `left` entries. */
  trim(partition: number, left: number): void {
    const log = this.of(partition);
    log.baseSeq = Math.max(log.baseSeq, log.lastSeq - left);
  }

  takeCut(wallMs: number): ConsistentCut | { refused: string } {
    if (this.rejectsRestorePoint !== '') return { refused: this.rejectsRestorePoint };
    const positions = this.logs.map(({ lastSeq: seq }, partition) => ({
      partition,
      epoch: seq === 0 ? 0 : epoch,
      seq,
    }));
    return { wallMs, positions };
  }

  /**
   * Returns '' if every restore point is covered by the files of its contiguous log range, or else the first
   * gap.
   */
  fault(): string {
    for (const restorePoint of this.restorePoints) {
      const own = this.restorePoints.filter(
        ({ number }) => number >= restorePoint.first && number <= restorePoint.number,
      );
      const names = new Set(own.flatMap(({ files }) => files.map(({ name }) => name)));
      const ranges = this.files.filter(({ name }) => names.has(name)).flatMap((file) => file.ranges);
      for (const [partition, [, seq, sinceSeq]] of restorePoint.partitions.entries()) {
        const missing = missingIn(
          ranges.filter((range) => range.partition === partition),
          sinceSeq,
          seq,
        );
        if (missing > 0)
          return `mark ${restorePoint.number}: ${missing} of partition ${partition} is missing`;
      }
    }
    return '';
  }
}

/** Returns the first position that no range covers, or 0 if there is no gap. */
function missingIn(ranges: Ranges, afterSeq: number, throughSeq: number): number {
  let reached = afterSeq;
  for (const range of ranges.sort((a, b) => a.afterSeq - b.afterSeq))
    if (range.afterSeq <= reached) reached = Math.max(reached, range.throughSeq);
  return reached < throughSeq ? reached + 1 : 0;
}

/** Maximum number of ranges that the archiver process buffers while it cannot write to the target. */
const takenInMax = 50;

export class FakeLogArchiveWorker {
  /** Whether this worker alone cannot reach the target. */
  isCutOff = false;
  private run = '';
  /** Whether the archiver process is still retrying the upload of a file. */
  private isStoring = false;
  private readonly commands: LogArchiveCommand[] = [];
  /**
   * By partition, the last position sent to the archiver process. `ranges` holds the part not yet in a file.
   */
  private readonly followed = new Map<number, number>();
  private ranges: Ranges = [];
  private stored: LogArchiveReportOf<'stored'>[] = [];

  constructor(private readonly logs: ArchivedLogs) {}

  take(command: LogArchiveCommand): void {
    this.commands.push(command);
  }

  /** Drops pending commands, as when another controller takes over. */
  leave(): void {
    this.commands.length = 0;
  }

  /** Discards all state, as when the worker is killed. */
  forget(): void {
    this.leave();
    this.followed.clear();
    this.ranges = [];
    this.stored = [];
    this.isStoring = false;
  }

  /** Reads new entries, executes one pending command, and returns the resulting reports. */
  work(): LogArchiveReport[] {
    const gaps = [...this.followed.keys()].flatMap((partition) => this.read(partition));
    if (this.isStoring) return [...gaps, ...this.seal()];
    const command = this.commands.shift();
    if (command === undefined) return gaps;
    this.run = command.run;
    return [...gaps, ...this.answer(command)];
  }

  private answer(command: LogArchiveCommand): LogArchiveReport[] {
    switch (command.type) {
      case 'follow':
        return command.items.map(({ partition, seq, takesGap }) => {
          if (this.logs.of(partition).baseSeq > seq && !takesGap)
            return { type: 'entriesCompacted', run: command.run, partitions: [partition] };
          const sentSeq = Math.max(seq, this.logs.of(partition).baseSeq);
          this.followed.set(partition, sentSeq);
          return { type: 'following', run: command.run, items: [{ partition, seq: sentSeq }] };
        });
      case 'seal':
        return this.seal();
      case 'writeRestorePoint':
        if (command.continues && this.logs.restorePoints.at(-1)?.number !== command.number - 1)
          return [{ type: 'previousPointMissing', run: command.run, number: command.number }];
        return [this.write(command)];
      case 'findLatest':
        return [this.poll(command.run)];
      case 'handOver':
        return this.handOver(command.run);
      case 'end':
        return [];
    }
  }

  private read(partition: number): LogArchiveReport[] {
    const { baseSeq, lastSeq } = this.logs.of(partition);
    const sentSeq = this.followed.get(partition) ?? 0;
    const afterSeq = Math.max(sentSeq, baseSeq);
    if (lastSeq <= afterSeq || this.ranges.length >= takenInMax) return [];
    this.ranges.push({ partition, afterSeq, throughSeq: lastSeq });
    this.followed.set(partition, lastSeq);
    if (afterSeq === sentSeq) return [];
    return [{ type: 'following', run: this.run, items: [{ partition, seq: afterSeq }] }];
  }

  private seal(): LogArchiveReport[] {
    const { ranges } = this;
    if (ranges.length === 0) return [];
    this.isStoring = this.logs.isUnreachable || this.isCutOff;
    if (this.isStoring) return [{ type: 'delayed', run: this.run, reason: 'no answer' }];
    this.ranges = [];
    const name = `file-${this.logs.files.length}`;
    this.logs.files.push({ name, ranges });
    const about = { bytes: 1, sha256: '0'.repeat(64), rows: 1 };
    const report = { type: 'stored' as const, run: this.run, name, ...about, ranges };
    this.stored.push(report);
    return [report];
  }

  private handOver(run: string): LogArchiveReport[] {
    this.followed.clear();
    this.seal();
    return [...this.stored.map((report) => ({ ...report, run })), { type: 'handedOver', run }];
  }

  private write({ run, number, content }: LogArchiveCommandOf<'writeRestorePoint'>): LogArchiveReport {
    if (this.isCutOff) return { type: 'restorePointResult', run, number, reason: 'no route' };
    this.logs.restorePoints.push(parseRestorePoint(Buffer.from(content).toString(), crc32));
    return { type: 'restorePointResult', run, number, reason: '' };
  }

  private poll(run: string): LogArchiveReport {
    if (this.isCutOff) return { type: 'latest', run, reason: 'no route', number: 0, newest: null };
    const restorePoint = this.logs.restorePoints.at(-1);
    if (restorePoint === undefined) return { type: 'latest', run, reason: '', number: 0, newest: null };
    return {
      type: 'latest',
      run,
      reason: '',
      number: restorePoint.number,
      newest: summarizeRestorePoint(restorePoint, []),
    };
  }
}

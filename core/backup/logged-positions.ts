/**
 * How far the log of each partition lies in the target, and since when nothing of it is missing. Overlaps do
 * no harm. A gap is never hidden: the next mark is then the first of a new row, which only backups reach that
 * were made later.
 *
 *     sinceSeq                      namedSeq                        throughSeq
 *        |--- files named by marks ---|--- files for the next mark ---|
 */
import { holds } from '../rules.js';
import type { LoggedFile, LoggedPosition } from './log-mark.js';
import type { LogReportOf, NewestMark } from './log-message.js';
import type { Mark, MarkedPosition } from './mark.js';

interface Part {
  sinceSeq: number;
  namedSeq: number;
  throughSeq: number;
}

/** What a mark says of the log. */
export interface MarkDraft {
  partitions: LoggedPosition[];
  files: LoggedFile[];
  /** Something was missing since the mark before. */
  isFirst: boolean;
  gaps: number;
  /** By partition: how far the files go, which may be beyond the mark. */
  throughSeqs: number[];
}

/** Without marks for days, the log begins anew: the list would not fit into one. */
const filesMax = 20_000;
const unknown: Part = { sinceSeq: -1, namedSeq: -1, throughSeq: -1 };

export class LoggedPositions {
  private readonly parts: Part[];
  private files: LoggedFile[] = [];
  /** Entries that were never archived: so often the log had gone on without the archive. */
  lossCount = 0;
  /** Times that the log began anew, in any partition. */
  private gaps = 0;
  /** Of those, so many were told of by a mark. */
  private gapsTold = 0;

  /** `marked`: where the newest mark stands; null where the log begins. */
  constructor(partitionCount: number, marked: NewestMark['partitions'] | null) {
    this.parts = Array.from({ length: partitionCount }, (_, partition) => {
      const found = marked?.[partition];
      if (found === undefined) return { ...unknown };
      const { seq, sinceSeq } = found;
      return { sinceSeq, namedSeq: seq, throughSeq: seq };
    });
    if (marked === null) this.gaps = 1;
  }

  isKnown(partition: number): boolean {
    return (this.parts[partition]?.throughSeq ?? -1) >= 0;
  }

  /** Where whoever takes the partition up goes on; 0 if nothing is known. */
  throughOf(partition: number): number {
    return Math.max(0, this.parts[partition]?.throughSeq ?? 0);
  }

  /** The log that is read from now on has nothing up to this position. */
  begun(partition: number, afterSeq: number): void {
    const part = this.parts[partition];
    if (part === undefined || afterSeq <= part.throughSeq) return;
    part.throughSeq = afterSeq;
    if (part.sinceSeq >= 0 && !holds('log-tells-gaps')) return;
    if (part.sinceSeq >= 0) this.lossCount += 1;
    part.sinceSeq = afterSeq;
    this.gaps += 1;
  }

  stored({ name, bytes, sha256, rows, ranges }: Omit<LogReportOf<'stored'>, 'type' | 'run'>): void {
    const partitions = new Set<number>();
    for (const { partition, afterSeq, throughSeq } of ranges) {
      const part = this.parts[partition];
      if (part === undefined || throughSeq <= part.throughSeq) continue;
      this.begun(partition, afterSeq);
      part.throughSeq = throughSeq;
      partitions.add(partition);
    }
    if (partitions.size > 0) this.files.push({ name, bytes, sha256, rows, partitions: [...partitions] });
    if (this.files.length > filesMax) this.beginAnew();
  }

  /** Starts a new log range at the current positions, which does not depend on any file written so far. */
  beginAnew(): void {
    this.files = [];
    for (const part of this.parts) part.sinceSeq = part.throughSeq;
    this.gaps += 1;
  }

  /** `passed`: it lies in a gap, and is of no use any more. */
  reach({ positions }: Pick<Mark, 'positions'>): 'waiting' | 'reached' | 'passed' {
    if (positions.some(({ partition, seq }) => (this.parts[partition]?.sinceSeq ?? 0) > seq)) return 'passed';
    const isWhole = !positions.some((position) => this.isBehind(position)) || !holds('log-mark-after-files');
    return isWhole ? 'reached' : 'waiting';
  }

  isBehind({ partition, seq }: Pick<MarkedPosition, 'partition' | 'seq'>): boolean {
    return (this.parts[partition]?.throughSeq ?? -1) < seq;
  }

  /** Of a mark that was reached. */
  draft({ positions }: Pick<Mark, 'positions'>): MarkDraft {
    const isFirst = this.gaps > this.gapsTold;
    // What lies before is named by marks that do not belong to it any more.
    if (isFirst) for (const part of this.parts) part.sinceSeq = Math.max(part.sinceSeq, part.namedSeq);
    const partitions = positions.map(({ partition, epoch, seq }): LoggedPosition => {
      return [epoch, seq, Math.max(0, this.parts[partition]?.sinceSeq ?? 0)];
    });
    const throughSeqs = this.parts.map(({ throughSeq }) => throughSeq);
    return { partitions, files: [...this.files], isFirst, gaps: this.gaps, throughSeqs };
  }

  /** The mark lies in the target. */
  named({ throughSeqs, files, gaps }: MarkDraft): void {
    this.parts.forEach((part, partition) => (part.namedSeq = throughSeqs[partition] ?? 0));
    const told = new Set(files);
    this.files = this.files.filter((file) => !told.has(file));
    this.gapsTold = gaps;
  }
}

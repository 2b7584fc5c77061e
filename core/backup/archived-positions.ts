/**
 * Tracks the contiguous range of each partition's log that is stored in the backup target.
 *
 * Overlapping files are harmless. A gap is always recorded: the next restore point starts a new log range,
 * which only later backups can use.
 *
 *     sinceSeq                               listedSeq                                 throughSeq
 *        |--- files listed by restore points ---|--- files for the next restore point ---|
 */
import { isRuleEnabled } from '../safety-rules.js';
import type { ArchivedLogFile, ArchivedPosition } from './restore-point.js';
import type { LogArchiveReportOf, LatestRestorePoint } from './log-archive-message.js';
import type { ConsistentCut, ConsistentCutPosition } from './consistent-cut.js';

interface PartitionState {
  sinceSeq: number;
  listedSeq: number;
  throughSeq: number;
}

/** The archive state that the next restore point will record. */
export interface RestorePointDraft {
  partitions: ArchivedPosition[];
  files: ArchivedLogFile[];
  /**
   * True if the restore point is the first of a gap-free range, so that it does not depend on earlier ones.
   */
  isFirst: boolean;
  gaps: number;
  /**
   * The last archived log position of each partition. It may be later than the position to which the restore
   * point restores.
   */
  throughSeqs: number[];
}

/**
 * Maximum number of archived log files that one restore point may list. It is exceeded only after days
 * without a restore point. The files are then abandoned, which leaves a gap in the log archive.
 */
const filesMax = 20_000;

export class ArchivedPositionTracker {
  private readonly partitionStates: PartitionState[];
  private files: ArchivedLogFile[] = [];
  /** Number of times that a partition's log was compacted before its entries were archived. */
  lossCount = 0;
  /** Number of gaps so far, counted across all partitions. Each gap starts a new contiguous log range. */
  private gaps = 0;
  /** Value of the `gaps` counter when the latest restore point was written, used to detect new gaps. */
  private recordedGaps = 0;

  /** @param latest - Positions of the latest restore point, or null to start a new archive. */
  constructor(partitionCount: number, latest: LatestRestorePoint['partitions'] | null) {
    this.partitionStates = Array.from({ length: partitionCount }, (_, partition) => {
      // -1 means that the position is not known yet.
      const { seq, sinceSeq } = latest?.[partition] ?? { seq: -1, sinceSeq: -1 };
      return { sinceSeq, listedSeq: seq, throughSeq: seq };
    });
    if (latest === null) this.gaps = 1;
  }

  isKnown(partition: number): boolean {
    return (this.partitionStates[partition]?.throughSeq ?? -1) >= 0;
  }

  /** Returns the position after which a worker must resume archiving the partition, or 0 if it is unknown. */
  resumePosition(partition: number): number {
    return Math.max(0, this.partitionStates[partition]?.throughSeq ?? 0);
  }

  /**
   * Records that a worker archives the partition's log entries after `afterSeq`. If earlier entries have not
   * been archived, the archive has a gap, which is counted.
   */
  recordStart(partition: number, afterSeq: number): void {
    const state = this.partitionStates[partition];
    if (state === undefined || afterSeq <= state.throughSeq) return;
    state.throughSeq = afterSeq;
    if (state.sinceSeq >= 0 && !isRuleEnabled('archive-records-gaps')) return;
    if (state.sinceSeq >= 0) this.lossCount += 1;
    state.sinceSeq = afterSeq;
    this.gaps += 1;
  }

  recordFile(report: Omit<LogArchiveReportOf<'stored'>, 'type' | 'run'>): void {
    const { name, bytes, sha256, rows, ranges } = report;
    const partitions = new Set<number>();
    for (const { partition, afterSeq, throughSeq } of ranges) {
      const state = this.partitionStates[partition];
      if (state === undefined || throughSeq <= state.throughSeq) continue;
      this.recordStart(partition, afterSeq);
      state.throughSeq = throughSeq;
      partitions.add(partition);
    }
    if (partitions.size > 0) this.files.push({ name, bytes, sha256, rows, partitions: [...partitions] });
    if (this.files.length > filesMax) this.restart();
  }

  /**
   * Starts a new gap-free range of the log archive at the positions archived so far. Later restore points do
   * not depend on any file that has already been written.
   */
  restart(): void {
    this.files = [];
    for (const state of this.partitionStates) state.sinceSeq = state.throughSeq;
    this.gaps += 1;
  }

  /**
   * Returns whether every partition's log has been archived up to its position in the given consistent cut.
   * - `reached`: all partitions are archived that far.
   * - `waiting`: some partitions are not archived that far yet.
   * - `passed`: the cut precedes a gap in the archive, and can never be used.
   */
  checkCut({ positions }: Pick<ConsistentCut, 'positions'>): 'waiting' | 'reached' | 'passed' {
    if (positions.some(({ partition, seq }) => (this.partitionStates[partition]?.sinceSeq ?? 0) > seq))
      return 'passed';
    const isComplete =
      !positions.some((position) => this.isBehind(position)) || !isRuleEnabled('restore-point-after-files');
    return isComplete ? 'reached' : 'waiting';
  }

  isBehind({ partition, seq }: Pick<ConsistentCutPosition, 'partition' | 'seq'>): boolean {
    return (this.partitionStates[partition]?.throughSeq ?? -1) < seq;
  }

  /**
   * Builds the content of the restore point for a consistent cut. Every partition must already be archived up
   * to its position in the cut (see `checkCut`).
   */
  draft({ positions }: Pick<ConsistentCut, 'positions'>): RestorePointDraft {
    const isFirst = this.gaps > this.recordedGaps;
    // Entries up to `listedSeq` are in files of earlier restore points, which are not part of the new range.
    if (isFirst)
      for (const state of this.partitionStates) state.sinceSeq = Math.max(state.sinceSeq, state.listedSeq);
    const partitions = positions.map(({ partition, epoch, seq }): ArchivedPosition => {
      return [epoch, seq, Math.max(0, this.partitionStates[partition]?.sinceSeq ?? 0)];
    });
    const throughSeqs = this.partitionStates.map(({ throughSeq }) => throughSeq);
    return { partitions, files: [...this.files], isFirst, gaps: this.gaps, throughSeqs };
  }

  /** Records that the restore point built from this draft has been stored in the target. */
  commitDraft({ throughSeqs, files, gaps }: RestorePointDraft): void {
    this.partitionStates.forEach((state, partition) => (state.listedSeq = throughSeqs[partition] ?? 0));
    const listed = new Set(files);
    this.files = this.files.filter((file) => !listed.has(file));
    this.recordedGaps = gaps;
  }
}

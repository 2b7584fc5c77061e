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
   * True if this restore point is the first in the log archive, or the first after a gap. It then does not
   * depend on earlier restore points.
   */
  isFirst: boolean;
  gaps: number;
  /**
   * Sequence number of the last archived log entry, indexed by partition. Archiving continues while a restore
   * point is prepared, so this entry may be newer than the restore point.
   */
  throughSeqs: number[];
}

/**
 * Maximum number of archived log files that may accumulate for the next restore point. The limit is reached
 * only if no restore point is written for days. The accumulated files are then never used, which leaves a gap
 * in the log archive.
 */
const filesMax = 20_000;

export class ArchivedPositionTracker {
  private readonly partitionStates: PartitionState[];
  private files: ArchivedLogFile[] = [];
  /** Number of times that a partition's log was compacted before its entries were archived. */
  lossCount = 0;
  /**
   * Number of gaps (missing log entries) in the log archive so far, across all partitions. The start of a new
   * archive also counts as a gap.
   */
  private gaps = 0;
  /** Value of the `gaps` counter when the latest restore point was written, used to detect new gaps. */
  private recordedGaps = 0;

  /**
   * Creates a tracker of how far each partition's log has been archived.
   *
   * @param latest - The log positions in the latest restore point, from which archiving resumes. Null starts
   *   a new archive.
   */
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
   * Records that a worker has started to archive a partition's log after sequence number `afterSeq`. If the
   * archive ends before `afterSeq`, the entries in between are missing, and a gap is recorded.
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

  /**
   * Records a stored log file.
   *
   * @param takesGap - Whether a range that starts after the archived position is a gap. Otherwise it is ignored.
   */
  recordFile(
    report: Omit<LogArchiveReportOf<'stored'>, 'type' | 'run'>,
    takesGap: (partition: number) => boolean,
  ): void {
    const { name, bytes, sha256, rows, ranges } = report;
    const partitions = new Set<number>();
    for (const { partition, afterSeq, throughSeq } of ranges) {
      const state = this.partitionStates[partition];
      if (state === undefined || throughSeq <= state.throughSeq) continue;
      if (afterSeq > this.resumePosition(partition) && !takesGap(partition)) continue;
      this.recordStart(partition, afterSeq);
      state.throughSeq = throughSeq;
      partitions.add(partition);
    }
    if (partitions.size > 0) this.files.push({ name, bytes, sha256, rows, partitions: [...partitions] });
    if (this.files.length > filesMax) this.restart();
  }

  /**
   * Restarts the log archive at each partition's current archived position, as if there were a gap. Future
   * restore points then do not depend on any file written so far.
   */
  restart(): void {
    this.files = [];
    for (const state of this.partitionStates) state.sinceSeq = state.throughSeq;
    this.gaps += 1;
  }

  /**
   * Checks whether the log archive contains all entries up to a consistent cut (one log position per
   * partition).
   *
   * - `reached`: every partition is archived up to the cut.
   * - `waiting`: some partitions are not archived that far yet.
   * - `passed`: the archive has a gap after the cut, so the cut can never become a restore point.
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
   * Builds the content of the next restore point from the given log positions, one per partition. Call it
   * only after `checkCut` has returned `reached` for these positions.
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

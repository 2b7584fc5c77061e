/**
 * Schedules WAL checkpoints of the log file. Once the WAL reaches its target size, the reader thread
 * checkpoints most of it in the background. The writer thread then checkpoints the rest between two commits.
 */

/** Size of a WAL frame: one page and its header. */
const frameBytes = 4_096 + 24;
/**
 * Estimated number of bytes that each commit adds to the WAL in addition to its log blocks. It accounts for
 * occasional updates of the metadata tables.
 */
const commitOverheadBytes = frameBytes;
/**
 * Maximum size of the WAL while a background checkpoint lags behind, as a multiple of the WAL's target size.
 */
const maxWalFactor = 8;
/**
 * Number of consecutive incomplete WAL checkpoints after which a long-running SQLite reader is assumed to be
 * blocking them.
 */
const blockedThreshold = 8;

export class LogCheckpoints {
  /** Estimated growth of the WAL since it was last reset. */
  private walBytes = 0;
  private isRunning = false;
  /**
   * Whether the next log commit must wait until the writer thread has checkpointed the remainder of SQLite's
   * WAL.
   */
  mustFinish = false;
  /** Number of incomplete checkpoints since the WAL was last reset. */
  private incompleteCount = 0;

  /**
   * Creates a scheduler for checkpoints of the log file's SQLite write-ahead log.
   *
   * @param startCheckpoint - Starts a background checkpoint, whose completion must be reported with {@link
   *   onBackgroundDone}.
   */
  constructor(
    private readonly targetWalBytes: number,
    private readonly startCheckpoint: () => void,
  ) {}

  /** Records that a commit has written `blocks` blocks, and starts a checkpoint if one is due. */
  onCommit(blocks: number): void {
    this.walBytes += blocks * frameBytes + commitOverheadBytes;
    if (this.walBytes <= this.targetWalBytes || this.mustFinish) return;
    if (this.walBytes > this.targetWalBytes * maxWalFactor) {
      // The reader thread is not keeping up. Delay a commit rather than fill the disk.
      this.mustFinish = true;
    } else this.start();
  }

  /** Starts a background checkpoint, unless one is running. */
  start(): void {
    if (this.isRunning) return;
    this.isRunning = true;
    this.startCheckpoint();
  }

  /** Handles a full disk by requesting a complete checkpoint, after which the WAL's space can be reused. */
  onDiskFull(): void {
    this.mustFinish = true;
  }

  onBackgroundDone(): void {
    this.isRunning = false;
    this.mustFinish = true;
  }

  /**
   * Records that the writer thread has finished a WAL checkpoint.
   * @param isComplete - False if SQLite could not reset the WAL, for example because a reader was still using
   *   it.
   */
  onFinished(isComplete: boolean): void {
    this.mustFinish = false;
    this.walBytes = isComplete ? 0 : this.targetWalBytes / 2;
    this.incompleteCount = isComplete ? 0 : this.incompleteCount + 1;
  }

  /** Whether the WAL keeps growing because a reader holds an old snapshot. */
  get isBlocked(): boolean {
    return this.incompleteCount >= blockedThreshold;
  }
}

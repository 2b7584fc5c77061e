/**
 * Schedules WAL checkpoints of the log file. Once the WAL reaches its target size, the reader thread
 * checkpoints most of it in the background. The writer thread then checkpoints the rest between two commits.
 */

/** Size of a WAL frame: one page and its header. */
const frameBytes = 4_096 + 24;
/** Estimated WAL growth per commit besides blocks, for occasional pages of the small tables. */
const commitOverheadBytes = frameBytes;
/** Multiple of its target size to which the WAL may grow while the reader thread is behind. */
const walOverrun = 8;
/** Number of consecutive incomplete checkpoints that indicates a long-running reader. */
const heldUpTimes = 8;

export class LogCheckpoints {
  /** Estimated growth of the WAL since it was last reset. */
  private walBytes = 0;
  private isMoving = false;
  /** Whether the checkpoint must be finished before the next commit. */
  isToFinish = false;
  /** Number of incomplete checkpoints since the WAL was last reset. */
  private unfinished = 0;

  /** @param move - Starts a background checkpoint, whose completion must be reported with {@link moved}. */
  constructor(
    private readonly walBytesWanted: number,
    private readonly move: () => void,
  ) {}

  /** Records that a commit has written `blocks` blocks, and starts a checkpoint if one is due. */
  wrote(blocks: number): void {
    this.walBytes += blocks * frameBytes + commitOverheadBytes;
    if (this.walBytes <= this.walBytesWanted || this.isToFinish) return;
    if (this.walBytes > this.walBytesWanted * walOverrun) {
      // The reader thread is not keeping up. Delay a commit rather than fill the disk.
      this.isToFinish = true;
    } else if (!this.isMoving) {
      this.isMoving = true;
      this.move();
    }
  }

  /** Handles a full disk by requesting a complete checkpoint, after which the WAL's space can be reused. */
  onDiskFull(): void {
    this.isToFinish = true;
  }

  moved(): void {
    this.isMoving = false;
    this.isToFinish = true;
  }

  /**
   * Records the end of a checkpoint. `isAll` is false if the WAL was not reset, for example due to a reader.
   */
  finished(isAll: boolean): void {
    this.isToFinish = false;
    this.walBytes = isAll ? 0 : this.walBytesWanted / 2;
    this.unfinished = isAll ? 0 : this.unfinished + 1;
  }

  /** Whether the WAL keeps growing because a reader holds an old snapshot. */
  get isHeldUp(): boolean {
    return this.unfinished >= heldUpTimes;
  }
}

/**
 * Decides whether the replication log's next transaction is committed on the main thread (inline) or on the
 * writer thread.
 *
 * On a fast disk, commits run inline, because switching to another thread and back takes longer than the
 * commit itself. On a slow disk, they run on the writer thread, because they would otherwise block reads.
 * Large batches always use the writer thread: the switch costs little per command, and the main thread stays
 * free to read requests.
 *
 * Commits can also look slow because the host is short of CPU. Two measures keep this from being mistaken for
 * a slow disk. First, `ThreadClock` excludes time spent waiting for a CPU, if the kernel reports it. Second,
 * the disk's latency is estimated from the fastest commits, which are slow only if the disk is.
 */

/** Number of commits whose durations are sampled before the disk's speed is evaluated again. */
const windowSize = 32;
/**
 * The disk's latency is estimated as the third-fastest of the recent commits. This is its zero-based index in
 * the sorted durations. A fast commit is used because slow ones may be caused by a lack of CPU rather than by
 * the disk.
 */
const latencyRank = 2;
/**
 * Disk latency below which commits move to the main thread, in milliseconds. They move back to the writer
 * thread at `slowDiskMs`.
 */
const fastDiskMs = 1;
const slowDiskMs = 1.5;
/**
 * Index of the sample that is used as the tail latency, among 32 log commit durations sorted in ascending
 * order (about the 75th percentile). If that sample reaches `maxTailLatencyMs`, commits move from the main
 * thread to the writer thread.
 */
const tailRank = 24;
const maxTailLatencyMs = 10;
/**
 * Commit duration, in milliseconds, that counts as a disk stall. After a stall, commits stay off the main
 * thread for a while.
 */
const stallMs = 100;
/**
 * How long commits stay off the main thread after a disk stall, as a multiple of the stall's duration. Stalls
 * thus block the main thread at most about 1% of the time.
 */
const suspensionFactor = 100;
const maxSuspensionMs = 3_600_000;
/**
 * Number of commands at which a batch counts as large. Large batches are always committed on the writer
 * thread.
 */
const largeBatchCommands = 128;
const largeBatchBytes = 256 * 1024;
/**
 * When disk latency is measured, the commit of a large batch is ignored unless it took at least this many
 * milliseconds. A large batch is expected to be slow, so only an extreme duration says anything about the
 * disk.
 */
const largeBatchSampleMs = 2_000;

/** Size of a transaction: its number of commands and the bytes of their entries. */
export interface BatchSize {
  commands: { length: number };
  bytes: number;
}

export class CommitStrategy {
  /** Whether the disk is fast. It is assumed to be slow until it has been measured. */
  private isFast = false;
  private samples: number[] = [];
  private suspendedUntil = -Infinity;

  shouldCommitInline(batch: BatchSize): boolean {
    return this.isFast && !isLarge(batch);
  }

  /**
   * Records that a commit took `ms` milliseconds, on the main thread or the writer thread. `now` is the
   * monotonic time in milliseconds.
   */
  recordCommit(ms: number, now: number, batch: BatchSize): void {
    if (isLarge(batch) && ms < largeBatchSampleMs) return;
    const suspensionMs = Math.min(suspensionFactor * ms, maxSuspensionMs);
    if (ms >= stallMs) this.suspendedUntil = Math.max(this.suspendedUntil, now + suspensionMs);
    if (now < this.suspendedUntil) this.isFast = false;
    this.samples.push(ms);
    if (this.samples.length < windowSize) return;
    const sorted = this.samples.sort((a, b) => a - b);
    this.samples = [];
    const diskMs = sorted[latencyRank] ?? slowDiskMs;
    const hasSlowTail = (sorted[tailRank] ?? maxTailLatencyMs) >= maxTailLatencyMs;
    this.isFast =
      diskMs < (this.isFast ? slowDiskMs : fastDiskMs) && !hasSlowTail && now >= this.suspendedUntil;
  }
}

function isLarge({ commands, bytes }: BatchSize): boolean {
  return commands.length >= largeBatchCommands || bytes >= largeBatchBytes;
}

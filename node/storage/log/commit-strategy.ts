/**
 * Decides whether the log's next transaction is committed inline, on the main thread, or on the writer
 * thread.
 *
 * On a fast disk, a commit takes less time than the two thread switches of a handoff, which would dominate
 * the write latency of a single client. Requests that arrive during an inline commit accumulate for the next
 * batch. On a slow disk, inline commits would block everything else, especially reads, so they go to the
 * writer thread. So do large batches, which amortize the handoff and leave the main thread free to read
 * requests.
 *
 * A slow disk must be distinguished from a busy host, on which the thread waits for a CPU after most syncs.
 * `ThreadClock` excludes such waits. In case the kernel does not report them, or the whole VM is descheduled,
 * the disk is rated by its fastest commits, which are slow only if the disk is.
 */

/** Number of commits whose durations are sampled before the disk's speed is evaluated again. */
const windowSize = 32;
/**
 * Selects which of the sampled commit durations represents the disk's latency: its index when they are sorted
 * in ascending order. A low index is used because slow commits may be caused by CPU starvation.
 */
const latencyRank = 2;
/**
 * Disk latency below which commits move to the main thread, in milliseconds. They move back to the writer
 * thread at `slowDiskMs`.
 */
const fastDiskMs = 1;
const slowDiskMs = 1.5;
/**
 * Selects which of the sampled commit durations represents the tail latency: its index when they are sorted
 * in ascending order. Commits run on the main thread only while the tail latency is below `maxTailLatencyMs`.
 */
const tailRank = 24;
const maxTailLatencyMs = 10;
/**
 * Commit duration, in milliseconds, that counts as a disk stall. After a stall, commits stay off the main
 * thread for a while.
 */
const stallMs = 250;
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
 * Minimum commit duration, in milliseconds, for a large batch to be included in the disk latency samples.
 * Shorter commits are ignored, because their duration reflects the size of the batch rather than the disk.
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

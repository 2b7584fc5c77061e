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

/** Number of commits in each evaluation window. */
const judged = 32;
/** Rank of the sample taken as the disk's latency. A higher rank mistakes CPU starvation for a slow disk. */
const quicker = 2;
/** Inline commits start below a disk latency of `quickMs`, and stop at `slowMs`. */
const quickMs = 1;
const slowMs = 1.5;
/**
 * Inline commits also require that the sample of this rank is below `longMs`, so that few commits are slow.
 */
const mostOf = 24;
const longMs = 10;
/** Duration at which a commit counts as a stall, which suspends inline commits. */
const stallMs = 250;
/**
 * Suspension as a multiple of the stall, up to `shunMsMax`. Stalls thus cost the main thread about 1% at
 * most.
 */
const shunnedTimes = 100;
const shunMsMax = 3_600_000;
/** Thresholds for a large batch, which always goes to the writer thread. */
const largeCommands = 128;
const largeBytes = 256 * 1024;
/** A large batch is sampled only if it takes at least this long, which its size cannot explain. */
const largeMs = 2_000;

/** Size of a transaction: its number of commands and the bytes of their entries. */
export interface BatchSize {
  commands: { length: number };
  bytes: number;
}

export class CommitStrategy {
  /** Whether the disk is fast. It is assumed to be slow until it has been measured. */
  private isQuick = false;
  private recent: number[] = [];
  private shunnedUntil = -Infinity;

  commitsHere(batch: BatchSize): boolean {
    return this.isQuick && !isLarge(batch);
  }

  /** Records the duration of a commit on either thread. `now` is monotonic time, in milliseconds. */
  took(ms: number, now: number, batch: BatchSize): void {
    if (isLarge(batch) && ms < largeMs) return;
    if (ms >= stallMs)
      this.shunnedUntil = Math.max(this.shunnedUntil, now + Math.min(shunnedTimes * ms, shunMsMax));
    if (now < this.shunnedUntil) this.isQuick = false;
    this.recent.push(ms);
    if (this.recent.length < judged) return;
    const sorted = this.recent.sort((a, b) => a - b);
    this.recent = [];
    const diskMs = sorted[quicker] ?? slowMs;
    const isLong = (sorted[mostOf] ?? longMs) >= longMs;
    this.isQuick = diskMs < (this.isQuick ? slowMs : quickMs) && !isLong && now >= this.shunnedUntil;
  }
}

function isLarge({ commands, bytes }: BatchSize): boolean {
  return commands.length >= largeCommands || bytes >= largeBytes;
}

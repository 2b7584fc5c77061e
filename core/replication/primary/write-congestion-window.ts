/**
 * Congestion window that limits how many bytes of large values a worker may have uncommitted. The capacity of
 * disks, network and CPUs is unknown, but exceeding it increases write latency. The window therefore follows
 * commit latency: it starts small, grows with each timely commit (more slowly after the first late one), and
 * halves on a late commit. Writes beyond the window wait at their sender.
 */

/** Minimum size of the congestion window, in bytes. It fits one value of the default maximum size. */
const bytesMin = 1024 * 1024;
/**
 * Initial size of the congestion window, in bytes. It fits two values of the default maximum size, so that
 * one can be written to disk while the next is sent.
 */
const bytesAtFirst = 2 * 1024 * 1024;
const bytesMax = 32 * 1024 * 1024;
/**
 * Bytes by which the congestion window grows for each byte that is committed within the target latency. The
 * factor is `first` until the window has shrunk once, and `later` from then on.
 */
const growth = { first: 1, later: 1 / 4 };
/**
 * Time without large writes after which the window is reset, in milliseconds. Conditions may have changed by
 * then.
 */
const idleResetMs = 10_000;

export class WriteCongestionWindow {
  /** Total size of the large values that were sent and are not yet committed, in bytes. */
  private bytes = 0;
  private limit = bytesAtFirst;
  private shrunkAt = -Infinity;
  private usedAt = -Infinity;

  /** @param targetMs - Commit latency above which a commit counts as late. */
  constructor(private readonly targetMs: number) {}

  /** Returns whether a write fits in the window. A single write always fits, regardless of its size. */
  fits(bytes: number): boolean {
    return this.bytes === 0 || this.bytes + bytes <= this.limit;
  }

  began(bytes: number, now: number): void {
    if (now - this.usedAt > idleResetMs) {
      this.limit = bytesAtFirst;
      this.shrunkAt = -Infinity;
    }
    this.usedAt = now;
    this.bytes += bytes;
  }

  /**
   * Stops counting a write as in flight, because it was rejected or is no longer tracked. The size of the
   * window does not change.
   */
  left(bytes: number): void {
    this.bytes -= bytes;
  }

  committed(bytes: number, beganAt: number, now: number): void {
    const isFull = this.bytes + bytes > this.limit;
    this.bytes -= bytes;
    if (now - beganAt > this.targetMs) return this.late(beganAt, now);
    // Grow only a full window: an underused one gives no evidence that a larger one would work.
    if (!isFull) return;
    const factor = this.shrunkAt === -Infinity ? growth.first : growth.later;
    this.limit = Math.min(bytesMax, this.limit + bytes * factor);
  }

  /**
   * Halves the window after a late commit. Writes that started before the last reduction are ignored, because
   * they are late for the same reason.
   */
  late(beganAt: number, now: number): void {
    if (beganAt < this.shrunkAt) return;
    this.limit = Math.max(bytesMin, this.limit / 2);
    this.shrunkAt = now;
  }
}

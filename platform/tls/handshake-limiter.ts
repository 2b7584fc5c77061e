/**
 * Rate limiter for TLS handshakes, each of which takes about 1 ms on the main thread.
 *
 * Without a limit, thousands of clients that reconnect at once would block the thread for seconds. That would
 * delay urgent work, such as renewing the leases under which primaries serve reads. The limiter starts a few
 * handshakes at a time, so that other work can run in between.
 */

const maxPerInterval = 4;
const intervalMs = 10;

export class HandshakeLimiter {
  /** Waiting handshakes in arrival order. A cancelled one is removed and does not delay the others. */
  private readonly waiting = new Set<() => void>();
  /** Number of handshakes started in the current interval. */
  private started = 0;
  private isTimerRunning = false;

  constructor(
    private readonly after: (run: () => void, delayMs: number) => unknown = (run, delayMs) =>
      setTimeout(run, delayMs),
  ) {}

  /** Calls `start` immediately or when the rate limit allows. Returns a function that cancels the wait. */
  acquire(start: () => void): () => void {
    const cancel = () => void this.waiting.delete(start);
    if (this.started >= maxPerInterval || this.waiting.size > 0) {
      this.waiting.add(start);
      return cancel;
    }
    this.started += 1;
    this.startInterval();
    start();
    return cancel;
  }

  private startInterval(): void {
    if (this.isTimerRunning) return;
    this.isTimerRunning = true;
    this.after(() => {
      this.isTimerRunning = false;
      const due: (() => void)[] = [];
      for (const start of this.waiting) {
        if (due.length === maxPerInterval) break;
        due.push(start);
      }
      this.started = due.length;
      if (due.length > 0) this.startInterval();
      for (const start of due) {
        this.waiting.delete(start);
        start();
      }
    }, intervalMs);
  }
}

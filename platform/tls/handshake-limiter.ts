/**
 * Rate limiter for TLS handshakes. Each takes about a millisecond on the main thread, which also renews read
 * leases, so thousands of clients that reconnect simultaneously would block renewals for seconds. Admitting a
 * few at a time does not increase the total duration.
 */

const perTurn = 4;
const turnMs = 10;

export class HandshakeLimiter {
  /** Waiting handshakes in arrival order. A cancelled one is removed and does not delay the others. */
  private readonly waiting = new Set<() => void>();
  /** Number of handshakes started in the current interval. */
  private begun = 0;
  private isTurning = false;

  constructor(
    private readonly after: (run: () => void, delayMs: number) => unknown = (run, delayMs) =>
      setTimeout(run, delayMs),
  ) {}

  /** Calls `begin` immediately or when the rate limit allows. Returns a function that cancels the wait. */
  take(begin: () => void): () => void {
    const leave = () => void this.waiting.delete(begin);
    if (this.begun >= perTurn || this.waiting.size > 0) {
      this.waiting.add(begin);
      return leave;
    }
    this.begun += 1;
    this.turn();
    begin();
    return leave;
  }

  private turn(): void {
    if (this.isTurning) return;
    this.isTurning = true;
    this.after(() => {
      this.isTurning = false;
      const due: (() => void)[] = [];
      for (const begin of this.waiting) {
        if (due.length === perTurn) break;
        due.push(begin);
      }
      this.begun = due.length;
      if (due.length > 0) this.turn();
      for (const begin of due) {
        this.waiting.delete(begin);
        begin();
      }
    }, turnMs);
  }
}

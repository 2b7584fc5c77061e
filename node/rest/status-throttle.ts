/**
 * Rate limiter that caps status requests at half of a worker's time. After each request, it pauses for as
 * long as that request took.
 */

const waitingMax = 256;

export class StatusThrottle {
  private readonly waiting: (() => void)[] = [];
  private isTaken = false;

  constructor(private readonly now: () => number) {}

  /** Runs or queues `run`. Returns false if the queue is full. */
  take(run: () => void): boolean {
    if (this.waiting.length >= waitingMax) return false;
    this.waiting.push(run);
    if (!this.isTaken) this.next();
    return true;
  }

  private next(): void {
    const run = this.waiting.shift();
    this.isTaken = run !== undefined;
    if (run === undefined) return;
    const startedAt = this.now();
    run();
    // Also count the work that the handler deferred to the end of this event loop iteration.
    setImmediate(() => setTimeout(() => this.next(), this.now() - startedAt));
  }
}

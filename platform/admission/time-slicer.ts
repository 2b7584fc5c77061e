/**
 * Limits the time that client input takes in one event loop iteration.
 *
 * Node.js reads up to 2 MiB from each of 1,024 sockets before it runs a timer. Without this limit, many requests
 * that are each short enough would together delay heartbeats, replication and probes for seconds.
 */

const sliceMs = 4;

export class TimeSlicer {
  private spentMs = 0;
  private isRenewalScheduled = false;
  /** The waiting tasks by client. The first client has the next turn. */
  private readonly waiting = new Map<string, (() => void)[]>();

  constructor(private readonly clock: { now(): number }) {}

  /** Whether the current slice is used up, so that further work must `wait`. */
  get isSpent(): boolean {
    return this.spentMs >= sliceMs;
  }

  /** Runs `step`, and charges its duration to the current slice. */
  measure<Result>(step: () => Result): Result {
    const startedAt = this.clock.now();
    const result = step();
    this.spentMs += this.clock.now() - startedAt;
    // A renewal after every request would cost a lightly loaded worker an additional iteration.
    if (this.spentMs >= sliceMs / 4 && !this.isRenewalScheduled) {
      this.isRenewalScheduled = true;
      setImmediate(this.renew);
    }
    return result;
  }

  /**
   * Queues a task while `isSpent`. Clients take turns, so a client waits for at most one slice of each other
   * client, however many connections they have.
   */
  wait(client: string, task: () => void): void {
    const tasks = this.waiting.get(client);
    if (tasks === undefined) this.waiting.set(client, [task]);
    else tasks.push(task);
  }

  /** Measures `step` now, or in the client's turn if the slice is used up. */
  run(client: string, step: () => void): void {
    if (this.isSpent) this.wait(client, () => this.measure(step));
    else this.measure(step);
  }

  private readonly renew = (): void => {
    this.spentMs = 0;
    this.isRenewalScheduled = false;
    for (const [client, tasks] of this.waiting) {
      while (tasks.length > 0 && !this.isSpent) tasks.shift()?.();
      this.waiting.delete(client);
      if (tasks.length > 0) this.waiting.set(client, tasks);
      if (this.isSpent) return;
    }
  };
}

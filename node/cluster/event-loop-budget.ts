/**
 * Spreads expensive work over event loop iterations. Each iteration does as much as the budget allows, and
 * the rest waits in FIFO order. Otherwise a dozen clients that read large values or list many keys would
 * delay every small request.
 */

export class EventLoopBudget {
  private spent = 0;
  /** The queues that are not empty, in the order of their turns. */
  private readonly queues = new Map<string, (() => void)[]>();
  private readonly scheduleRenewal: () => void;

  /**
   * Creates a budget that is renewed in each event loop iteration.
   *
   * @param perIteration - Total cost that may be spent in one iteration.
   * @param defer - Runs a function once, at the end of the current event loop iteration.
   */
  constructor(
    private readonly perIteration: number,
    defer: (run: () => void) => void,
  ) {
    this.scheduleRenewal = oncePerIteration(defer, () => this.renew());
  }

  /**
   * Whether the budget of this event loop iteration is used up. If so, further work must be queued with
   * `wait`.
   */
  get isSpent(): boolean {
    return this.spent >= this.perIteration;
  }

  /**
   * Queues `run` until the budget is renewed. The callbacks of one queue run in call order.
   *
   * @param queueName - Queues take turns. A turn ends with the first callback that spends anything.
   */
  wait(run: () => void, queueName = ''): void {
    const queue = this.queues.get(queueName);
    if (queue === undefined) this.queues.set(queueName, [run]);
    else queue.push(run);
  }

  /** Charges `cost` to the current iteration. The last charge may exceed the remaining budget. */
  spend(cost: number): void {
    if (cost === 0) return;
    this.spent += cost;
    this.scheduleRenewal();
  }

  private renew(): void {
    this.spent = 0;
    // A queue that is inserted again is visited again, after the others.
    for (const [name, queue] of this.queues) {
      if (this.isSpent) return;
      const spentBefore = this.spent;
      while (this.spent === spentBefore && queue.length > 0) queue.shift()?.();
      this.queues.delete(name);
      if (queue.length > 0) this.queues.set(name, queue);
    }
  }
}

/** Returns a function that schedules `run` with `defer`, unless it is scheduled already. */
export function oncePerIteration(defer: (run: () => void) => void, run: () => void): () => void {
  let isScheduled = false;
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    defer(() => {
      isScheduled = false;
      run();
    });
  };
}

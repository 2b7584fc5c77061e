/**
 * Spreads expensive work over event loop iterations. Each iteration does as much as the budget allows, and
 * the rest waits in FIFO order. Otherwise a dozen clients that read large values or list many keys would
 * delay every small request.
 */

export class EventLoopBudget {
  private spent = 0;
  private readonly waiting: (() => void)[] = [];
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

  /** Queues `run` until the budget is renewed. Callbacks run in call order. */
  wait(run: () => void): void {
    this.waiting.push(run);
  }

  /** Charges `cost` to the current iteration. The last charge may exceed the remaining budget. */
  spend(cost: number): void {
    if (cost === 0) return;
    this.spent += cost;
    this.scheduleRenewal();
  }

  private renew(): void {
    this.spent = 0;
    while (!this.isSpent) {
      const run = this.waiting.shift();
      if (run === undefined) return;
      run();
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

/**
 * A token bucket that limits the retries of a client, so that they do not amplify an overload.
 *
 * It allows a burst of 10 retries and refills by one retry per 10 requests and one per second. The refill over
 * time keeps a client with a single call in flight retrying throughout an outage. Retries of a call that
 * succeeds are refunded, so a failover does not use up the budget.
 */

const capacity = 10;
const creditPerRequest = 0.1;
const creditPerMs = 1 / 1_000;

export class RetryBudget {
  private credit = capacity;
  private refilledAt: number | undefined;

  /** Returns the number of retries allowed at `nowMs`, a reading of the monotonic clock. */
  available(nowMs: number): number {
    this.refill(nowMs);
    return this.credit;
  }

  /** Adds the credit for the time since the previous refill. */
  refill(nowMs: number): void {
    this.refund(creditPerMs * (nowMs - (this.refilledAt ?? nowMs)));
    this.refilledAt = nowMs;
  }

  /** Adds the credit for a request that is not a retry. */
  recordRequest(): void {
    this.refund(creditPerRequest);
  }

  spend(credit: number): void {
    this.credit -= credit;
  }

  refund(credit: number): void {
    this.credit = Math.min(capacity, this.credit + credit);
  }
}

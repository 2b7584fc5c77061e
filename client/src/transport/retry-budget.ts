/**
 * The retry budget: a token bucket that limits a client's retries, so that they do not worsen an overload.
 *
 * A retry costs one token, and the bucket holds up to 10. One token is added for every 10 requests. One token
 * is also added per second, so that a client that sends no new requests can still retry. When a call
 * gets a final response, the tokens spent on its retries are returned.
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

  /** Adds tokens to the retry budget in proportion to the time since the previous refill. */
  refill(nowMs: number): void {
    this.refund(creditPerMs * (nowMs - (this.refilledAt ?? nowMs)));
    this.refilledAt = nowMs;
  }

  /** Adds a fraction of a token to the retry budget. Called for each new request, but not for retries. */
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

/**
 * Token bucket rate limiting, with a burst size of one second's worth of tokens. The balance can go negative,
 * in which case the client must wait until it has been refilled.
 */
import type { RateLimits } from '../../../platform/access/rate-limits.js';

const msPerSecond = 1_000;

class TokenBucket {
  private tokens: number;

  constructor(
    /** Refill rate, in tokens per second. It may be changed at any time. */
    public perSecond: number,
    private at: number,
  ) {
    this.tokens = perSecond;
  }

  hasTokens(now: number): boolean {
    if (this.perSecond === Infinity) return true;
    const gained = ((now - this.at) / msPerSecond) * this.perSecond;
    this.tokens = Math.min(this.perSecond, this.tokens + gained);
    this.at = now;
    return this.tokens > 0;
  }

  /** Returns the milliseconds until the bucket has tokens again; 0 if it has some now. */
  delayMs(now: number): number {
    return this.hasTokens(now) ? 0 : Math.floor((-this.tokens / this.perSecond) * msPerSecond) + 1;
  }

  take(amount: number): void {
    this.tokens -= amount;
  }
}

/**
 * Enforces one client's rate limits on this worker. The limits are configured for the whole cluster, so each
 * worker allows the configured rate divided by the current number of workers.
 */
export class ClientRateLimiter {
  private readonly requests: TokenBucket;
  private readonly bytes: TokenBucket;
  private sharedAt: number;

  constructor(
    private readonly limits: RateLimits,
    /** Returns the number of workers, or 0 if it is not known yet. */
    private readonly workers: () => number,
    private readonly now: () => number,
  ) {
    this.sharedAt = now();
    const share = this.share();
    this.requests = new TokenBucket(limits.requestsPerSecond / share, this.sharedAt);
    this.bytes = new TokenBucket(limits.bytesPerSecond / share, this.sharedAt);
  }

  get isExhausted(): boolean {
    const now = this.updateShare();
    const [mayRequest, maySend] = [this.requests.hasTokens(now), this.bytes.hasTokens(now)];
    return !mayRequest || !maySend;
  }

  /** Milliseconds until the client may transfer more bytes; 0 if it may now. */
  get byteDelayMs(): number {
    return this.bytes.delayMs(this.updateShare());
  }

  spendRequest(): void {
    this.requests.take(1);
  }

  spendBytes(bytes: number): void {
    this.bytes.take(bytes);
  }

  /**
   * Adjusts this worker's share of the client's rate limits to the current number of workers, at most once
   * per second. Returns the current time.
   */
  private updateShare(): number {
    const now = this.now();
    if (now - this.sharedAt >= msPerSecond) {
      this.sharedAt = now;
      const share = this.share();
      this.requests.perSecond = this.limits.requestsPerSecond / share;
      this.bytes.perSecond = this.limits.bytesPerSecond / share;
    }
    return now;
  }

  private share(): number {
    return Math.max(1, this.workers());
  }
}

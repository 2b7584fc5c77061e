/**
 * What somebody may still ask for: as much as a second brings, and no more than that is saved up. Whoever
 * took more than there was waits until it has come in again.
 */
import type { SubjectLimits } from '../../../platform/access/subject-limits.js';

const msPerSecond = 1_000;

export class TokenBucket {
  private left: number;

  constructor(
    /** It may change. */
    public perSecond: number,
    private at: number,
  ) {
    this.left = perSecond;
  }

  hasRoom(now: number): boolean {
    if (this.perSecond === Infinity) return true;
    const gained = ((now - this.at) / msPerSecond) * this.perSecond;
    this.left = Math.min(this.perSecond, this.left + gained);
    this.at = now;
    return this.left > 0;
  }

  /** Returns the milliseconds until the bucket has tokens again; 0 if it has some now. */
  delayMs(now: number): number {
    return this.hasRoom(now) ? 0 : Math.floor((-this.left / this.perSecond) * msPerSecond) + 1;
  }

  take(amount: number): void {
    this.left -= amount;
  }
}

/** Of one client at one of several workers, each of which gives its share: there may be more of them soon. */
export class Allowance {
  private readonly requests: TokenBucket;
  private readonly bytes: TokenBucket;
  private sharedAt: number;

  constructor(
    private readonly limits: SubjectLimits,
    /** 0 while that is not known. */
    private readonly workers: () => number,
    private readonly now: () => number,
  ) {
    this.sharedAt = now();
    const share = this.share();
    this.requests = new TokenBucket(limits.requestsPerSecond / share, this.sharedAt);
    this.bytes = new TokenBucket(limits.bytesPerSecond / share, this.sharedAt);
  }

  get isUsedUp(): boolean {
    const now = this.updateShare();
    const [mayAsk, maySend] = [this.requests.hasRoom(now), this.bytes.hasRoom(now)];
    return !mayAsk || !maySend;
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

  /** Recomputes this worker's share of the limits at most once per second. Returns the current time. */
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

/**
 * Rate limiter for token signature verification, which costs as much as several requests. An address that
 * sends forged tokens is blocked before it can exhaust the budget that all clients share.
 */
import { KvorumError } from '../../../core/errors.js';

const perSecondMax = 200;
/** Failed verifications after which an address is blocked. Legitimate clients cause none. */
const forgedMax = 20;
const blockSeconds = 10;

export class VerificationLimiter {
  private started = 0;
  private readonly forged = new Map<string, number>();
  private seconds = 0;

  /** Consumes one verification. Throws `overloaded` if the limit is reached or the address is blocked. */
  acquire(address: string): void {
    if (this.started >= perSecondMax || (this.forged.get(address) ?? 0) >= forgedMax)
      throw new KvorumError(
        'overloaded',
        'Nothing was applied: too many new tokens are being verified. Retry later.',
      );
    this.started += 1;
  }

  failed(address: string): void {
    this.forged.set(address, (this.forged.get(address) ?? 0) + 1);
  }

  /** Advances the rate limit windows. Must be called once per second. */
  tick(): void {
    this.started = 0;
    this.seconds += 1;
    if (this.seconds % blockSeconds === 0) this.forged.clear();
  }
}

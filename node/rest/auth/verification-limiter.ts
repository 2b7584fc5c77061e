/**
 * Rate limiter for token signature verification, which costs as much as several requests. An address that
 * sends forged tokens is blocked before it can exhaust the budget that all clients share.
 */
import { KvorumError } from '../../../core/errors.js';

const perSecondMax = 200;
/** Failed verifications after which an address is blocked. Legitimate clients cause none. */
const forgedMax = 20;
const forgottenAfterSeconds = 10;

export class VerificationLimiter {
  private begun = 0;
  private readonly forged = new Map<string, number>();
  private seconds = 0;

  /** Consumes one verification. Throws `overloaded` if the limit is reached or the address is blocked. */
  take(address: string): void {
    if (this.begun >= perSecondMax || (this.forged.get(address) ?? 0) >= forgedMax)
      throw new KvorumError('overloaded', 'Nothing was applied: too many tokens are new here.');
    this.begun += 1;
  }

  failed(address: string): void {
    this.forged.set(address, (this.forged.get(address) ?? 0) + 1);
  }

  /** Advances the rate limit windows. Must be called once per second. */
  second(): void {
    this.begun = 0;
    this.seconds += 1;
    if (this.seconds % forgottenAfterSeconds === 0) this.forged.clear();
  }
}

/**
 * Tracks the outstanding attempts of forwarded reads that have since been retried. The response to any
 * attempt is valid, because each was served while the client was waiting. Without this, no read would
 * complete if the primary were consistently slower than the retry timeout.
 */
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { ReadRequest } from './request.js';

export class SupersededReads {
  private readonly attempts = new Map<number, { request: ReadRequest; peer: WorkerId }>();

  add(number: number, peer: WorkerId, request: ReadRequest): void {
    this.attempts.set(number, { request, peer });
    request.supersededAttempts = [...request.supersededAttempts, number];
  }

  /** Removes and returns the read that was sent to `from` under this number, or null if there is none. */
  take(number: number, from: WorkerId): ReadRequest | null {
    const attempt = this.attempts.get(number);
    if (attempt?.peer !== from) return null;
    this.attempts.delete(number);
    return attempt.request;
  }

  /** Removes all attempts of a read. Call this when it completes or times out. */
  remove(request: ReadRequest): void {
    for (const number of request.supersededAttempts) this.attempts.delete(number);
  }
}

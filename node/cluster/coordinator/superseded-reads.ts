/**
 * Tracks the outstanding attempts of forwarded reads that have since been retried. The response to any
 * attempt is valid, because each was served while the client was waiting. Without this, no read would
 * complete if the primary were consistently slower than the retry timeout.
 */
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { ReadRequest } from './request.js';

export class SupersededReads {
  private readonly questions = new Map<number, { request: ReadRequest; peer: WorkerId }>();

  add(number: number, peer: WorkerId, request: ReadRequest): void {
    this.questions.set(number, { request, peer });
    request.earlierQuestions = [...request.earlierQuestions, number];
  }

  /** Removes and returns the read that was sent to `from` under this number, or null if there is none. */
  take(number: number, from: WorkerId): ReadRequest | null {
    const question = this.questions.get(number);
    if (question?.peer !== from) return null;
    this.questions.delete(number);
    return question.request;
  }

  /** Removes all attempts of a read. Call this when it completes or times out. */
  forget(request: ReadRequest): void {
    for (const number of request.earlierQuestions) this.questions.delete(number);
  }
}

/** One attempt of a call that waits for a batch, or has been sent in one. */
import type { AttemptResult, Exchanges } from './exchanges.js';
import type { HttpRequest } from './http-client.js';
import { tooLate, type FailedAttempt } from './retry-policy.js';
import { maxTimerMs } from './timeout.js';

export interface Attempt {
  endpoint: string;
  request: HttpRequest;
  /** Returns the time until the deadline of the call. */
  remainingMs: () => number;
  signal: AbortSignal | undefined;
}

/** Keeps its own timeout and abort signal, whatever happens to the other calls of the batch. */
export class BatchedCall {
  isSettled = false;
  /** The batch in which the call was sent. Undefined until then. */
  batch: { onSettled(): void } | undefined;
  private readonly timer: ReturnType<typeof setTimeout>;

  constructor(
    readonly attempt: Attempt,
    private readonly resolve: (result: AttemptResult | Promise<AttemptResult>) => void,
    private readonly reject: (reason: unknown) => void,
  ) {
    this.timer = setTimeout(
      () => this.settle(this.timeoutFailure()),
      Math.min(attempt.remainingMs(), maxTimerMs),
    );
    attempt.signal?.addEventListener('abort', this);
  }

  /** Handles the `abort` event of the signal. */
  handleEvent(): void {
    if (this.close()) this.reject(this.attempt.signal?.reason);
  }

  /** Ends the attempt, unless it has already ended. */
  settle(result: AttemptResult): void {
    if (this.close()) this.resolve(result);
  }

  /** Continues the attempt as a plain request. The server must not have applied the call. */
  sendAlone(exchanges: Exchanges): void {
    const { endpoint, request, remainingMs, signal } = this.attempt;
    const timeLeftMs = remainingMs();
    if (timeLeftMs <= 0) this.settle(tooLate);
    else if (this.close())
      this.resolve(exchanges.fetch(endpoint, request, { timeLeftMs, waitMs: 0, signal }));
  }

  /** Returns the outcome of a call that has timed out. Once it has been sent, it may still be applied. */
  timeoutFailure(): FailedAttempt {
    return this.batch === undefined ? tooLate : { type: 'silent' };
  }

  /** Returns whether the attempt was still open. */
  private close(): boolean {
    if (this.isSettled) return false;
    this.isSettled = true;
    clearTimeout(this.timer);
    this.attempt.signal?.removeEventListener('abort', this);
    this.batch?.onSettled();
    return true;
  }
}

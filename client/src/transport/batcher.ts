/**
 * Automatic batching. A call that is made while no other is in flight is sent at once, as a plain request. Other
 * calls are collected until the end of the event loop iteration, and then sent together. A batch does not wait
 * for earlier batches, so calls for an unavailable partition delay no others.
 */
import { BatchExchange } from './batch-exchange.js';
import { BatchedCall, type Attempt } from './batched-call.js';
import type { AttemptResult, Exchanges } from './exchanges.js';
import type { HttpRequest } from './http-client.js';
import { canMultiplex } from './multiplex.js';
import { tooLate } from './retry-policy.js';

/** Calls a function once the calls that are being made together have been made. */
export type Defer = (run: () => void) => void;

/** Maximum number of calls in a batch, as enforced by the server. */
const maxBatchCalls = 256;
/**
 * Maximum size of the calls in a batch, in characters. The request then fits in the socket buffers, so the
 * rejection by a server without batch support arrives before that server closes the connection.
 */
const maxBatchLength = 64 * 1024;
/** A larger call gains little from batching, and is sent alone. */
const maxCallLength = 8 * 1024;
/**
 * Maximum number of batched calls in flight. A larger burst is queued, because it would overload the worker.
 * Calls stop counting after `stalledAfterMs`, so that those for an unavailable partition do not fill the window.
 */
const windowCalls = 2_048;
const stalledAfterMs = 500;
/** How long calls are sent alone after an endpoint has rejected a batch. It may be upgraded in the meantime. */
const unsupportedPauseMs = 30_000;
/** How long reads are sent alone after their values were too large for a batch. */
const overflowPauseMs = 5_000;

export class Batcher {
  private readonly queue: BatchedCall[] = [];
  /** The batches that count against the window, and when they were sent. */
  private readonly window = new Map<BatchExchange, number>();
  private readonly pausedUntil = new Map<string, number>();
  private readsPausedUntil = -Infinity;
  /** The number of calls that are queued or in flight. */
  private active = 0;
  private isFlushScheduled = false;
  private windowTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly exchanges: Exchanges,
    private readonly defer: Defer,
  ) {}

  /** Returns whether a request can be passed to {@link send}. */
  accepts(endpoint: string, request: HttpRequest): boolean {
    if (!canMultiplex(request) || lengthOf(request) > maxCallLength) return false;
    const now = performance.now();
    if (request.method === 'GET' && now < this.readsPausedUntil) return false;
    return now >= (this.pausedUntil.get(endpoint) ?? now);
  }

  /** Makes one attempt. Resolves to the response or the kind of failure, and rejects if aborted. */
  async send(attempt: Attempt): Promise<AttemptResult> {
    const { endpoint, request, remainingMs, signal } = attempt;
    this.active += 1;
    try {
      if (this.active === 1)
        return await this.exchanges.fetch(endpoint, request, {
          timeLeftMs: remainingMs(),
          waitMs: 0,
          signal,
        });
      return await new Promise((resolve, reject) => {
        this.queue.push(new BatchedCall(attempt, resolve, reject));
        this.scheduleFlush();
      });
    } finally {
      this.active -= 1;
      // The queue can only contain calls that have timed out or were aborted.
      if (this.active === 0) this.reset();
    }
  }

  private reset(): void {
    this.queue.length = 0;
    this.window.clear();
    clearTimeout(this.windowTimer);
  }

  private scheduleFlush(): void {
    if (this.isFlushScheduled || this.queue.length === 0) return;
    this.isFlushScheduled = true;
    this.defer(() => this.flush());
  }

  private flush(): void {
    this.isFlushScheduled = false;
    clearTimeout(this.windowTimer);
    const now = performance.now();
    let capacity = windowCalls;
    for (const [batch, sentAt] of this.window) {
      if (batch.pending === 0 || now - sentAt >= stalledAfterMs) this.window.delete(batch);
      else capacity -= batch.pending;
    }
    while (this.queue.length > 0 && capacity >= maxBatchCalls) {
      const calls = this.takeBatch();
      capacity -= calls.length;
      this.sendBatch(calls, now);
    }
    if (this.queue.length > 0) this.windowTimer = setTimeout(() => this.flush(), stalledAfterMs / 4);
  }

  /** Removes the calls for one batch from the queue. They have the same endpoint and token. */
  private takeBatch(): BatchedCall[] {
    const calls: BatchedCall[] = [];
    let length = 0;
    let taken = 0;
    for (const call of this.queue) {
      const { endpoint, request, remainingMs } = call.attempt;
      const first = (calls[0] ?? call).attempt;
      length += lengthOf(request);
      if (calls.length === maxBatchCalls || length > maxBatchLength) break;
      if (
        endpoint !== first.endpoint ||
        request.headers.Authorization !== first.request.headers.Authorization
      )
        break;
      taken += 1;
      // The process may have been paused since the call was queued.
      if (remainingMs() <= 0) call.settle(tooLate);
      else if (!this.accepts(endpoint, request)) call.sendAlone(this.exchanges);
      else if (!call.isSettled) calls.push(call);
    }
    this.queue.splice(0, taken);
    return calls;
  }

  private sendBatch(calls: readonly BatchedCall[], now: number): void {
    const [first] = calls;
    if (first === undefined) return;
    if (calls.length === 1) return first.sendAlone(this.exchanges);
    const { endpoint } = first.attempt;
    const batch = new BatchExchange(this.exchanges, endpoint, calls, {
      onSettled: () => this.scheduleFlush(),
      onUnsupported: () => this.pausedUntil.set(endpoint, performance.now() + unsupportedPauseMs),
      onOverflow: () => (this.readsPausedUntil = performance.now() + overflowPauseMs),
    });
    this.window.set(batch, now);
  }
}

function lengthOf({ target, headers, body = '' }: HttpRequest): number {
  const headerLength = (headers['If-Match']?.length ?? 0) + (headers['Content-Type']?.length ?? 0);
  return target.length + headerLength + (typeof body === 'string' ? body.length : body.byteLength);
}

/** Sends several calls as one request, and gives each call its own outcome. */
import type { BatchedCall } from './batched-call.js';
import { Exchange, ResponseCollector, type AttemptResult, type Exchanges } from './exchanges.js';
import type { ResponseHandler, ResponseHead } from './http-client.js';
import { formatMultiplexRequest, isMultiplexResponse, MultiplexReader } from './multiplex.js';
import type { ParsedResponse } from './response.js';
import type { FailedAttempt } from './retry-policy.js';

/** Receives the events of a batch. */
export interface BatchListener {
  /** Called whenever a call of the batch ends. */
  onSettled(): void;
  /** The server, or a proxy in front of it, does not accept batches. */
  onUnsupported(): void;
  /** The values were too large for one response. */
  onOverflow(): void;
}

/** The statuses with which a server that supports batches rejects one for the moment. */
const temporaryStatuses = [401, 408, 429, 503];
const tooLargeStatus = 413;

export class BatchExchange implements ResponseHandler {
  /** The number of calls that have not ended. */
  pending: number;
  private readonly exchange: Exchange;
  private readonly reader = new MultiplexReader((index, response) => this.onResponse(index, response));
  /** Receives a response that applies to the whole request. */
  private rejection: ResponseCollector | undefined;
  private responses = 0;

  /** @param calls - Calls with the same endpoint and token. */
  constructor(
    private readonly exchanges: Exchanges,
    endpoint: string,
    private readonly calls: readonly BatchedCall[],
    private readonly listener: BatchListener,
  ) {
    this.pending = calls.length;
    for (const call of calls) call.batch = this;
    const request = formatMultiplexRequest(calls.map(({ attempt }) => attempt.request));
    // Each call enforces its own deadline, and the last one to end cancels the request.
    const earliestDeadlineMs = Math.min(...calls.map(({ attempt }) => attempt.remainingMs()));
    const limits = { timeLeftMs: Infinity, earliestDeadlineMs, waitMs: 0 };
    this.exchange = new Exchange(exchanges, endpoint, request, limits, this);
  }

  onSettled(): void {
    this.pending -= 1;
    // After the last response, the end of the body follows and the connection can be reused.
    if (this.pending === 0 && this.responses < this.calls.length) this.exchange.cancel();
    this.listener.onSettled();
  }

  onHead(head: ResponseHead): void {
    if (isMultiplexResponse(head)) return;
    this.rejection = new ResponseCollector((result) => this.onRejected(result));
    this.rejection.onHead(head);
  }

  onData(chunk: Uint8Array): void {
    try {
      if (this.rejection === undefined) this.reader.push(chunk);
      else this.rejection.onData(chunk);
    } catch (cause) {
      this.exchange.onFailure({ type: 'broken', cause });
    }
  }

  onEnd(): void {
    if (this.rejection === undefined) this.onFailure({ type: 'broken' });
    else this.rejection.onEnd();
  }

  /** Fails the calls that have no response. The others keep theirs. */
  onFailure(failure: FailedAttempt): void {
    for (const call of this.calls) call.settle(failure);
  }

  /** Delivers the response to the call at `index`. Responses arrive in the order of their completion. */
  onResponse(index: number, response: ParsedResponse): void {
    const call = this.calls[index];
    this.responses += 1;
    if (response.status === tooLargeStatus && call?.attempt.request.method === 'GET') {
      this.listener.onOverflow();
      call.sendAlone(this.exchanges);
    } else {
      call?.settle(response);
    }
  }

  /** Handles a response that contains no result for any call. */
  private onRejected(result: AttemptResult): void {
    if (result.type !== 'answer') return this.onFailure(result);
    if (result.applied === 'nothing') {
      // Alone, each call gets the response that it would have had without batching.
      if (!temporaryStatuses.includes(result.status)) this.listener.onUnsupported();
      for (const call of this.calls) call.sendAlone(this.exchanges);
    } else {
      // A proxy failed, possibly after it had forwarded the request.
      const code = result.code === 'done' ? 'unexpected-response' : result.code;
      for (const call of this.calls) call.settle({ ...result, code });
    }
  }
}

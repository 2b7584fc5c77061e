/** Sends single HTTP requests, and ends those that time out or whose server has stopped responding. */
import { Endpoints, slowRequestMs, type Readiness } from './endpoints.js';
import {
  concatenate,
  type HttpClient,
  type HttpRequest,
  type ResponseHandler,
  type ResponseHead,
} from './http-client.js';
import { parseResponse, type ParsedResponse } from './response.js';
import type { FailedAttempt } from './retry-policy.js';

export type AttemptResult = ParsedResponse | FailedAttempt;

export interface AttemptLimits {
  /** Time until the deadline of the call. */
  timeLeftMs: number;
  /** For a batch, the time until the earliest deadline of its calls. */
  earliestDeadlineMs?: number;
  /** How long the server may hold a blocking request before it responds. */
  waitMs: number;
  signal?: AbortSignal | undefined;
}

/** Timeout for the response headers of one attempt. It exceeds a worker's own five-second request deadline. */
const responseTimeoutMs = 7_000;
/**
 * Milliseconds added to a request's timeout for each byte of its body. This gives large requests enough time
 * to upload at 64 KiB/s.
 */
const sendMsPerByte = 1_000 / 2 ** 16;
/** Timeout of a readiness probe, and the interval between the probes for a slow request, in milliseconds. */
const probeMs = 1_000;
/** Maximum time added to that interval for a blocking request. A watch then moves within five seconds. */
const maxBlockingDelayMs = 2_500;
/** Share of its timeout after which a request counts as slow at the latest. This leaves time for a retry. */
const slowShareOfTimeout = 0.2;
/** Upper bound of the backoff, in milliseconds. */
const maxBackoffMs = 4_000;
/** Idle time after which the backoff ends, in milliseconds. */
const backoffResetMs = 10_000;
/**
 * Minimum wait before a write is abandoned, unless that exceeds half of its timeout. Its retry may have to report an
 * unknown outcome, which a briefly overloaded worker must not cause.
 */
const minWriteWaitMs = 1_600;
/** Delay of a probe's timeout from which the client itself counts as stalled, in milliseconds. */
const stalledClientMs = 250;
/** The padding makes the probe larger than one packet, so that it fails on a path that drops large packets. */
const probe: HttpRequest = {
  method: 'GET',
  target: '/readyz',
  headers: { 'Kvorum-Padding': 'X'.repeat(1_500) },
  isOpaque: true,
};

export class Exchanges {
  readonly endpoints: Endpoints;
  /** The longest recent duration of a request, in milliseconds. It is halved whenever a request ends. */
  private recentMs = 0;
  private lastEndedAt = -Infinity;

  constructor(
    readonly http: HttpClient,
    urls: readonly string[],
    firstIndex: number,
  ) {
    this.endpoints = new Endpoints(urls, firstIndex, {
      probe: (url) => this.probe(url),
      closeIdleConnections: (url) => http.closeIdleConnections?.(url),
    });
  }

  /** Sends a request. Resolves to the complete response or the kind of failure, and rejects if aborted. */
  fetch(endpoint: string, request: HttpRequest, limits: AttemptLimits): Promise<AttemptResult> {
    const { signal } = limits;
    return new Promise((resolve, reject) => {
      const abort = () => {
        exchange.cancel();
        reject(signal?.reason as Error);
      };
      const collector = new ResponseCollector((result) => {
        signal?.removeEventListener('abort', abort);
        resolve(result);
      });
      const exchange = new Exchange(this, endpoint, request, limits, collector);
      if (signal?.aborted === true) abort();
      else signal?.addEventListener('abort', abort, { once: true });
    });
  }

  /** Records that a request has just succeeded or failed. `sentAt` is a value of `performance.now()`. */
  recordDuration(sentAt: number): void {
    this.lastEndedAt = performance.now();
    this.recentMs = Math.max(this.lastEndedAt - sentAt, this.recentMs / 2);
  }

  /**
   * Returns the backoff at `now`, in milliseconds: the minimum time before each probe for a request, and the minimum
   * timeout of a probe. It is zero unless recent requests were slow.
   *
   * Like TCP's retransmission timer (RFC 6298), it follows the latency and grows after timeouts. With fixed times,
   * every request to an overloaded cluster would cause probes, and be abandoned when they time out. The additional
   * requests and connections would keep the cluster from recovering.
   */
  backoffAt(now: number, timeLeftMs: number): number {
    if (now > this.lastEndedAt + backoffResetMs) this.recentMs = 0;
    const excessMs = Math.max(0, this.recentMs - slowRequestMs);
    return Math.min(4 * excessMs, slowShareOfTimeout * timeLeftMs, maxBackoffMs);
  }

  private async probe(endpoint: string): Promise<Readiness> {
    const sentAt = performance.now();
    const timeoutMs = Math.max(probeMs, this.backoffAt(sentAt, Infinity));
    const result = await this.fetch(endpoint, probe, { timeLeftMs: timeoutMs, waitMs: 0 });
    // A proxy may not expose the path, and an opaque response has the status 0.
    if (result.type === 'answer') return result.status < 500 ? 'ready' : 'unready';
    // The other pooled connections may be as stale, for example after a firewall has lost its state.
    this.http.closeIdleConnections?.(endpoint);
    // After a blocked event loop, timers run before the responses that have arrived in the meantime.
    const wasStalled = performance.now() - sentAt > timeoutMs + stalledClientMs;
    return result.type === 'silent' && wasStalled ? 'unready' : 'silent';
  }
}

/** Buffers a response and parses it. */
export class ResponseCollector implements ResponseHandler {
  private head: ResponseHead | undefined;
  private readonly chunks: Uint8Array[] = [];

  constructor(private readonly done: (result: AttemptResult) => void) {}

  onHead(head: ResponseHead): void {
    this.head = head;
  }

  onData(chunk: Uint8Array): void {
    this.chunks.push(chunk);
  }

  onEnd(): void {
    this.done(this.head ? parseResponse(this.head, concatenate(this.chunks)) : { type: 'broken' });
  }

  onFailure(failure: FailedAttempt): void {
    this.done(failure);
  }
}

/** One request in flight. It uses a single timer, which is set again only if the response is slow. */
export class Exchange implements ResponseHandler {
  private readonly stop: () => void;
  private readonly slowMs: number;
  /** Additional time before each probe. It is zero unless the request is blocking. */
  private readonly blockingDelayMs: number;
  private readonly backoffMs: number;
  private readonly isProbe: boolean;
  /** When the request was sent. Undefined for a probe or a blocking request, to which no backoff applies. */
  private readonly sentAt: number | undefined;
  private readonly deadline: number;
  private readonly mayAbandonAt: number;
  /** When the attempt ends if the headers, or the next part of a streamed body, have not arrived. */
  private progressDeadline: number;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private readonly isStreamed: boolean;
  private isOpen = true;
  /** Whether a part of the response has arrived since the last probe started. */
  private hasProgressed = false;

  constructor(
    private readonly exchanges: Exchanges,
    private readonly endpoint: string,
    request: HttpRequest,
    { timeLeftMs, earliestDeadlineMs = timeLeftMs, waitMs }: AttemptLimits,
    private readonly handler: ResponseHandler,
  ) {
    const { method, body = '', isStreamed = false } = request;
    // A UTF-16 code unit takes at most three bytes.
    const bodyBytes = typeof body === 'string' ? 3 * body.length : body.byteLength;
    const headMs = Math.min(timeLeftMs, responseTimeoutMs + waitMs + sendMsPerByte * bodyBytes);
    const now = performance.now();
    this.progressDeadline = now + headMs;
    // Downloading a value may use the call's entire remaining time.
    this.deadline = now + (method === 'GET' || isStreamed ? timeLeftMs : headMs);
    this.mayAbandonAt = now + (method === 'GET' ? 0 : Math.min(minWriteWaitMs, timeLeftMs / 2));
    this.isStreamed = isStreamed;
    this.isProbe = request === probe;
    const canMove = exchanges.endpoints.urls.length > 1;
    this.slowMs = canMove ? Math.min(slowRequestMs, slowShareOfTimeout * timeLeftMs) : probeMs;
    this.blockingDelayMs = Math.min(maxBlockingDelayMs, waitMs / 4);
    this.sentAt = this.isProbe || waitMs > 0 ? undefined : now;
    this.backoffMs = this.sentAt === undefined ? 0 : exchanges.backoffAt(now, earliestDeadlineMs);
    this.stop = exchanges.http(endpoint, request, this);
    const probeInMs = this.isProbe ? Infinity : Math.max(this.backoffMs, this.slowMs + this.blockingDelayMs);
    this.wait(headMs, now + probeInMs, probeInMs);
  }

  /** Abandons the request. The handler is not called again. */
  cancel(): void {
    if (this.close()) this.stop();
  }

  onHead(head: ResponseHead): void {
    this.recordProgress();
    // A degraded worker closes its connections, but so do some proxies.
    if (!this.isProbe && head.headers.get('connection') === 'close') void this.exchanges.endpoints.select();
    if (this.isOpen) this.handler.onHead(head);
  }

  onData(chunk: Uint8Array): void {
    this.recordProgress();
    if (this.isOpen) this.handler.onData(chunk);
  }

  onEnd(): void {
    if (this.close()) this.handler.onEnd();
  }

  onFailure(failure: FailedAttempt): void {
    if (!this.close()) return;
    this.stop();
    this.handler.onFailure(failure);
  }

  private recordProgress(): void {
    const { deadline, isStreamed } = this;
    this.hasProgressed = true;
    this.progressDeadline = isStreamed ? Math.min(deadline, performance.now() + responseTimeoutMs) : deadline;
  }

  /** Returns whether the exchange was open. */
  private close(): boolean {
    const { isOpen } = this;
    this.isOpen = false;
    clearTimeout(this.timer);
    if (isOpen && this.sentAt !== undefined) this.exchanges.recordDuration(this.sentAt);
    return isOpen;
  }

  /** Sets the timer for the timeout or the next probe, whichever comes first. */
  private wait(timeoutMs: number, probeAt: number, probeInMs: number): void {
    clearTimeout(this.timer);
    const { progressDeadline } = this;
    const expire = () => {
      if (this.progressDeadline === progressDeadline) this.onFailure({ type: 'silent' });
      else this.waitUntil(probeAt);
    };
    this.timer =
      timeoutMs <= probeInMs ? setTimeout(expire, timeoutMs) : setTimeout(() => this.probe(), probeInMs);
  }

  private waitUntil(probeAt: number): void {
    const now = performance.now();
    this.wait(Math.max(0, this.progressDeadline - now), probeAt, Math.max(0, probeAt - now));
  }

  private probe(): void {
    // The timeout stays in force while the probe is in flight.
    this.waitUntil(performance.now() + 10 * probeMs);
    const { endpoints } = this.exchanges;
    if (this.blockingDelayMs === 0 && !this.hasProgressed) endpoints.resetConnections();
    this.hasProgressed = false;
    const intervalMs = Math.max(this.backoffMs, probeMs);
    void endpoints.shouldAbandon(this.endpoint, this.slowMs).then((shouldAbandon) => {
      if (!this.isOpen) return;
      const now = performance.now();
      if (!shouldAbandon || this.hasProgressed) this.waitUntil(now + intervalMs + this.blockingDelayMs);
      else if (now < this.mayAbandonAt) this.waitUntil(this.mayAbandonAt);
      else this.onFailure({ type: 'dead' });
    });
  }
}

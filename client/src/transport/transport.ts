/**
 * Sends requests with retries and endpoint failover until they succeed or time out. All network I/O happens
 * here. The retry decisions are made in `retry-policy.ts`.
 */
import { invalidRequestError } from '../errors.js';
import { toClientError } from './error-mapping.js';
import type { Fetch, FetchInit } from './fetch.js';
import {
  recordAttempt,
  decideRetry,
  initialEndpointIndex,
  failoverEndpointIndex,
  type CallState,
  type FailedAttempt,
} from './retry-policy.js';
import { parseResponse, type ParsedResponse } from './response.js';
import { RetryBudget } from './retry-budget.js';
import { sleep, withTimeout } from './timeout.js';
import { TokenSource, type Token } from './token-source.js';

/** Cancellation and timeout options accepted by most calls. */
export interface CallOptions {
  /** Aborts the call, which then throws the signal's reason. An aborted write may still be applied. */
  signal?: AbortSignal | undefined;
  /**
   * Timeout including retries, in milliseconds. Writes are limited to 50,000. Defaults to the client's {@link
   * ConnectOptions.timeoutMs}, which is 15,000 unless configured.
   */
  timeoutMs?: number | undefined;
}

export interface TransportCall extends CallOptions {
  method: 'GET' | 'PUT' | 'DELETE' | 'POST';
  /** Marks a POST request as read-only. */
  isRead?: boolean;
  /** Path and query. */
  target: string;
  headers?: Record<string, string>;
  body?: string | Uint8Array;
  /** Whether the write requires a specific version of a key, as with `ifMatch`. */
  hasVersionCondition?: boolean;
  /** How long the server may hold a blocking request before it responds. */
  waitMs?: number;
  /**
   * Settings that apply when a read is retried, in place of those of the first attempt:
   * - `target`: the URL path and query to request.
   * - `timeoutMs`: the timeout for all retries, measured from the failure of the first attempt.
   */
  retry?: { target: string; timeoutMs: number };
  /**
   * Hook that can reclassify a parsed response. By default, a response without a version header is treated as
   * unexpected. Calls whose successful responses lack that header use this hook to mark them as successful.
   */
  read?: (response: ParsedResponse) => ParsedResponse;
}

export interface TransportOptions {
  endpoints: readonly string[];
  fetch: Fetch;
  token: Token | undefined;
  timeoutMs: number;
}

/**
 * Timeout for the response headers of one attempt. It exceeds a worker's own five-second request deadline.
 */
const responseTimeoutMs = 7_000;
/**
 * Milliseconds added to a request's timeout for each byte of its body. This gives large requests enough time
 * to upload at 64 KiB/s.
 */
const sendMsPerByte = 1_000 / 2 ** 16;
/**
 * Maximum time for a write, including retries, in milliseconds. The server is only guaranteed to deduplicate
 * retries for one minute, so a later retry could apply the write twice.
 */
const maxWriteMs = 50_000;
/**
 * How long the client waits for a response before it sends a liveness probe to the server, in milliseconds.
 * The same value is used as the timeout of the probe.
 */
const probeAfterMs = 1_000;
/** Maximum time that writes wait for a watch of the same client to start, in milliseconds. */
const maxWriteDelayMs = 5_000;
/**
 * Matches strings that every `fetch` implementation accepts as a header value: printable ASCII. Trailing line
 * breaks, which are common in token files, are allowed because `fetch` strips them.
 */
const headerText = /^[ -~]*[\t\r\n]*$/;
const connectionRefused = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|Connection ?refused/i;

/** Matches certificate validation errors, which occur before the request is sent. */
const certificateError = /CERT|certificate|LEAF_SIGNATURE/;

const identity = (response: ParsedResponse) => response;
const silent: FailedAttempt = { type: 'silent' };
// These count as `refused` because no request was sent.
const noToken: FailedAttempt = { type: 'refused', cause: new Error('The token function timed out') };
const tooLate: FailedAttempt = { type: 'refused', cause: new Error('The request timed out') };

export class Transport {
  private endpoint: number;
  private readonly budget = new RetryBudget();
  /**
   * Random prefix for this client's idempotency keys. Each idempotency key is this prefix plus a counter. The
   * shared prefix keeps the client's idempotency keys close together in the server's database index.
   */
  private readonly idempotencyKeyPrefix = randomId();
  private writes = 0;
  private readonly probes = new Map<string, Promise<boolean>>();
  private readonly tokens: TokenSource;
  private readonly startingWatches = new Set<Promise<unknown>>();

  constructor(readonly options: TransportOptions) {
    this.tokens = new TokenSource(options.token);
    this.endpoint = initialEndpointIndex(options.endpoints.length, Math.random());
  }

  /**
   * Delays this client's writes until the promise `start` has settled, for at most `maxWriteDelayMs`.
   *
   * This method is called when a watch is created. Without the delay, a write made right afterwards could be
   * applied before the watch is established, and the watch would miss it.
   */
  delayWritesUntil(start: Promise<unknown>): void {
    const settled = withTimeout<unknown>(maxWriteDelayMs, undefined, undefined, () =>
      start.catch(() => undefined),
    );
    this.startingWatches.add(settled);
    void settled.then(() => this.startingWatches.delete(settled));
  }

  /** Resolves to a successful or key-not-found response. Throws a `KvorumError` otherwise. */
  async send(call: TransportCall): Promise<ParsedResponse> {
    const { endpoints, timeoutMs } = this.options;
    const isWrite = call.method !== 'GET' && call.isRead !== true;
    let remainingMs = createTimeoutCountdown(call.timeoutMs ?? timeoutMs, isWrite);
    if (isWrite && this.startingWatches.size > 0)
      await withTimeout(remainingMs() / 2, call.signal, [], () => Promise.all(this.startingWatches));
    const headers = { ...call.headers };
    const request = { ...call, headers };
    if (isWrite) headers['Idempotency-Key'] = `${this.idempotencyKeyPrefix}-${(this.writes += 1)}`;
    this.budget.recordRequest();
    const hasVersionCondition = call.hasVersionCondition === true;
    const isDelete = call.method === 'DELETE';
    let state: CallState = { isWrite, hasVersionCondition, isDelete, attempts: 0, uncertain: false };
    let spent = 0;
    let mayRenewToken = typeof this.options.token === 'function';
    for (;;) {
      const at = this.endpoint;
      const url = endpoints[at] ?? '';
      const token = this.tokens.current();
      const outcome = await this.attempt(url, request, token, remainingMs);
      state = recordAttempt(state, outcome);
      if (call.retry !== undefined && state.attempts === 1) {
        Object.assign(request, call.retry, { waitMs: 0 });
        remainingMs = createTimeoutCountdown(call.retry.timeoutMs, false);
      }
      const decide = () =>
        decideRetry(state, outcome, {
          remainingMs: remainingMs(),
          credit: this.budget.available(performance.now()),
          random: Math.random(),
          mayRenewToken,
        });
      let next = decide();
      for (; next.type === 'wait'; next = decide()) await sleep(next.pauseMs, call.signal);
      if (next.type === 'return') {
        this.budget.refund(spent);
        return outcome as ParsedResponse;
      }
      const { attempts } = state;
      if (next.type === 'fail')
        throw toClientError(outcome, { applied: next.applied, attempts, url, hasVersionCondition });
      if (outcome.type === 'answer' && outcome.status === 401) {
        this.tokens.invalidate(token);
        mayRenewToken = false;
      }
      this.budget.spend(next.cost);
      spent += next.cost;
      if (next.switchEndpoint) this.endpoint = failoverEndpointIndex(this.endpoint, at, endpoints.length);
      if (next.pauseMs > 0) await sleep(next.pauseMs, call.signal);
    }
  }

  private async attempt(
    url: string,
    call: TransportCall,
    pendingToken: Promise<string | FailedAttempt>,
    remainingMs: () => number,
  ): Promise<ParsedResponse | FailedAttempt> {
    const { signal } = call;
    const token = await withTimeout(remainingMs(), signal, noToken, () => pendingToken);
    if (typeof token === 'object') {
      this.tokens.invalidate(pendingToken);
      return token;
    }
    // The preceding steps may have overrun the deadline.
    const timeLeftMs = remainingMs();
    if (timeLeftMs <= 0) return tooLate;
    const headers = token === '' ? call.headers : { ...call.headers, Authorization: `Bearer ${token}` };
    const { waitMs = 0 } = call;
    const headersTimeoutMs = responseTimeoutMs + waitMs + sendMsPerByte * maxBodyBytes(call.body);
    // Downloading a value may use the call's entire remaining time.
    const limitMs = call.method === 'GET' ? timeLeftMs : Math.min(headersTimeoutMs, timeLeftMs);
    return withTimeout<ParsedResponse | FailedAttempt>(limitMs, signal, silent, (inner) =>
      Promise.race([
        this.exchange(url, { ...call, headers }, headersTimeoutMs, inner),
        this.detectFailure(url, probeAfterMs + waitMs / 4, inner),
      ]),
    );
  }

  /** Sends one request and returns the complete response, or the kind of failure. */
  private async exchange(
    url: string,
    call: TransportCall,
    headersTimeoutMs: number,
    signal: AbortSignal,
  ): Promise<ParsedResponse | FailedAttempt> {
    const { method, target, headers = {}, body, read = identity } = call;
    const init: FetchInit = { method, headers, signal, redirect: 'manual', cache: 'no-store' };
    if (body !== undefined) init.body = body;
    if (!Object.values(headers).every((text) => headerText.test(text))) return { type: 'unsendable' };
    try {
      const response = await withTimeout(headersTimeoutMs, signal, undefined, async () =>
        this.options.fetch(url + target, init),
      );
      if (response === undefined) return silent;
      return read(parseResponse(response, new Uint8Array(await response.arrayBuffer())));
    } catch (cause) {
      const { message, code, cause: inner } = cause as Error & { code?: string };
      const { message: reason, code: innerCode } = (inner ?? {}) as { message?: string; code?: string };
      if (reason === 'bad port') return { type: 'unsendable', cause };
      const text = `${message} ${code} ${innerCode}`;
      if (certificateError.test(text)) return { type: 'untrusted', cause };
      return { type: connectionRefused.test(text) ? 'refused' : 'broken', cause };
    }
  }

  /** Resolves when an endpoint fails a liveness probe, which distinguishes a dead one from a slow request. */
  private async detectFailure(url: string, intervalMs: number, signal: AbortSignal): Promise<FailedAttempt> {
    do await sleep(intervalMs, signal);
    while (await this.isAlive(url));
    return { type: 'dead' };
  }

  /** Probes `/livez`. Concurrent calls to the same endpoint share one probe. */
  private isAlive(url: string): Promise<boolean> {
    let probe = this.probes.get(url);
    if (probe === undefined) {
      probe = withTimeout(probeAfterMs, undefined, false, async (signal) => {
        const init = { method: 'GET', headers: {}, signal, redirect: 'manual', cache: 'no-store' } as const;
        await this.options.fetch(`${url}/livez`, { ...init, mode: 'no-cors' });
        return true;
      }).catch(() => false);
      this.probes.set(url, probe);
      void probe.then(() => this.probes.delete(url));
    }
    return probe;
  }
}

/**
 * Starts a countdown of `limitMs` for a call, and returns a function that reports the remaining milliseconds.
 *
 * The countdown uses the monotonic clock, which can stop while the host is suspended. Writes are additionally
 * limited to `maxWriteMs` on the wall clock. Otherwise a write could be retried after a long suspend, when
 * the server no longer deduplicates it, and be applied twice.
 */
export function createTimeoutCountdown(limitMs: number, isWrite: boolean): () => number {
  // NaN, for example from a missing setting, would disable the limit.
  if (typeof limitMs !== 'number' || !(limitMs >= 0))
    throw invalidRequestError('timeoutMs must be a non-negative number', 'malformed-timeout');
  const [monotonic, wall] = [performance.now(), Date.now()];
  return () => {
    const timeLeftMs = limitMs - (performance.now() - monotonic);
    return isWrite ? Math.min(timeLeftMs, maxWriteMs - (Date.now() - wall)) : timeLeftMs;
  };
}

/** Returns an upper bound for the body size. A UTF-16 code unit takes at most three bytes. */
function maxBodyBytes(body: string | Uint8Array = ''): number {
  return typeof body === 'string' ? 3 * body.length : body.length;
}

/** Returns a random ID. `crypto.randomUUID` is unavailable in insecure browser contexts. */
function randomId(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(3)), (word) => word.toString(36)).join('');
}

/**
 * Sends requests with retries and endpoint failover until they succeed or time out. The retry decisions are made in `retry-policy.ts`.
 */
import type { KvorumError } from '../errors.js';
import { Batcher, type Defer } from './batcher.js';
import { toClientError } from './error-mapping.js';
import { Exchanges, type AttemptResult } from './exchanges.js';
import type { HttpClient } from './http-client.js';
import {
  recordAttempt,
  decideRetry,
  isEndpointFailure,
  isRetryable,
  tooLate,
  type CallState,
  type FailedAttempt,
} from './retry-policy.js';
import type { ParsedResponse } from './response.js';
import { RetryBudget } from './retry-budget.js';
import { sleep, withTimeout } from './timeout.js';
import type { TokenSource } from './token-source.js';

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
   * Makes a read persistent: it is also retried after a certificate error or any response from a proxy. The hook
   * receives the error while attempts keep failing, and undefined when the call succeeds.
   */
  onOutage?: ((error: KvorumError | undefined) => void) | undefined;
  /**
   * Hook that can reclassify a parsed response. By default, a response without a version header is treated as
   * unexpected. Calls whose successful responses lack that header use this hook to mark them as successful.
   * `isUncertain` is true if an earlier attempt of the call may have been applied, and `attempts` is the number
   * of earlier attempts.
   */
  read?: (response: ParsedResponse, isUncertain: boolean, attempts: number) => ParsedResponse;
}

export interface TransportOptions {
  endpoints: readonly string[];
  http: HttpClient;
  tokens: TokenSource;
  /** Determines which calls are batched together. Undefined disables automatic batching. */
  defer: Defer | undefined;
  timeoutMs: number;
}

/**
 * Maximum time for a write, including retries, in milliseconds. The server is only guaranteed to deduplicate
 * retries for one minute, so a later retry could apply the write twice.
 */
const maxWriteMs = 50_000;
/** Maximum time that writes wait for a watch of the same client to start, in milliseconds. */
const maxWriteDelayMs = 5_000;
/** Number of failed attempts that count as an outage. A failover to another endpoint needs fewer. */
const outageAttempts = 3;
/** Matches strings that every HTTP implementation accepts as a header value: printable ASCII. */
const headerText = /^[ -~]*$/;

// This counts as `refused` because no request was sent.
const noToken: FailedAttempt = { type: 'refused', cause: new Error('The token function timed out') };

export class Transport {
  private readonly budget = new RetryBudget();
  /**
   * Random prefix for this client's idempotency keys. Each idempotency key is this prefix plus a counter. The
   * shared prefix keeps the client's idempotency keys close together in the server's database index.
   */
  private readonly idempotencyKeyPrefix = randomId();
  private writes = 0;
  private readonly exchanges: Exchanges;
  private readonly batcher: Batcher | undefined;
  private readonly startingWatches = new Set<Promise<unknown>>();

  constructor(readonly options: TransportOptions) {
    const { http, endpoints } = options;
    // The random start spreads clients across workers.
    this.exchanges = new Exchanges(http, endpoints, Math.floor(Math.random() * endpoints.length));
    this.batcher = options.defer && new Batcher(this.exchanges, options.defer);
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
    const { tokens, timeoutMs } = this.options;
    const { endpoints } = this.exchanges;
    const isWrite = call.method !== 'GET' && call.isRead !== true;
    let remainingMs = createTimeoutCountdown(call.timeoutMs ?? timeoutMs, isWrite);
    if (isWrite && this.startingWatches.size > 0)
      await withTimeout(remainingMs() / 2, call.signal, [], () => Promise.all(this.startingWatches));
    const request = { ...call };
    if (isWrite) request.headers = { 'Idempotency-Key': this.nextIdempotencyKey(), ...call.headers };
    this.budget.recordRequest();
    const hasVersionCondition = call.hasVersionCondition === true;
    const { target, onOutage } = call;
    const isPersistent = onOutage !== undefined;
    let state: CallState = { isWrite, hasVersionCondition, isPersistent, attempts: 0, uncertain: false };
    let spent = 0;
    let mayRenewToken = tokens.isRenewable;
    let selected = endpoints.current;
    for (let url = selected; ;) {
      // Retries try the endpoints in turn, unless a ready one has been selected in the meantime.
      if (selected !== endpoints.current) url = selected = endpoints.current;
      const token = tokens.current(url);
      const bearer =
        token.value ?? (await withTimeout(remainingMs(), call.signal, noToken, () => token.loaded));
      if (typeof bearer === 'object') tokens.invalidate(token);
      // The calls of a failed worker move together. Later retries are sent alone, so that they succeed even if
      // something on the way fails only for batches.
      const batcher = state.attempts < 2 ? this.batcher : undefined;
      let outcome = await this.attempt(url, request, bearer, remainingMs, batcher);
      if (outcome.type === 'answer')
        outcome = tokens.explain(url, call.read?.(outcome, state.uncertain, state.attempts) ?? outcome);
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
          mayRenewToken: mayRenewToken && bearer !== '',
        });
      let next = decide();
      for (; next.type === 'wait'; next = decide()) await sleep(next.pauseMs, call.signal);
      // A failed condition also shows that the server is working.
      if (next.type !== 'repeat' && !isRetryable(state, outcome)) this.budget.refund(spent);
      if (next.type === 'return') {
        onOutage?.(undefined);
        // A successful retry selects its endpoint even if no endpoint reports ready.
        if (endpoints.current === selected) endpoints.current = url;
        return outcome as ParsedResponse;
      }
      const { attempts } = state;
      if (next.type === 'fail')
        throw toClientError(outcome, { applied: next.applied, attempts, url, target });
      if (attempts >= outageAttempts)
        onOutage?.(toClientError(outcome, { applied: 'nothing', attempts, url, target }));
      if (outcome.type === 'answer' && outcome.status === 401) {
        tokens.invalidate(token);
        mayRenewToken = false;
      }
      this.budget.spend(next.cost);
      spent += next.cost;
      if (next.switchEndpoint) url = endpoints.startingAt(url)[1] ?? url;
      if (next.pauseMs > 0) await sleep(next.pauseMs, call.signal);
    }
  }

  private nextIdempotencyKey(): string {
    this.writes += 1;
    return `${this.idempotencyKeyPrefix}-${this.writes}`;
  }

  private async attempt(
    url: string,
    call: TransportCall,
    token: string | FailedAttempt,
    remainingMs: () => number,
    batcher: Batcher | undefined,
  ): Promise<AttemptResult> {
    if (call.signal?.aborted === true) throw call.signal.reason;
    if (typeof token === 'object') return token;
    // The preceding steps may have overrun the deadline.
    const timeLeftMs = remainingMs();
    if (timeLeftMs <= 0) return tooLate;
    const { method, target, body, waitMs = 0, signal } = call;
    const headers =
      token === '' ? (call.headers ?? {}) : { Authorization: `Bearer ${token}`, ...call.headers };
    if (!Object.values(headers).every((text) => headerText.test(text))) return { type: 'unsendable' };
    const request = { method, target, headers, body };
    // An abort signal often implements a timeout, but it is also the normal end of a blocking request.
    let hasFailed = waitMs === 0;
    try {
      const result = await (batcher?.accepts(url, request) === true
        ? batcher.send({ endpoint: url, request, remainingMs, signal })
        : this.exchanges.fetch(url, request, { timeLeftMs, waitMs, signal }));
      hasFailed = isEndpointFailure(result);
      return result;
    } finally {
      if (hasFailed) this.exchanges.endpoints.leave(url);
    }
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
  const [monotonic, wall] = [performance.now(), Date.now()];
  return () => {
    const timeLeftMs = limitMs - (performance.now() - monotonic);
    return isWrite ? Math.min(timeLeftMs, maxWriteMs - (Date.now() - wall)) : timeLeftMs;
  };
}

/** Returns a random ID. `crypto.randomUUID` is unavailable in insecure browser contexts. */
function randomId(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(3)), (word) => word.toString(36)).join('');
}

/**
 * The client's retry policy. After each attempt of a request, it decides whether to return, retry or throw.
 * It performs no I/O, so it can be tested without a network.
 *
 * Retrying a write is always safe, because every write has an idempotency key. However, an attempt that
 * received no response may still be applied later. The write's outcome is then reported as unknown, unless a
 * later attempt ends in one of two ways:
 * - It succeeds. The idempotency key then prevents the earlier attempt from being applied as well.
 * - It fails because the key does not have the required version. Versions are never reused, so the earlier
 *   attempt cannot succeed later either.
 */
import type { Applied } from '../errors.js';
import type { ParsedResponse } from './response.js';

/** An attempt that received no complete response. */
export interface FailedAttempt {
  type:
    /** The runtime cannot send this request, so retrying is pointless. */
    | 'unsendable'
    /** The server's certificate is not trusted. Nothing was sent, and retrying is pointless. */
    | 'untrusted'
    /** No connection was established, so nothing was sent. */
    | 'refused'
    /** The connection closed before the response was complete. */
    | 'broken'
    /** There was no response, and the endpoint also failed a readiness probe. */
    | 'dead'
    /**
     * The attempt timed out without a response. Unlike with `dead`, no readiness probe of the server has
     * failed, so the server may only be slow.
     */
    | 'silent';
  cause?: unknown;
  /** Replaces the default description of `type` in error messages. */
  detail?: string;
}

/** The outcome of an attempt whose deadline passed before it was sent. */
export const tooLate: FailedAttempt = {
  type: 'refused',
  detail: 'The call timed out before its request was sent.',
};

export type AttemptOutcome =
  Pick<ParsedResponse, 'type' | 'status' | 'code' | 'applied' | 'retryAfterMs'> | FailedAttempt;

export interface CallState {
  isWrite: boolean;
  /**
   * Whether the write requires the key to have a specific version, as with `ifMatch`. A key never returns to
   * an earlier version. Once the server reports a mismatch, a delayed attempt of the same write therefore
   * cannot succeed either.
   */
  hasVersionCondition: boolean;
  /** Whether the call is retried after every failure other than a rejection by Kvorum. */
  isPersistent?: boolean;
  attempts: number;
  /** Whether an earlier attempt may have been or may still be applied. */
  uncertain: boolean;
}

export interface RetryDecisionInput {
  /** Time until the call's deadline. */
  remainingMs: number;
  /** Number of retries that the client's retry rate limiter currently allows. See `retry-budget.ts`. */
  credit: number;
  /** Random number from 0 to 1 for jitter, so that clients that failed together do not retry together. */
  random: number;
  /** Whether the token can be refreshed and this call has not refreshed it yet. */
  mayRenewToken: boolean;
}

export type RetryDecision =
  | { type: 'return' }
  | { type: 'repeat'; pauseMs: number; switchEndpoint: boolean; cost: number }
  /** The retry budget is exhausted: pause, then decide again. */
  | { type: 'wait'; pauseMs: number }
  | { type: 'fail'; applied: Applied };

const transientStatuses = new Set([408, 429, 502, 503, 504]);
/** How long a worker tries to serve a request before it returns 503. */
export const serverDeadlineMs = 5_000;
/** Time within which a connection is expected to be established or refused. */
const connectMs = 250;
const firstPauseMs = 50;
const maxPauseMs = 1_000;

/** Returns the call state updated with the outcome of an attempt. */
export function recordAttempt(call: CallState, outcome: AttemptOutcome): CallState {
  const settled =
    outcome.type === 'answer'
      ? outcome.applied === 'nothing'
      : ['refused', 'untrusted', 'unsendable'].includes(outcome.type);
  return { ...call, attempts: call.attempts + 1, uncertain: call.uncertain || (call.isWrite && !settled) };
}

/** Decides the next step. `call` must already include the attempt; see {@link recordAttempt}. */
export function decideRetry(
  call: CallState,
  outcome: AttemptOutcome,
  input: RetryDecisionInput,
): RetryDecision {
  if (outcome.type === 'answer') {
    const { status, code } = outcome;
    if (code === 'done') return { type: 'return' };
    if (code === 'key-not-found' && !call.uncertain) return { type: 'return' };
    if (status === 401 && input.mayRenewToken) {
      return { type: 'repeat', pauseMs: 0, switchEndpoint: false, cost: 0 };
    }
    if (code === 'precondition-failed' && call.hasVersionCondition)
      return { type: 'fail', applied: 'nothing' };
  }
  return retry(call, outcome, input) ?? { type: 'fail', applied: call.uncertain ? 'unknown' : 'nothing' };
}

/**
 * Decides when to retry a failed attempt, or returns undefined if the call must fail.
 *
 * Retries are normally rate-limited by the retry budget. Two kinds are exempt:
 * - A retry after a failure to connect, because the request put no load on the server.
 * - The first retry after a worker has failed, because all calls that were pending on that worker need to
 *   fail over at once.
 */
function retry(
  call: CallState,
  outcome: AttemptOutcome,
  input: RetryDecisionInput,
): RetryDecision | undefined {
  const hasResponse = outcome.type === 'answer';
  if (!isRetryable(call, outcome)) return undefined;
  const isImmediate = call.attempts === 1 && !hasResponse && outcome.type !== 'silent';
  const cost = isImmediate || outcome.type === 'refused' ? 0 : 1;
  const backoffMs = isImmediate ? 0 : Math.min(maxPauseMs, firstPauseMs * 2 ** call.attempts);
  const pauseMs = retryAfterMs(call, outcome) + input.random * backoffMs;
  // An attempt cut off by the deadline would turn a definite failure into an unknown outcome.
  const isSettled = call.isWrite && !call.uncertain && !isImmediate;
  const attemptMs = !hasResponse ? connectMs : outcome.status === 503 ? serverDeadlineMs : 0;
  const neededMs = pauseMs + (isSettled ? attemptMs : 0);
  if (neededMs >= input.remainingMs) return undefined;
  if (cost > input.credit) {
    return { type: 'wait', pauseMs: Math.min(input.remainingMs, firstPauseMs * (1 + input.random)) };
  }
  return { type: 'repeat', pauseMs, switchEndpoint: isEndpointFailure(outcome), cost };
}

/** Returns whether another attempt could have a different outcome. */
export function isRetryable({ isPersistent = false }: CallState, outcome: AttemptOutcome): boolean {
  if (outcome.type !== 'answer')
    return outcome.type === 'untrusted' ? isPersistent : outcome.type !== 'unsendable';
  const { status, code } = outcome;
  return (
    transientStatuses.has(status) || (isPersistent && (status === 500 || code === 'unexpected-response'))
  );
}

/** Returns the requested pause. It is limited for a persistent call, because a maintenance page can request hours. */
function retryAfterMs({ isPersistent = false }: CallState, outcome: AttemptOutcome): number {
  return outcome.type === 'answer'
    ? Math.min(outcome.retryAfterMs, isPersistent ? serverDeadlineMs : Infinity)
    : 0;
}

/** Returns whether an attempt failed in a way that another endpoint might not. */
export function isEndpointFailure(outcome: AttemptOutcome): boolean {
  if (outcome.type !== 'answer') return outcome.type !== 'unsendable';
  const { status, code } = outcome;
  return (
    status !== 429 && (transientStatuses.has(status) || (status >= 300 && code === 'unexpected-response'))
  );
}

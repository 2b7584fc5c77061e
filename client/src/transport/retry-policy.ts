/**
 * Retry policy: decides whether to return, retry or fail after an attempt, and what may have been applied. It
 * is pure, so that every case can be tested without a network.
 *
 * Every write has an idempotency key, so retrying is always safe. Failing needs care, because an attempt
 * without a response may still be in flight. Only two later responses resolve that uncertainty. One is a
 * success, which the server records under the idempotency key. The other is a failed condition on a specific
 * version, which can never hold again. That does not apply to a deletion, whose earlier attempt may already
 * have deleted dependent keys (keys that are deleted together with their owner key).
 */
import type { Applied } from '../errors.js';
import type { ParsedResponse } from './response.js';

/** An attempt that received no complete response. */
export interface FailedAttempt {
  type:
    /** `fetch` cannot send this request, so retrying is pointless. */
    | 'unsendable'
    /** The server's certificate is not trusted. Nothing was sent, and retrying is pointless. */
    | 'untrusted'
    /** No connection was established, so nothing was sent. */
    | 'refused'
    /** The connection closed before the response was complete. */
    | 'broken'
    /** There was no response, and the endpoint also failed a liveness probe. */
    | 'dead'
    /** The attempt timed out, although the endpoint did not fail a liveness probe. */
    | 'silent';
  cause?: unknown;
}

export type AttemptOutcome =
  Pick<ParsedResponse, 'type' | 'status' | 'code' | 'applied' | 'retryAfterMs'> | FailedAttempt;

export interface CallState {
  isWrite: boolean;
  /**
   * Whether the write is conditional on a specific version of a key. Versions are never reused, so once that
   * condition has failed, it can never be met again.
   */
  hasVersionCondition: boolean;
  /** Whether the call deletes a key, and can therefore be applied in part if the key has dependent keys. */
  isDelete: boolean;
  attempts: number;
  /** Whether an earlier attempt may have been or may still be applied. */
  uncertain: boolean;
}

export interface RetryDecisionInput {
  /** Time until the call's deadline. */
  remainingMs: number;
  /** Remaining retry budget; see `retry-budget.ts`. */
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
const serverDeadlineMs = 5_000;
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
    if (status === 412 && call.hasVersionCondition && !call.isDelete)
      return { type: 'fail', applied: 'nothing' };
  }
  return retry(call, outcome, input) ?? { type: 'fail', applied: call.uncertain ? 'unknown' : 'nothing' };
}

/**
 * Plans a retry, or returns undefined if the call must fail. Two kinds of retry do not use the retry budget,
 * because they cannot amplify an overload. One is the retry of a request that was never sent. The other is
 * the first retry after a worker failure, which all calls pending on that worker need at the same time.
 */
function retry(
  call: CallState,
  outcome: AttemptOutcome,
  input: RetryDecisionInput,
): RetryDecision | undefined {
  const hasResponse = outcome.type === 'answer';
  const isFinal = hasResponse
    ? !transientStatuses.has(outcome.status)
    : outcome.type === 'unsendable' || outcome.type === 'untrusted';
  if (isFinal) return undefined;
  const isImmediate = call.attempts === 1 && !hasResponse && outcome.type !== 'silent';
  const cost = isImmediate || outcome.type === 'refused' ? 0 : 1;
  const backoffMs = isImmediate ? 0 : Math.min(maxPauseMs, firstPauseMs * 2 ** call.attempts);
  const pauseMs = (hasResponse ? outcome.retryAfterMs : 0) + input.random * backoffMs;
  // An attempt cut off by the deadline would turn a definite failure into an unknown outcome.
  const isSettled = call.isWrite && !call.uncertain && !isImmediate;
  const attemptMs = !hasResponse ? connectMs : outcome.status === 503 ? serverDeadlineMs : 0;
  const neededMs = pauseMs + (isSettled ? attemptMs : 0);
  if (neededMs >= input.remainingMs) return undefined;
  if (cost > input.credit) {
    return { type: 'wait', pauseMs: Math.min(input.remainingMs, firstPauseMs * (1 + input.random)) };
  }
  return { type: 'repeat', pauseMs, switchEndpoint: !hasResponse || outcome.status !== 429, cost };
}

/** Picks the initial endpoint index from a random `random` in [0, 1), to spread clients across workers. */
export function initialEndpointIndex(count: number, random: number): number {
  return Math.floor(random * count) % count;
}

/**
 * Returns the index of the endpoint to use after the endpoint `failed` has failed. The index advances only if
 * `failed` is still the current endpoint, so concurrent failures advance it once.
 */
export function failoverEndpointIndex(current: number, failed: number, count: number): number {
  return current === failed ? (failed + 1) % count : current;
}

/**
 * What to do after an attempt: return its answer, repeat it, or give up, and what may have been applied then.
 * Pure, so that every case can be tested without a network.
 *
 * Every write has a name that the store remembers, so that repeating is always safe. What needs care is the
 * end: an attempt without an answer may still be on its way. Later answers settle it only if the store
 * remembers them under the name (success), or if the condition can never hold again (it names a version).
 */
import type { Applied } from './errors.js';
import type { Reply } from './reply.js';

/** An attempt that had no whole answer. */
export interface Failed {
  type:
    /** `fetch` does not send such a request, and never will. */
    | 'unsendable'
    /**
     * Its certificate is none that the runtime believes: nothing was sent, and trying again changes
     * nothing.
     */
    | 'untrusted'
    /** No connection came about: nothing was sent. */
    | 'refused'
    /** The connection ended before the answer did. */
    | 'broken'
    /** No answer, and none to the question whether it lives. */
    | 'dead'
    /** It lives, but did not answer within the time of an attempt. */
    | 'silent';
  cause?: unknown;
}

export type Outcome = Pick<Reply, 'type' | 'status' | 'code' | 'applied' | 'retryAfterMs'> | Failed;

export interface CallState {
  isWrite: boolean;
  /** The condition names a version: once that has passed, it never holds again. */
  namesVersion: boolean;
  attempts: number;
  /** An attempt without an answer may still be applied. */
  uncertain: boolean;
}

export interface Facts {
  /** Until the call has to be over. */
  remainingMs: number;
  /** What is left for retries, see `retry-budget.ts`. */
  credit: number;
  /** From 0 to 1, so that clients that failed together do not come back together. */
  chance: number;
  /** Another token may come, and this call has not had one replaced yet. */
  mayRenewToken: boolean;
}

export type Next =
  | { type: 'return' }
  | { type: 'repeat'; pauseMs: number; elsewhere: boolean; cost: number }
  /** The retry budget is exhausted: pause, then decide again. */
  | { type: 'wait'; pauseMs: number }
  | { type: 'fail'; applied: Applied };

const passingStatuses = new Set([408, 429, 502, 503, 504]);
/** So long a store tries before it says 503. */
const storeMsMax = 5_000;
/** Within this a connection comes about or is refused. */
const connectMs = 250;
const firstPauseMs = 50;
const pauseMsMax = 1_000;

/** Counts the attempt that has just ended. */
export function afterAttempt(call: CallState, outcome: Outcome): CallState {
  const settled =
    outcome.type === 'answer'
      ? outcome.applied === 'nothing'
      : ['refused', 'untrusted', 'unsendable'].includes(outcome.type);
  return {
    ...call,
    attempts: call.attempts + 1,
    uncertain: call.uncertain || (call.isWrite && !settled),
  };
}

/** `call` counts the attempt already. */
export function nextStep(call: CallState, outcome: Outcome, facts: Facts): Next {
  if (outcome.type === 'answer') {
    const { status, code } = outcome;
    if (code === 'done') return { type: 'return' };
    if (code === 'key-not-found' && !call.uncertain) return { type: 'return' };
    if (status === 401 && facts.mayRenewToken) {
      return { type: 'repeat', pauseMs: 0, elsewhere: false, cost: 0 };
    }
    if (status === 412 && call.namesVersion) return { type: 'fail', applied: 'nothing' };
  }
  return retry(call, outcome, facts) ?? { type: 'fail', applied: call.uncertain ? 'unknown' : 'nothing' };
}

/**
 * Free is what cannot feed an overload: a request that was never sent, and the first repetition after a
 * worker's death, which all that waited there need at once.
 */
function retry(call: CallState, outcome: Outcome, facts: Facts): Next | undefined {
  const answered = outcome.type === 'answer';
  const isFinal = answered
    ? !passingStatuses.has(outcome.status)
    : outcome.type === 'unsendable' || outcome.type === 'untrusted';
  if (isFinal) return undefined;
  const atOnce = call.attempts === 1 && !answered && outcome.type !== 'silent';
  const cost = atOnce || outcome.type === 'refused' ? 0 : 1;
  const growing = atOnce ? 0 : Math.min(pauseMsMax, firstPauseMs * 2 ** call.attempts);
  const pauseMs = (answered ? outcome.retryAfterMs : 0) + facts.chance * growing;
  // Cut short, the next attempt would only make unknown what is certain now.
  const isSettled = call.isWrite && !call.uncertain && !atOnce;
  const attemptMs = !answered ? connectMs : outcome.status === 503 ? storeMsMax : 0;
  const neededMs = pauseMs + (isSettled ? attemptMs : 0);
  if (neededMs >= facts.remainingMs) return undefined;
  if (cost > facts.credit) {
    return { type: 'wait', pauseMs: Math.min(facts.remainingMs, firstPauseMs * (1 + facts.chance)) };
  }
  return { type: 'repeat', pauseMs, elsewhere: !answered || outcome.status !== 429, cost };
}

/** @level gate */
import { describe, expect, it } from '@jest/globals';
import {
  recordAttempt,
  decideRetry,
  type CallState,
  type RetryDecisionInput,
  type AttemptOutcome,
} from '../../../client/src/transport/retry-policy.js';
import { RetryBudget } from '../../../client/src/transport/retry-budget.js';

const write: CallState = {
  isWrite: true,
  hasVersionCondition: false,
  attempts: 0,
  uncertain: false,
};
const read: CallState = { ...write, isWrite: false };
const input: RetryDecisionInput = { remainingMs: 10_000, credit: 10, random: 0.5, mayRenewToken: false };

function response(status: number, code: string, applied: 'nothing' | 'unknown' = 'nothing'): AttemptOutcome {
  return { type: 'answer', status, code, applied, retryAfterMs: 0 };
}

/** Returns the next step after a sequence of attempt outcomes. */
function after(call: CallState, outcomes: AttemptOutcome[], known: Partial<RetryDecisionInput> = {}) {
  const state = outcomes.reduce(recordAttempt, call);
  const last = outcomes.at(-1);
  if (last === undefined) throw new Error('no outcome');
  return decideRetry(state, last, { ...input, ...known });
}

const broken: AttemptOutcome = { type: 'broken' };
const rejected: AttemptOutcome = { type: 'refused' };
const silent: AttemptOutcome = { type: 'silent' };
const overloaded = response(429, 'overloaded');
const noQuorum = response(503, 'no-quorum');
const absent = response(404, 'key-not-found');
const conflict = response(412, 'precondition-failed');

describe('the client’s retry policy after a failed attempt', () => {
  it.each([
    ['success', response(200, 'done')],
    ['that the key is absent', absent],
  ])('a response reporting %s is returned', (_, outcome) => {
    expect(after(read, [outcome])).toEqual({ type: 'return' });
    expect(after(write, [outcome])).toEqual({ type: 'return' });
  });

  it.each([
    ['a 404 that is not about a key', response(404, 'unknown-path')],
    ['an invalid request', response(400, 'malformed-key')],
    ['a full disk', response(507, 'disk-full')],
    ['a failed precondition', conflict],
  ])('%s is not retried', (_, outcome) => {
    expect(after(write, [outcome])).toEqual({ type: 'fail', applied: 'nothing' });
  });

  it('retries a transient error on another endpoint, but an overload on the same one', () => {
    expect(after(write, [noQuorum])).toMatchObject({ type: 'repeat', switchEndpoint: true, cost: 1 });
    expect(after(write, [response(504, 'outcome-unknown', 'unknown')])).toMatchObject({ type: 'repeat' });
    expect(after(write, [overloaded])).toMatchObject({ type: 'repeat', switchEndpoint: false, cost: 1 });
  });

  it('honors Retry-After, and fails immediately if it exceeds the remaining time', () => {
    const later: AttemptOutcome = {
      type: 'answer',
      status: 503,
      code: 'partition-moving',
      applied: 'nothing',
      retryAfterMs: 1_000,
    };
    expect(after(read, [later], { random: 0 })).toMatchObject({ pauseMs: 1_000 });
    expect(after(read, [later], { remainingMs: 900 })).toEqual({ type: 'fail', applied: 'nothing' });
  });

  it('reports a rejected write as not applied, instead of retrying it, when the deadline is near', () => {
    expect(after(write, [noQuorum], { remainingMs: 4_900 })).toEqual({ type: 'fail', applied: 'nothing' });
    expect(after(write, [broken, noQuorum], { remainingMs: 4_900 })).toMatchObject({ type: 'repeat' });
    expect(after(read, [noQuorum], { remainingMs: 4_900 })).toMatchObject({ type: 'repeat' });
    const late = { remainingMs: 200, random: 0 };
    expect(after(write, [rejected, rejected], late)).toEqual({ type: 'fail', applied: 'nothing' });
    expect(after(write, [rejected], late)).toMatchObject({ type: 'repeat' });
    expect(after(read, [rejected, rejected], late)).toMatchObject({ type: 'repeat' });
  });

  it('retries immediately after the first broken connection, and backs off after the second', () => {
    expect(after(write, [broken])).toEqual({ type: 'repeat', pauseMs: 0, switchEndpoint: true, cost: 0 });
    expect(after(write, [broken], { credit: 0 })).toMatchObject({ type: 'repeat' });
    expect(after(write, [broken, broken])).toMatchObject({ type: 'repeat', pauseMs: 100, cost: 1 });
    const poor = { credit: 0.9 };
    expect(after(write, [broken, broken], poor)).toEqual({ type: 'wait', pauseMs: 75 });
    const late = { ...poor, remainingMs: 90 };
    expect(after(write, [broken, broken], late)).toEqual({ type: 'fail', applied: 'unknown' });
  });

  it('does not charge the retry budget for refused connections, and backs off for at most a second', () => {
    const many = Array.from({ length: 30 }, () => rejected);
    expect(after(write, many, { credit: 0, random: 1 })).toMatchObject({ pauseMs: 1_000, cost: 0 });
    expect(after(write, many, { remainingMs: 0 })).toEqual({ type: 'fail', applied: 'nothing' });
  });

  it('refreshes the token once after a 401', () => {
    const denied = response(401, 'unauthorized');
    expect(after(write, [denied], { mayRenewToken: true })).toMatchObject({
      type: 'repeat',
      switchEndpoint: false,
    });
    expect(after(write, [denied])).toEqual({ type: 'fail', applied: 'nothing' });
  });
});

describe('the `applied` field of a client error after a request got no response', () => {
  it.each([
    ['a precondition that may be met later', conflict],
    ['an absent key, which may exist when the first attempt arrives', absent],
    ['a rejection', response(413, 'value-too-large')],
  ])('is "unknown" if the retry fails because of %s', (_, outcome) => {
    expect(after(write, [broken, outcome])).toEqual({ type: 'fail', applied: 'unknown' });
    expect(after(write, [silent, outcome])).toEqual({ type: 'fail', applied: 'unknown' });
    expect(after(write, [broken, { type: 'unsendable' }])).toEqual({ type: 'fail', applied: 'unknown' });
    expect(after(write, [rejected, outcome])).not.toMatchObject({ applied: 'unknown' });
  });

  it('is `nothing` (not applied) if the retry of a conditional write fails with a version conflict', () => {
    const call = { ...write, hasVersionCondition: true };
    expect(after(call, [broken, conflict])).toEqual({ type: 'fail', applied: 'nothing' });
  });

  it('is "nothing" for a read', () => {
    expect(after(read, [broken, silent], { remainingMs: 0 })).toEqual({ type: 'fail', applied: 'nothing' });
    expect(after(read, [broken, absent])).toEqual({ type: 'return' });
  });
});

describe('a client', () => {
  it('has a budget of ten retries, which refills with time and with each request', () => {
    const budget = new RetryBudget();
    for (let request = 0; request < 1_000; request += 1) budget.recordRequest();
    expect(budget.available(0)).toBe(10);
    budget.spend(10);
    for (let request = 0; request < 11; request += 1) budget.recordRequest();
    expect(budget.available(0)).toBeCloseTo(1.1);
    expect(budget.available(3_000)).toBeCloseTo(4.1);
    budget.refund(30);
    expect(budget.available(60_000)).toBe(10);
  });
});

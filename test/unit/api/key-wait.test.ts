/** Checks that a request with `wait=` completes when its client's permissions are revoked. */
import { expect, it } from '@jest/globals';
import { KeyChangeWaiter } from '../../../node/service/key-change-waiter.js';

it('a long-polling read does not wait for a change if the client’s permission was revoked during the initial read', () => {
  const reads: ((result: { type: string }) => void)[] = [];
  const listeners: (() => void)[] = [];
  const results: string[] = [];
  const watch = { start: () => undefined, stop: () => undefined };
  const store = { ring: () => ({ partitionCount: 1 }), watch: () => watch };
  new KeyChangeWaiter<{ type: string }>(
    {
      key: Uint8Array.of(97),
      waitMs: 1,
      attempt: (done) => reads.push(done),
      shouldWait: ({ type }) => type === 'missing',
      done: ({ type }) => results.push(type),
    },
    { store, clock: { now: () => 0 }, timers: { after: () => () => undefined } } as never,
    { isGone: false, onRevoked: (end) => listeners.push(end) },
  ).start();
  for (const revoke of listeners) revoke();
  reads[0]?.({ type: 'missing' });
  expect(results).toEqual(['missing']);
});

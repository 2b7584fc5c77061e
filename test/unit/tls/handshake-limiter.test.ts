import { expect, it } from '@jest/globals';
import { HandshakeLimiter } from '../../../platform/tls/handshake-limiter.js';
import { ManualTimers } from '../../support/manual-timers.js';

function turns() {
  const timers = new ManualTimers();
  const started: number[] = [];
  const taking = new HandshakeLimiter((run, delayMs) => timers.after(delayMs, run));
  const take = (count: number) => {
    for (let at = 0; at < count; at += 1) taking.acquire(() => started.push(timers.now()));
  };
  return { timers, started, take, taking };
}

it('the TLS handshake limiter starts at most four handshakes per 10 ms, each exactly once', () => {
  const { timers, started, take } = turns();
  take(10);
  expect(started).toEqual([0, 0, 0, 0]);
  take(1);
  timers.advance(1_000);
  expect(started).toEqual([0, 0, 0, 0, 10, 10, 10, 10, 20, 20, 20]);
  expect(timers.count).toBe(0);
});

it('the TLS handshake limiter spends none of its budget on connections that have closed', () => {
  const { timers, started, take, taking } = turns();
  take(4);
  const gone = Array.from({ length: 10_000 }, () => taking.acquire(() => started.push(-1)));
  take(1);
  for (const leave of gone) leave();
  timers.advance(10);
  expect(started).toEqual([0, 0, 0, 0, 10]);
});

it('the TLS handshake limiter does not delay handshakes under light load', () => {
  const { timers, started, take } = turns();
  for (let round = 0; round < 3; round += 1) {
    take(2);
    timers.advance(15);
  }
  expect(started).toEqual([0, 0, 15, 15, 30, 30]);
});

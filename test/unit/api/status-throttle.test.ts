/** Checks that requests to status endpoints are rate limited, so that they do not starve client requests. */
import { expect, it } from '@jest/globals';
import { StatusRequestLimiter } from '../../../node/rest/routes/status-routes.js';

it('the throttle for status requests runs them one at a time, and pauses after each for as long as it took', async () => {
  let now = 0;
  const turns = new StatusRequestLimiter(() => now);
  const ran: number[] = [];
  let others = 0;
  for (let view = 0; view < 3; view += 1) {
    const isTaken = turns.take(() => {
      ran.push(view);
      now += 20;
    });
    expect(isTaken).toBe(true);
  }
  expect(ran).toEqual([0]);
  while (ran.length < 3) {
    others += 1;
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  expect(ran).toEqual([0, 1, 2]);
  expect(others).toBeGreaterThanOrEqual(2);
});

it('the status throttle rejects status requests when the queue is full', () => {
  const turns = new StatusRequestLimiter(() => 0);
  const taken = Array.from({ length: 300 }, () => turns.take(() => undefined));
  expect(taken.filter(Boolean)).toHaveLength(257);
});

/** Tests when and in which order a worker starts bulk requests. */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { BulkScheduler } from '../../../node/rest/server/bulk-scheduler.js';
import { ConnectionTraffic } from '../../../node/rest/server/connection-traffic.js';
import { systemTimers } from '../../../platform/time/clock.js';

const mebibyte = 1024 * 1024;
let scheduler: BulkScheduler;
let started: { client: string; done: () => void }[];

beforeEach(() => {
  jest.useFakeTimers();
  scheduler = new BulkScheduler({ now: () => Date.now(), wall: () => 0 }, systemTimers);
  started = [];
});
afterEach(() => void jest.useRealTimers());

function submit(client: string, count: number, bytes = mebibyte): void {
  for (let index = 0; index < count; index += 1)
    scheduler.submit({ client, bytes, start: (done) => started.push({ client, done }) });
}

/** Completes the started requests one at a time, and returns their clients in start order. */
function completeAll(): string {
  for (const { done } of started) {
    done();
    const count = started.length;
    for (let ms = 0; ms < 100 && started.length === count; ms += 1) jest.advanceTimersByTime(1);
  }
  return started.map(({ client }) => client).join('');
}

describe('the bulk scheduler', () => {
  it('starts all requests immediately if there are no small requests', () => {
    submit('a', 10);
    expect(started).toHaveLength(10);
  });

  it('limits the bytes in progress next to small requests, and lets clients take turns', () => {
    scheduler.recordSmallRequest();
    submit('a', 6);
    submit('b', 2);
    jest.advanceTimersByTime(10);
    expect(started).toHaveLength(1);
    expect(completeAll()).toBe('aababaaa');
  });

  it.each([
    [4, 20],
    [12, 60],
    [40, 60],
  ])('with %i queued requests, pauses for %i ms after a request that took 20 ms', (queued, pauseMs) => {
    scheduler.recordSmallRequest();
    submit('a', 1 + queued);
    jest.advanceTimersByTime(20);
    started[0]?.done();
    jest.advanceTimersByTime(pauseMs - 1);
    expect(started).toHaveLength(1);
    jest.advanceTimersByTime(3);
    expect(started).toHaveLength(2);
  });

  it('does not delay the consecutive steps of a single import, export or listing', () => {
    scheduler.recordSmallRequest();
    for (let step = 0; step < 3; step += 1) {
      submit('a', 1);
      expect(started).toHaveLength(step + 1);
      jest.advanceTimersByTime(20);
      started[step]?.done();
    }
  });

  it('frees the capacity of a step that fails', async () => {
    scheduler.recordSmallRequest();
    const step = scheduler.run('a', mebibyte, () => Promise.reject(new Error('failed')));
    submit('b', 1);
    await expect(step).rejects.toThrow('failed');
    expect(started).toHaveLength(0);
    jest.advanceTimersByTime(2);
    expect(started).toHaveLength(1);
  });

  it('charges clients by bytes, not by requests', () => {
    scheduler.recordSmallRequest();
    submit('a', 3, 3 * mebibyte);
    submit('b', 4);
    expect(completeAll()).toBe('aabbbab');
  });

  it('does not let a request that is waiting for a partition block the others', () => {
    scheduler.recordSmallRequest();
    submit('a', 3);
    jest.advanceTimersByTime(260);
    expect(started).toHaveLength(2);
    // The late completion of the first request must not make room a second time.
    started[0]?.done();
    jest.advanceTimersByTime(10);
    expect(started).toHaveLength(2);
  });

  it('starts every request that cannot be rejected exactly once within two seconds', () => {
    scheduler.recordSmallRequest();
    submit('a', 100);
    for (let step = 0; step < 20; step += 1) {
      expect(started.length).toBeLessThan(100);
      scheduler.recordSmallRequest();
      jest.advanceTimersByTime(100);
    }
    expect(started).toHaveLength(100);
    jest.runAllTimers();
    expect(started).toHaveLength(100);
  });

  it('rejects the overdue requests of a client with a long backlog, but not those of another client', () => {
    const rejected: string[] = [];
    scheduler.recordSmallRequest();
    for (const client of 'a'.repeat(100) + 'bbbb')
      scheduler.submit({
        client,
        bytes: mebibyte,
        start: (done) => started.push({ client, done }),
        reject: () => rejected.push(client),
      });
    for (let step = 0; step < 30; step += 1) {
      scheduler.recordSmallRequest();
      jest.advanceTimersByTime(100);
    }
    expect(started.length).toBeLessThan(15);
    expect(rejected).toEqual(Array(104 - started.length).fill('a'));
  });

  it('lifts the limit once the small requests have stopped', () => {
    scheduler.recordSmallRequest();
    submit('a', 100);
    jest.advanceTimersByTime(1_300);
    expect(started).toHaveLength(100);
  });
});

it('a request without a body counts as bulk work after a large response, unless that was an exception', () => {
  const traffic = new ConnectionTraffic(scheduler);
  const verdicts = [mebibyte, 10, mebibyte, mebibyte, 10, 10, 10, mebibyte].map((responseBytes) => {
    traffic.completed(responseBytes);
    return traffic.isBulk(0);
  });
  expect(verdicts).toEqual([false, false, true, true, false, false, false, false]);
  expect(traffic.isBulk(mebibyte)).toBe(true);
});

it('neither a new connection nor a rejection resets the prediction for a series', () => {
  const verdicts = [mebibyte, mebibyte, null, 10, 10].map((responseBytes) => {
    const traffic = new ConnectionTraffic(scheduler);
    const isBulk = traffic.isBulk(0, 'list a');
    traffic.completed(responseBytes);
    return isBulk;
  });
  expect(verdicts).toEqual([false, false, true, true, false]);
});

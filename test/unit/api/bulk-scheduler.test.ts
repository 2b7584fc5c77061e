/** Tests when and in which order a worker starts bulk requests. */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { MemoryBudget } from '../../../core/memory/memory-budget.js';
import { minMemoryLimit, planMemory } from '../../../core/memory/memory-plan.js';
import { BulkScheduler } from '../../../node/service/bulk-scheduler.js';
import { ConnectionTraffic } from '../../../node/rest/server/connection-traffic.js';
import { TimeSlicer } from '../../../platform/admission/time-slicer.js';
import type { ApiRequest } from '../../../node/rest/request-types.js';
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
    scheduler.submit({ client, cost: () => bytes, start: (done) => started.push({ client, done }) });
}

/** Completes the started requests one at a time, and returns their clients in start order. */
function completeAll(): string {
  for (const { done } of started) {
    done();
    const count = started.length;
    for (let ms = 0; ms < 1_000 && started.length === count; ms += 1) jest.advanceTimersByTime(1);
  }
  return started.map(({ client }) => client).join('');
}

describe('the bulk scheduler', () => {
  it('keeps 8 MiB in progress if there are no small requests', () => {
    submit('a', 10);
    expect(started).toHaveLength(8);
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
    jest.advanceTimersByTime(380);
    expect(started).toHaveLength(2);
    // The late completion of the first request must not make room a second time.
    started[0]?.done();
    jest.advanceTimersByTime(10);
    expect(started).toHaveLength(2);
  });

  /** Advances the time while small requests are served. */
  function contendFor(ms: number): void {
    for (let elapsed = 0; elapsed < ms; elapsed += 100) {
      scheduler.recordSmallRequest();
      jest.advanceTimersByTime(100);
    }
  }

  it('keeps pausing when requests are too slow to complete in time, and starts each exactly once', () => {
    scheduler.recordSmallRequest();
    submit('a', 100);
    contendFor(9_500);
    expect(started).toHaveLength(10);
    jest.runAllTimers();
    expect(started).toHaveLength(100);
  });

  it('rejects the overdue requests of a client with a long backlog, but not that of another client', () => {
    const rejected: string[] = [];
    scheduler.recordSmallRequest();
    for (const client of 'a'.repeat(100) + 'b')
      scheduler.submit({
        client,
        cost: () => mebibyte,
        start: (done) => started.push({ client, done }),
        reject: () => rejected.push(client),
      });
    contendFor(4_100);
    expect(started.length).toBeLessThan(6);
    expect(rejected).toEqual(Array(101 - started.length).fill('a'));
  });

  it('remembers the charge of a client between its requests', () => {
    scheduler.recordSmallRequest();
    submit('b', 1);
    submit('a', 1, 8 * mebibyte);
    submit('b', 3);
    started[0]?.done();
    jest.advanceTimersByTime(5);
    submit('a', 1);
    started[1]?.done();
    expect(completeAll()).toBe('babbba');
  });
});

describe('the classification of a request', () => {
  let context: ConstructorParameters<typeof ConnectionTraffic>[0];
  let budget: MemoryBudget;
  beforeEach(() => {
    budget = new MemoryBudget(planMemory(minMemoryLimit), {
      clock: Date,
      defer: (run) => void setTimeout(run),
    });
    context = {
      bulk: scheduler,
      slices: new TimeSlicer(Date),
      predictions: { byKey: new Map(), byQueue: new Map() },
    };
  });

  const connect = (type: ApiRequest['type'], clientName = 'a', key = 'key') =>
    new ConnectionTraffic(context, {
      clientName,
      memory: budget.open('requests', clientName),
      apiRequest: { type, key: Buffer.from(key) } as ApiRequest,
    });

  it('is bulk after two large responses on its connection, or with a large body', () => {
    const traffic = connect('put');
    const verdicts = [mebibyte, 10, mebibyte, mebibyte, 10].map((cost) => {
      traffic.complete(cost);
      return traffic.isBulk(0);
    });
    expect(verdicts).toEqual([false, false, false, true, false]);
    expect(traffic.isBulk(mebibyte)).toBe(true);
  });

  it.each(['get', 'list', 'multiplex', 'transaction'] as const)(
    'of type %s outlasts new connections and small responses',
    (type) => {
      const verdicts = [mebibyte, 10, 10, 10, 10].map((cost) => {
        connect(type).complete(cost);
        return connect(type).isBulk(0);
      });
      expect(verdicts).toEqual([true, true, true, true, false]);
    },
  );

  it('is small again a few requests after a count of millions of keys', () => {
    for (const cost of [2 ** 33, ...Array<number>(7).fill(10)]) connect('list').complete(cost);
    expect(connect('list').isBulk(0)).toBe(false);
  });

  it('as bulk lets a lighter client take its memory while it waits', () => {
    scheduler.recordSmallRequest();
    const outcomes = Array.from({ length: 48 }, () => {
      const memory = budget.open('requests', 'a');
      const traffic = new ConnectionTraffic(context, { clientName: 'a', memory, apiRequest: null });
      const events: string[] = [];
      expect([memory.grow(mebibyte), traffic.isBulk(mebibyte)]).toEqual([true, true]);
      traffic.schedule(
        () => events.push('started'),
        () => events.push('rejected'),
      );
      return events;
    });
    expect(budget.open('requests', 'b').grow(12 * mebibyte)).toBe(true);
    jest.advanceTimersByTime(1);
    expect(outcomes.flat()).toEqual(['started', ...Array<string>(12).fill('rejected')]);
    jest.runAllTimers();
    expect(outcomes.map(({ length }) => length)).toEqual(Array(48).fill(1));
  });

  it('does not depend on other keys, clients or kinds of requests', () => {
    connect('get').complete(mebibyte);
    connect('list').complete(mebibyte);
    const others = [connect('get', 'a', 'other'), connect('list', 'b'), connect('transaction')];
    expect(others.map((traffic) => traffic.isBulk(0))).toEqual([false, false, false]);
  });

  it('lets the first requests of a series wait for a backlog only until one turns out to be small', () => {
    scheduler.recordSmallRequest();
    submit('a', 20);
    let served = 0;
    for (const traffic of Array.from({ length: 10 }, () => connect('transaction'))) {
      expect(traffic.isBulk(0)).toBe(true);
      const perform = () => {
        served += 1;
        traffic.complete(10);
      };
      traffic.schedule(perform, () => undefined);
    }
    jest.advanceTimersByTime(2_100);
    expect(served).toBe(10);
    expect(connect('transaction').isBulk(0)).toBe(false);
  });
});

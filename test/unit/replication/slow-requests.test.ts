/** Tests that a primary spreads requests that are slow to evaluate over event loop iterations. */
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import { encodeTransaction, toTransactionWrite } from '../../../core/protocol/model/transaction.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';
import { ReplicaStats } from '../../../core/replication/state/replica-stats.js';
import { LockTable, type LockTicket } from '../../../core/replication/transactions/lock-table.js';
import { KeyLookup } from '../../../node/replica/key-lookup.js';
import { LockGate } from '../../../node/replica/lock-gate.js';
import { RequestPacer } from '../../../node/replica/request-pacer.js';
import { op } from '../../support/operations.js';
import { put, ScriptedWorker } from './harness.js';

const count = toTransactionWrite({ conditions: [], operations: [op('queueStats', '{q}/')], reads: [] });
const checkpoint = toTransactionWrite({
  conditions: [],
  operations: [op('checkpointClock', 'k')],
  reads: [],
});
const renewal = toTransactionWrite({ conditions: [], operations: [op('renew', 'k')], reads: [] });
const keyedPut = { ...put('k'), idempotencyKey: 'once' };
const otherPut = { ...put('other'), idempotencyKey: 'again' };

/** Creates a primary on which the lookups for each write take `costMs`. */
function createPrimary(costMs: number) {
  const a = new ScriptedWorker();
  a.serve(2);
  const lookups = jest.spyOn(KeyLookup.prototype, 'idempotency').mockImplementation(() => {
    a.now += costMs;
    return null;
  });
  const outcomes: WriteOutcome[] = [];
  return {
    a,
    lookups,
    outcomes,
    evaluated: () => lookups.mock.calls.length,
    write: (operation: WriteOperation, times = 1, partition = 0) => {
      for (let left = times; left > 0; left -= 1)
        a.worker.write(partition, 0, operation, (outcome) => outcomes.push(outcome));
    },
  };
}

afterEach(() => void jest.restoreAllMocks());

it.each([
  ['queue counts', count],
  ['writes with an idempotency key', keyedPut],
])('a burst of slow %s takes several event loop iterations', (_name, operation) => {
  const { a, evaluated, write } = createPrimary(5);
  write(operation, 20);
  expect(evaluated()).toBe(2);
  for (let left = 9; left > 0; left -= 1) a.endTick();
  expect(evaluated()).toBe(20);
});

it('a large batch of fast writes does not wait', () => {
  const { evaluated, write } = createPrimary(0.1);
  write(keyedPut, 1_000);
  expect(evaluated()).toBe(1_000);
});

it.each([
  ['a plain write', put('k')],
  ['a clock checkpoint', checkpoint],
])('%s does not wait for slow writes', (_name, operation) => {
  const { evaluated, write } = createPrimary(10);
  write(count, 5);
  write(operation);
  expect(evaluated()).toBe(2);
});

it.each([
  ['writes with an idempotency key', keyedPut, 0],
  ['renewals', renewal, 0],
  ['queue counts in another partition', { ...count }, 1],
])('fast %s wait for only one turn of a backlog of queue counts', (_name, operation, partition) => {
  const { a, evaluated, lookups, write } = createPrimary(0);
  lookups.mockImplementation((_partition, each) => {
    if (each === count) a.now += 10;
    return null;
  });
  write(count, 50);
  write(operation, 100, partition);
  a.endTick();
  a.endTick();
  expect(evaluated()).toBe(3 + 100);
});

it('backlogs in many partitions share one budget', () => {
  const { a, evaluated, write } = createPrimary(5);
  for (let partition = 0; partition < 16; partition += 1) write(count, 4, partition);
  a.endTick();
  expect(evaluated()).toBe(4);
});

it('rejects a write that has waited too long, without evaluating it', () => {
  const { a, evaluated, outcomes, write } = createPrimary(10);
  write(keyedPut, 2);
  a.now += defaultLimits.requestDeadlineMs;
  a.endTick();
  expect(evaluated()).toBe(1);
  expect(outcomes).toMatchObject([{ type: 'notApplied', detail: expect.stringContaining('slow_requests') }]);
});

/** Stores a value whose read uses up the budget for large values. */
function storeLargeValue(a: ScriptedWorker, key: string): void {
  a.rows.set(key, { version: { epoch: 1, seq: 1 }, contentType: '', value: new Uint8Array(1024 * 1024) });
}

describe('a request that has waited for a lock and is then paced', () => {
  /** Lets a transaction lock `k`. Returns a function that queues a second one and aborts the first. */
  function lockKey(a: ScriptedWorker): () => void {
    const part = encodeTransaction({ conditions: [], operations: [op('put', 'k')], reads: [] });
    const flags = { waits: true, isReadOnly: false, allowsLargeVote: false, wantsConditionRows: false };
    const prepare = (attempt: string) =>
      a.from('b', { type: 'txnPrepare', attempt, partition: 0, part, ...flags });
    prepare('0-2-1');
    return () => {
      prepare('0-2-2');
      a.from('b', { type: 'txnResolve', attempt: '0-2-1', partition: 0, token: null, wantsAck: false });
    };
  }

  function runIterations(a: ScriptedWorker, iterations: number): void {
    for (let left = iterations; left > 0; left -= 1) {
      a.endTick();
      a.completeLogCommands();
      a.worker.tick();
      for (const peer of ['b', 'c']) {
        const round = a.take(peer, 'append').at(-1)?.round ?? 0;
        a.from(peer, a.ackMessage(2, a.replica.log.durable.lastSeq, round));
      }
    }
  }

  const votes = (a: ScriptedWorker) => a.take('b', 'txnVote').map(({ attempt }) => attempt);

  it('is written before a later transaction takes the lock', () => {
    const { a, write } = createPrimary(10);
    const handOver = lockKey(a);
    const outcomes: WriteOutcome[] = [];
    a.worker.write(0, 0, keyedPut, (outcome) => outcomes.push(outcome));
    write(otherPut, 10);
    handOver();
    runIterations(a, 20);
    expect(outcomes).toMatchObject([{ type: 'applied' }]);
    expect(votes(a)).toContain('0-2-2');
  });

  it('is read before a later transaction takes the lock', () => {
    const { a } = createPrimary(0);
    const handOver = lockKey(a);
    for (const key of ['k', 'other']) storeLargeValue(a, key);
    const outcomes = a.startRead('k');
    for (let left = 10; left > 0; left -= 1) a.startRead('other');
    handOver();
    runIterations(a, 20);
    expect(outcomes).toMatchObject([{ type: 'found' }]);
    expect(votes(a)).toContain('0-2-2');
  });

  it('stops delaying transactions when it is rejected', () => {
    const { a, write } = createPrimary(10);
    const handOver = lockKey(a);
    const outcomes: WriteOutcome[] = [];
    a.worker.write(0, 0, keyedPut, (outcome) => outcomes.push(outcome));
    write(otherPut, 10);
    handOver();
    runIterations(a, 5);
    expect(votes(a)).not.toContain('0-2-2');
    a.now += defaultLimits.requestDeadlineMs / 4;
    runIterations(a, 5);
    expect(outcomes).toMatchObject([{ detail: expect.stringContaining('slow_requests') }]);
    expect(votes(a)).toContain('0-2-2');
  });
});

it('a write that needs both budgets is evaluated while each has a backlog', () => {
  const { a, lookups, write } = createPrimary(10);
  storeLargeValue(a, 'k');
  const addLoad = () => {
    a.startRead('k');
    write(otherPut);
  };
  for (let left = 3; left > 0; left -= 1) addLoad();
  const large = { ...keyedPut, headOnly: true };
  write(large);
  for (let left = 20; left > 0; left -= 1) {
    addLoad();
    a.endTick();
  }
  expect(lookups).toHaveBeenCalledWith(0, large);
});

it('a renewal of a large value does not wait for a backlog of large reads', () => {
  const { a, evaluated, write } = createPrimary(0);
  storeLargeValue(a, 'k');
  for (let left = 50; left > 0; left -= 1) a.startRead('k');
  write({ ...renewal, key: keyedPut.key, headOnly: true });
  a.endTick();
  a.endTick();
  expect(evaluated()).toBe(1);
});

it('slow writes that have waited to load a large value take several event loop iterations', () => {
  const { a, evaluated, write } = createPrimary(5);
  storeLargeValue(a, 'k');
  a.startRead('k');
  write({ ...keyedPut, headOnly: true }, 20);
  a.endTick();
  expect(evaluated()).toBe(2);
});

it('the listings that a lock release wakes take several event loop iterations', () => {
  const context = { now: 0, limits: defaultLimits, stats: new ReplicaStats() };
  const steps: (() => void)[] = [];
  const defer = (step: () => void) => void steps.push(step);
  const table = new LockTable(context, defer);
  const clock = { now: () => context.now, wall: () => 0 };
  const readRange = jest.fn(() => void (context.now += 5));
  const gate = new LockGate(
    { locksOf: () => table },
    { read: jest.fn(), write: jest.fn(), readRange },
    { queueHeads: () => undefined },
    new RequestPacer({ clock, limits: defaultLimits, defer }),
    (_partition, locks, retry, refuse) => {
      const proceed = () => retry(() => table.release(waiter));
      const waiter: LockTicket = table.request({ locks, takes: false, proceed, refuse });
    },
  );
  const ticket = table.seize({ shared: [], exclusive: ['k'] });
  const query = buildRangeQuery({ start: new Uint8Array(0), end: null }, 10, 'keys');
  for (let left = 20; left > 0; left -= 1)
    gate.delaysRangeRead([{ partition: 0, epoch: 0 }], query, null, () => undefined, 0);
  table.release(ticket);
  steps.shift()?.();
  expect(readRange).toHaveBeenCalledTimes(2);
  while (steps.length > 0) steps.shift()?.();
  expect(readRange).toHaveBeenCalledTimes(20);
});

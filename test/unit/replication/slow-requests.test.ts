/** Tests that a primary spreads requests that are slow to evaluate over event loop iterations. */
import { afterEach, expect, it, jest } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import { toTransactionWrite } from '../../../core/protocol/model/transaction.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';
import { ReplicaStats } from '../../../core/replication/state/replica-stats.js';
import { LockTable } from '../../../core/replication/transactions/lock-table.js';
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
const keyedPut = { ...put('k'), idempotencyKey: 'once' };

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
  ['a plain write', put('k'), 0],
  ['a clock checkpoint', checkpoint, 0],
  ['a write to another partition', keyedPut, 1],
])('%s does not wait for slow writes', (_name, operation, partition) => {
  const { evaluated, write } = createPrimary(10);
  write(count, 5);
  write(operation, 1, partition);
  expect(evaluated()).toBe(2);
});

it('rejects a write that has waited too long, without evaluating it', () => {
  const { a, evaluated, outcomes, write } = createPrimary(10);
  write(keyedPut, 2);
  a.now += defaultLimits.requestDeadlineMs;
  a.endTick();
  expect(evaluated()).toBe(1);
  expect(outcomes).toMatchObject([{ type: 'notApplied', detail: expect.stringContaining('slow_requests') }]);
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
    (_partition, locks, proceed, refuse) => table.request({ locks, takes: false, proceed, refuse }),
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

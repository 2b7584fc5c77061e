/** Tests how a backlog of one client's transactions affects another client on the same partition. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ReplicaStats } from '../../../core/replication/state/replica-stats.js';
import { LockTable, type LockTicket } from '../../../core/replication/transactions/lock-table.js';

function createTable() {
  const steps: (() => void)[] = [];
  const context = { now: 0, limits: defaultLimits, stats: new ReplicaStats() };
  const table = new LockTable(context, (step) => steps.push(step));
  const ignore = () => undefined;
  return {
    lock: (written: string, ...shared: string[]) =>
      table.request({
        locks: { exclusive: [written], shared },
        takes: true,
        proceed: ignore,
        refuse: ignore,
      }),
    wait: (...keys: string[]) =>
      table.request({
        locks: { exclusive: keys, shared: [] },
        takes: false,
        proceed: ignore,
        refuse: ignore,
      }),
    release: (ticket: LockTicket) => {
      table.release(ticket);
      while (steps.length > 0) steps.shift()?.();
    },
  };
}

it('a full lock queue does not delay a transaction on other keys', () => {
  const { lock } = createTable();
  for (let count = 0; count < 1_500; count += 1) lock('a');
  expect([lock('a').state, lock('b').state]).toEqual(['ended', 'held']);
});

it('a writer waits for the earlier transactions that read its key, but not for later ones', () => {
  const { lock, release } = createTable();
  const backlog = Array.from({ length: 300 }, () => lock('a', 'b'));
  const writer = lock('b');
  const later = lock('c', 'b');
  for (const ticket of backlog) {
    expect(writer.state).toBe('waiting');
    release(ticket);
  }
  expect([writer.state, later.state]).toEqual(['held', 'waiting']);
});

it('a woken waiter delays later transactions until it is released, but not earlier ones', () => {
  const { lock, wait, release } = createTable();
  const [holderOfA, holderOfB] = [lock('a'), lock('b')];
  const earlier = lock('a', 'c');
  const waiter = wait('b', 'c');
  const later = lock('b');
  release(holderOfB);
  release(holderOfA);
  expect([earlier.state, waiter.state, later.state]).toEqual(['held', 'woken', 'waiting']);
  release(waiter);
  expect(later.state).toBe('held');
});

/** Tests how queue operations and listings find the keys that cross-partition transactions have locked. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { IndexOverlay } from '../../../core/operations/index-overlay.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import { ReplicaStats } from '../../../core/replication/state/replica-stats.js';
import { locksOfRangeRead, locksOfTransaction } from '../../../core/replication/transactions/lock-set.js';
import { LockTable } from '../../../core/replication/transactions/lock-table.js';
import type { StoredJobs } from '../../../node/ports.js';
import { readQueues } from '../../../node/replica/queue-lookup.js';
import { op } from '../../support/operations.js';

const queue = '{jobs}/';
const idOf = (number: number) => String(number).padStart(16, '0');
const [claim, enqueue, stats] = [op('claim', queue), op('enqueue', queue), op('queueStats', queue)];

/** Creates a primary whose table has the claimed jobs 1 to 500 and the ready job 1,000. */
function createPrimary() {
  const context = { now: 0, limits: defaultLimits, stats: new ReplicaStats() };
  const locks = new LockTable(context, (step) => step());
  const leader = { locks, indexOverlay: new IndexOverlay() };
  const counts = { lookups: 0, lockedKeyReads: 0 };
  const stored: StoredJobs = {
    readyIds: () => [idOf(1_000)],
    lastId: () => idOf(1_000),
    stateOf(_queue, id) {
      counts.lookups += 1;
      return id <= idOf(500) ? 'claimed' : undefined;
    },
    summarize: () => ({ ready: 1, delayed: 0, claimed: 500, oldestReadyAt: 0 }),
  };
  const countReads: ProxyHandler<string[]> = {
    get(target, property): unknown {
      counts.lockedKeyReads += 1;
      return Reflect.get(target, property);
    },
  };
  return {
    counts,
    context,
    locks,
    lock: (...keys: string[]) => locks.seize({ shared: [], exclusive: new Proxy(keys, countReads) }),
    read: (operation: TransactionOperation) => readQueues([operation], stored, leader),
    waits: (operation: TransactionOperation, arrivedAt = 0) => {
      const transaction = { conditions: [], operations: [operation], reads: [] };
      return locks.blocks({ locks: locksOfTransaction(transaction, arrivedAt), takes: false });
    },
  };
}

it('an enqueue follows the locked jobs of its queue until they are released', () => {
  const { lock, locks, read } = createPrimary();
  lock(`${queue}other/${idOf(9_000)}`, queue + idOf(2_000));
  const ticket = lock(queue + idOf(3_000), `${queue}1000000000000005`, queue + idOf(2_500));
  expect(read(enqueue).tail.get(queue)).toBe(3_000);
  locks.release(ticket);
  expect(read(enqueue).tail.get(queue)).toBe(2_000);
});

it('a claim waits only for a job that is being created ahead of the first ready job', () => {
  const { lock, locks, read } = createPrimary();
  const preparedAhead = () => read(claim).head.get(queue)?.preparedAhead;
  lock(queue + idOf(7), queue + idOf(2_000));
  expect(preparedAhead()).toBeUndefined();
  const ticket = lock(queue + idOf(8), queue + idOf(600));
  expect([preparedAhead(), preparedAhead()]).toEqual([queue + idOf(600), queue + idOf(600)]);
  locks.release(ticket);
  expect(preparedAhead()).toBeUndefined();
});

it('a count waits for the earlier writers of its queue and of the dead-letter queue', () => {
  const { context, lock, waits } = createPrimary();
  lock(`${queue}other/${idOf(1)}`, `${queue}settings`);
  expect(waits(stats)).toBe(false);
  context.now = 10;
  lock(`${queue}~dead/${idOf(1)}`);
  expect([waits(stats, 9), waits(stats, 10)]).toEqual([false, true]);
});

it('the work of repeated queue operations does not grow with the number of locked keys', () => {
  const { counts, lock, read, waits } = createPrimary();
  lock(...Array.from({ length: 500 }, (_, at) => queue + idOf(at + 1)));
  counts.lockedKeyReads = 0;
  for (let count = 0; count < 256; count += 1) {
    expect(read(claim).head.get(queue)).toEqual({ job: queue + idOf(1_000), preparedAhead: undefined });
    expect(read(enqueue).tail.get(queue)).toBe(1_000);
    expect(waits(op('queueStats', '{jobs}/other/'))).toBe(false);
  }
  expect(counts).toEqual({ lookups: 500, lockedKeyReads: 0 });
});

it('a listing waits for locked keys in its range, and a repeated check does not read all of them', () => {
  const { counts, lock, locks } = createPrimary();
  const waits = (start: string, end?: string) => {
    const range = { start: Buffer.from(start), end: end === undefined ? null : Buffer.from(end) };
    return locks.blocks({ locks: locksOfRangeRead(range, 0), takes: false });
  };
  lock('f', 'b', 'd');
  expect(waits('a', 'b')).toBe(false);
  counts.lockedKeyReads = 0;
  expect([waits('b', 'c'), waits('c', 'd'), waits('e'), waits('g')]).toEqual([true, false, true, false]);
  expect(counts.lockedKeyReads).toBe(0);
});

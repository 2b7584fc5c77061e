/**
 * Cross-partition transactions in combination with other features, limits and malformed input.
 *
 * @level gate
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import type { PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import {
  resultsOfType,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction-operations.js';
import { encodeTransaction } from '../../../core/protocol/model/transaction.js';
import type { TransactionCommitOrFailure } from '../../../node/service/store-operations.js';
import { op } from '../../support/operations.js';
import { present } from '../../simulation/present.js';
import {
  absent,
  add,
  bytes,
  keyIn,
  put,
  text,
  TransactionCluster,
  type Call,
} from './transaction-cluster.js';

let cluster: TransactionCluster;
/** Keys in the low, the middle and the high partition. */
let [a, m, z] = ['', '', ''];

beforeEach(() => {
  cluster = new TransactionCluster();
  [a, m, z] = [keyIn(cluster.low), keyIn(cluster.middle), keyIn(cluster.high)];
});
afterEach(() => cluster.scenario.end());

/** Returns the keys of the enqueued jobs, and a field of the claimed jobs and returned rows. */
function rowsOf(call: Call<TransactionCommitOrFailure>, field: 'key' | 'value'): string[] {
  const result = cluster.finish(call);
  const results = 'results' in result ? result.results : [];
  const claimed = resultsOfType('claim', results).flatMap(({ job }) => job ?? []);
  const rows = [...claimed, ...('rows' in result ? (result.rows ?? []) : [])];
  return [...resultsOfType('enqueue', results).map(({ job }) => job), ...rows.map((row) => row[field])].map(
    text,
  );
}

const commit = (...operations: TransactionOperation[]) => cluster.finish(cluster.transact({ operations }));

describe('results', () => {
  it('returns the rows of all conditions in request order if one fails, and applies nothing', () => {
    cluster.write(m, 'taken');
    const call = cluster.transact({
      conditions: [z, m, a].map(absent),
      operations: [put(a, 'x'), put(z, 'x')],
    });
    expect(rowsOf(call, 'value')).toEqual(['', 'taken', '']);
    expect(call.result).toMatchObject({ type: 'rejected', cause: 'condition' });
    expect(cluster.values(a, z)).toEqual(['missing', 'missing']);
    expect(cluster.leftovers()).toEqual([]);
  });

  it('reports the first failed operation, whichever partition has it', () => {
    cluster.write(a, 'text');
    const [notNumber, tooHigh] = [add(a, 1), op('increment', z, { by: 2, max: 1 })];
    expect(commit(notNumber, tooHigh)).toMatchObject({ cause: 'notNumber' });
    expect(commit(tooHigh, notNumber)).toMatchObject({ cause: 'outOfBounds' });
  });

  it('scopes an idempotency key to the set of keys, not to the coordinator partition', () => {
    const send = (key: string, by: number) =>
      cluster.transact({ operations: [add(key, by), add(z, by)], idempotencyKey: 'same' }).result;
    expect(send(a, 1)).toMatchObject({ type: 'applied' });
    expect(send(a, 2)).toMatchObject({ reason: 'idempotencyConflict' });
    expect(send(m, 2)).toMatchObject({ type: 'applied', replayed: false });
  });

  it('commits with participants on the worker of the coordinator partition', () => {
    const partitions = [...Array(32).keys()].filter(
      (each) => cluster.primaryId(each) === cluster.primaryId(cluster.high),
    );
    const keys = partitions.map((partition) => keyIn(partition));
    expect(commit(...keys.map((key) => add(key, 7))).type).toBe('applied');
    expect(rowsOf(cluster.transact({ reads: keys.map(bytes) }), 'value')).toEqual(keys.map(() => '7'));
    expect([keys.length > 2, cluster.seen('txnPrepare'), cluster.leftovers()]).toEqual([true, [], []]);
  });

  it('deletes many commit records with one log entry', () => {
    const before = cluster.lastSeq(cluster.high);
    for (let index = 0; index < 20; index += 1)
      cluster.transact({ operations: [add(`${a}${index}`, 1), add(`${z}${index}`, 1)] }, 0);
    expect(cluster.leftovers()).toEqual([]);
    expect(cluster.lastSeq(cluster.high) - before).toBe(21);
  });

  it('completes without an error when the coordinator partition is handed over after the decision', () => {
    const resolves = cluster.hold('txnResolve');
    const call = cluster.transact({ operations: [add(a, 1), add(z, 1)] });
    const before = cluster.primaryId(cluster.high);
    cluster.onPrimary('leave', cluster.high);
    cluster.pass(1_000);
    expect(cluster.primaryId(cluster.high)).not.toBe(before);
    resolves.drop();
    expect(cluster.finish(call)).toMatchObject({ type: 'applied', replayed: false });
    expect(cluster.leftovers()).toEqual([]);
  });
});

describe('TTLs', () => {
  it('expires keys in every partition, and keeps the TTL of an incremented key', () => {
    commit(put(a, '1', 800), op('increment', z, { ttlMs: 800 }));
    commit(add(a, 1), put(m, 'x'), put(z, '5', 'keep'));
    expect(cluster.values(a, z)).toEqual(['2', '5']);
    cluster.pass(900);
    expect(cluster.values(a, m, z)).toEqual(['missing', 'x', 'missing']);
  });

  it('expires a key that transactions keep locked without a gap', () => {
    cluster.local(put(a, '1000', 150));
    const calls = Array.from({ length: 150 }, () =>
      cluster.transact({ operations: [add(a, 1), add(z, 1)] }, 3),
    );
    const last = cluster.finish(present(calls.at(-1)));
    expect(last.type === 'applied' && resultsOfType('increment', last.results)[0]?.value).toBeLessThan(1_000);
  });

  it('expires a continuously locked key while the lock on an expired key is stalled', () => {
    const stalled = keyIn(cluster.low, 'stalled');
    cluster.local(put(stalled, '1', 500));
    const resolves = cluster.hold('txnResolve');
    cluster.transact({ operations: [add(stalled, 1), add(m, 1)] });
    cluster.hold('txnResolve', cluster.low, present(cluster.seen('txnResolve')[0]).message.attempt);
    resolves.drop();
    cluster.pass(3_000);
    cluster.local(put(a, '1000', 150));
    const calls = Array.from({ length: 150 }, () =>
      cluster.transact({ operations: [add(a, 1), add(z, 1)] }, 3),
    );
    const last = cluster.finish(present(calls.at(-1)));
    expect(last.type === 'applied' && resultsOfType('increment', last.results)[0]?.value).toBeLessThan(1_000);
  });

  it('renews a key under a shared lock without waiting', () => {
    cluster.local(put(a, 'x', 5_000));
    cluster.hold('txnVote');
    cluster.transact({ reads: [bytes(a)], operations: [put(z, 'x')] });
    expect(cluster.local(op('renew', a, { ttlMs: 9_000 })).result?.type).toBe('applied');
  });
});

describe('queues', () => {
  it('delivers jobs in order, and lets claims wait for a prepared job', () => {
    const append = (value: string, delayMs = 0) => op('enqueue', a, { value: bytes(value), delayMs });
    const claim = () => cluster.local(op('claim', a, { durationMs: 9_000 }));
    const votes = cluster.hold('txnVote');
    const call = cluster.transact({ operations: [append('delayed', 800), append('first'), put(z, 'x')] });
    const waiting = [claim(), cluster.local(append('second'))] as const;
    expect(waiting.map(({ result }) => result?.type)).toEqual([undefined, 'applied']);
    votes.release();
    expect(rowsOf(waiting[0], 'key')).toEqual(rowsOf(call, 'key').slice(1));
    expect([rowsOf(claim(), 'value'), rowsOf(claim(), 'value')]).toEqual([['second'], []]);
    cluster.pass(900);
    expect(rowsOf(claim(), 'value')).toEqual(['delayed']);
  });

  /** Starts a transaction that stays prepared in the queue's partition until `commit` is called. */
  function prepare(...operations: TransactionOperation[]) {
    const before = cluster.seen('txnVote').length;
    const all = cluster.hold('txnVote');
    const call = cluster.transact({ operations: [...operations, put(`${z}${before}`, 'x')] });
    all.drop();
    const vote = present(cluster.seen('txnVote')[before]);
    return { call, commit: () => cluster.deliver(vote) };
  }

  it('commits a transaction that enqueues while another one is prepared', () => {
    const slow = prepare(op('enqueue', a), op('enqueue', a), op('enqueue', a));
    const fast = cluster.transact({ operations: [op('enqueue', a), put(z, 'x')] });
    expect([slow.call.result, fast.result?.type]).toEqual([undefined, 'applied']);
    const claim = cluster.local(op('claim', a));
    expect(claim).toEqual({});
    slow.commit();
    const jobs = [...rowsOf(slow.call, 'key'), ...rowsOf(fast, 'key')];
    expect([jobs.toSorted(), rowsOf(claim, 'key')]).toEqual([jobs, jobs.slice(0, 1)]);
  });

  it('serves claims and statistics while overlapping transactions keep enqueuing', () => {
    let open = prepare(op('enqueue', a));
    for (let round = 0; round < 3; round += 1) {
      const calls = (['claim', 'claim', 'queueStats'] as const).map((type) => cluster.local(op(type, a)));
      const next = prepare(op('enqueue', a));
      expect(calls).toEqual([{}, {}, {}]);
      open.commit();
      cluster.pass(100);
      expect(calls.map(({ result }) => result?.type)).toEqual(['applied', 'unchanged', 'unchanged']);
      open = next;
    }
  });

  it('lets a claim wait for a lock on its job, but not on other jobs', () => {
    const jobs = [1, 2, 3, 4].flatMap(() => rowsOf(cluster.local(op('enqueue', a)), 'key'));
    const [claimed = '', second, canceled = '', last] = jobs;
    cluster.local(op('claim', a));
    const open = prepare(op('delete', claimed), op('delete', canceled), op('enqueue', a));
    const claims = [cluster.local(op('claim', a)), cluster.local(op('claim', a))];
    expect(claims.map(({ result }) => result?.type)).toEqual(['applied', undefined]);
    open.commit();
    expect(claims.flatMap((call) => rowsOf(call, 'key'))).toEqual([second, last]);
  });

  it('does not give a job a key that a transaction has locked', () => {
    const [first = ''] = rowsOf(cluster.local(op('enqueue', a)), 'key');
    // The intent takes one log position, so the next job has the number 3.
    const predicted = first.replace('1.', '3.');
    cluster.hold('txnVote');
    cluster.transact({ conditions: [absent(predicted)], operations: [put(z, 'x')] });
    expect(rowsOf(cluster.local(op('enqueue', a)), 'key')).toEqual([expect.stringContaining('4.')]);
  });
});

describe('listings and watches', () => {
  it('merges locked and unlocked partitions, and shows no internal rows', () => {
    const others = [...Array(32).keys()].map((partition) => keyIn(partition, 'other'));
    commit(...others.map((key) => put(key, 'x')));
    const resolves = cluster.hold('txnResolve');
    cluster.transact({ operations: [put(a, 'x'), put(m, 'x'), put(z, 'x')] });
    const listings = [
      cluster.list(''),
      cluster.list('', 'values'),
      cluster.list('', 'count'),
      cluster.list('', 'keys', 20),
    ];
    resolves.release();
    const all = [...others, a, m, z].sort();
    expect(listings.map((call) => cluster.finish(call))).toEqual([all, all, 35, all.slice(0, 20)]);
  });

  it('does not block other keys behind a listing that waits for a stalled lock', () => {
    const resolves = cluster.hold('txnResolve');
    cluster.transact({ operations: [put(a, 'x'), put(z, 'x')] });
    cluster.pass(700);
    const listing = cluster.list('');
    cluster.transact({ operations: [put(`${a}2`, 'x'), put(`${z}2`, 'x')] });
    expect([listing, cluster.values(`${z}2`)]).toEqual([{}, ['x']]);
    resolves.release();
    expect(cluster.finish(listing)).toContain(a);
  });

  it('completes a listing although slow transactions overlap without a gap', () => {
    const resolves = cluster.hold('txnResolve');
    cluster.transact({ operations: [put(a, 'x'), put(z, 'x')] });
    const first = cluster.seen('txnResolve');
    cluster.pass(700);
    const listing = cluster.list('');
    cluster.transact({ operations: [put(`${a}2`, 'x'), put(`${z}2`, 'x')] });
    expect(listing).toEqual({});
    for (const resolve of first) cluster.deliver(resolve);
    cluster.pass(60);
    expect(listing.result).toEqual(expect.arrayContaining([a, z]));
    resolves.release();
  });

  it('lets a plain write through between snapshots that overlap without a gap', () => {
    const snapshot = () => cluster.transact({ reads: [bytes(a), bytes(z)] }, 0.2);
    for (let count = 0; count < 30; count += 1) snapshot();
    const write = cluster.write(a, 'x', 0);
    for (let count = 0; count < 200; count += 1) snapshot();
    expect(write.result?.type).toBe('applied');
  });

  it('reports only the committed changes of data keys to a watcher', () => {
    const events: string[] = [];
    const request = {
      watched: [{ text: '', isPrefix: true }],
      partitions: [cluster.low, cluster.high],
      since: null,
    };
    cluster.start(({ gateway }) => {
      const watch = gateway.watch(request, {
        changes: (changes) => events.push(...changes.map(({ kind, key }) => `${kind} ${text(key)}`)) >= 0,
        live: () => true,
        gone: () => undefined,
        ended: () => undefined,
      });
      watch.start();
    });
    commit(put(a, 'x'), op('increment', z, { by: 2, max: 1 }));
    commit(put(a, 'x'), put(z, 'x'));
    cluster.pass(1_500);
    expect(events.sort()).toEqual([`put ${a}`, `put ${z}`].sort());
  });
});

describe('limits', () => {
  it('returns large values from several participants', () => {
    const value = 'x'.repeat(70_000);
    for (const key of [a, m]) cluster.finish(cluster.write(key, value));
    const lengths = rowsOf(cluster.transact({ reads: [m, z, a].map(bytes) }), 'value').map(
      ({ length }) => length,
    );
    expect(lengths).toEqual([70_000, 0, 70_000]);
    expect(cluster.count(({ aborts }) => aborts.large_result)).toBe(1);
  });

  it.each([
    ['many partitions', 60, 1],
    ['large values', 3, 70_000],
  ])('commits other transactions while some that read %s wait for a lock', (_title, waiters, length) => {
    const keysNamed = (name: string) => [...Array(32).keys()].map((partition) => keyIn(partition, name));
    const [first, last] = [keyIn(0), keyIn(31)];
    const [hot, other] = [keyIn(1), keysNamed('other')];
    cluster.finish(cluster.write(first, 'x'.repeat(length)));
    cluster.hold('txnResolve', 1);
    cluster.transact({ operations: [put(hot, 'x'), put(last, 'x')] });
    const reads = (length === 1 ? keysNamed('key') : [first, hot, last]).map(bytes);
    const waiting = Array.from({ length: waiters }, () => cluster.transact({ reads }, 3));
    cluster.pass(100);
    const snapshot = cluster.transact({ reads: other.map(bytes) });
    expect([snapshot.result?.type, waiting.flatMap(({ result }) => result ?? [])]).toEqual(['unchanged', []]);
  });

  it('keeps committing when transactions on the same keys arrive faster than they can commit', () => {
    const operations = [...Array(32).keys()].map((partition) => put(keyIn(partition), 'x'));
    const calls: Call<TransactionCommitOrFailure>[] = [];
    const commitsAfter = (arrivals: number) => {
      for (let count = 0; count < arrivals; count += 1) calls.push(cluster.transact({ operations }, 10));
      return calls.filter(({ result }) => result?.type === 'applied').length;
    };
    const beforeTimeouts = commitsAfter(180);
    expect(commitsAfter(100) - beforeTimeouts).toBeGreaterThan(4);
  });

  it('explains why a transaction is too large if its keys count twice', () => {
    const keys = Array.from({ length: 500 }, (_, index) => String(index).padEnd(900, 'x'));
    const operations = keys.map((key) => put(key, 'x'.repeat(500)));
    expect(() => cluster.encode({ conditions: keys.map(absent), operations })).toThrow(
      /has \d+ bytes, the limit is 1056768; .* conditions/,
    );
  });

  it('commits 1,000 operations that each set a deadline too', () => {
    const jobs = Array.from({ length: 999 }, () => op('enqueue', a, { delayMs: 60_000 }));
    expect(rowsOf(cluster.transact({ operations: [...jobs, put(z, 'x')] }), 'key')).toHaveLength(999);
    expect(cluster.finish(cluster.list(a, 'count'))).toBe(999);
  });

  it('rejects a request as overloaded when the lock queue is full', () => {
    cluster.hold('txnVote');
    cluster.transact({ operations: [put(a, 'x'), put(z, 'x')] });
    const writes = Array.from({ length: 1_025 }, () => cluster.write(a, 'y', 0));
    cluster.pass(50);
    expect(writes.flatMap(({ result }) => result ?? [])).toMatchObject([{ reason: 'overloaded' }]);
  });

  it('reports that nothing was applied if a participant cannot commit its intent', () => {
    const commits = cluster.hold('ack', cluster.low);
    expect(commit(put(a, 'x'), put(z, 'x'))).toMatchObject({ type: 'notApplied', reason: 'blocked' });
    commits.release();
    expect(cluster.values(a, z)).toEqual(['missing', 'missing']);
    expect(cluster.leftovers()).toEqual([]);
  });
});

describe('a prepare from a faulty peer', () => {
  const partOf = (...operations: TransactionOperation[]) => ({
    part: encodeTransaction({ conditions: [], operations, reads: [] }),
  });

  it.each<[string, () => Partial<PeerMessageOf<'txnPrepare'>>]>([
    ['undecodable bytes', () => ({ part: bytes('garbage') })],
    ['a key of another partition', () => partOf(op('enqueue', z))],
    ['an internal key', () => partOf(put(`\0i${a}`, 'x'))],
    ['a key that is written twice', () => partOf(put(a, 'x'), put(a, 'y'))],
    ['an operation that only one partition can perform', () => partOf(op('claim', a))],
    ['writes in a read-only transaction', () => ({ isReadOnly: true })],
    ['a coordinator partition that does not exist', () => ({ attempt: '999-1-1' })],
  ])('is refused for %s, and writes nothing', (_title, fields) => {
    const flags = { waits: true, isReadOnly: false, allowsLargeVote: false, wantsConditionRows: true };
    const subject = { attempt: `${cluster.high}-1-1`, partition: cluster.low };
    const message = {
      type: 'txnPrepare',
      ...subject,
      ...flags,
      ...partOf(put(a, 'x')),
      ...fields(),
    } as const;
    cluster.deliver({ from: cluster.primaryId(cluster.high), to: cluster.primaryId(cluster.low), message });
    cluster.pass(50);
    expect(cluster.seen('txnRefusal')).toMatchObject([
      { message: { detail: 'the transaction is malformed' } },
    ]);
    expect(cluster.lastSeq(cluster.low)).toBe(0);
  });
});

/** Renewals and the expiry sweeper on a primary whose table lags behind its log. */
import { afterEach, describe, expect, it } from '@jest/globals';
import { setThresholds } from '../../../core/performance-thresholds.js';
import { ExpirySweeper } from '../../../node/cluster/expiry/expiry-sweeper.js';
import { extractChanges } from '../../../node/cluster/watch/change.js';
import { op } from '../../support/operations.js';
import { put } from './harness.js';
import { name, Queue, textOf } from './queue-primary.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';
import { unpackRows } from '../../../core/protocol/wire/packed-rows.js';
import { nextBatchLimit } from '../../../core/replication/table/batch-size.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';

afterEach(() => setThresholds());

class Primary extends Queue {
  readonly sweeper = new ExpirySweeper('a', { now: () => this.a.now, wall: () => 0 }, this.a.worker);

  set(key: string, ttlMs?: number, value = new Uint8Array(1)): void {
    this.a.worker.write(0, 0, { ...put(key), value, ttlMs }, () => undefined);
    this.commit();
  }

  /** Advances the log time without applying entries, and lets the sweeper finish. */
  sweepAfter(ms: number): void {
    this.a.replica.logTimeAtZero += ms;
    this.sweeper.ringChanged();
    for (let tick = 0; tick < 12; tick += 1) {
      this.a.now += 20;
      this.sweeper.tick();
      this.commit();
    }
  }

  applyAll(): void {
    while (this.a.replica.log.appliedSeq < this.a.replica.log.lastSeq) this.apply();
  }

  /** Returns the expiry time of each key according to a listing. */
  list(): Record<string, number | undefined> {
    const found: Record<string, number | undefined> = {};
    const read = buildRangeQuery({ start: Uint8Array.of(0), end: null }, 100, 'keys');
    const now = this.a.worker.logTime(0) ?? 0;
    this.a.worker.readRange([{ partition: 0, epoch: 0 }], read, (outcome) => {
      if (outcome.type !== 'found') throw new Error(outcome.detail);
      for (const { key, ttlMs } of unpackRows(outcome))
        found[textOf(key)] = ttlMs === null ? undefined : now + ttlMs;
    });
    this.commit();
    return found;
  }
}

describe.each<[string, (primary: Primary) => void]>([
  ['only in the log', () => undefined],
  ['applied', (primary) => primary.applyAll()],
  ['inherited by a new primary', (primary) => primary.lead()],
])('entries that are %s', (_state, settle) => {
  it('determine which keys expire', () => {
    setThresholds({ expiredKeysPerWrite: 2 });
    const primary = new Primary();
    primary.sweepAfter(0);
    for (const key of ['overwritten', 'renewed', 'x', 'y', 'z']) primary.set(key, 100_000);
    primary.applyAll();
    primary.set('overwritten');
    primary.set('new', 20_000);
    primary.do(op('renew', 'renewed', { ttlMs: 130_000 }));
    settle(primary);
    primary.sweepAfter(21_000);
    expect(Object.keys(primary.list())).toEqual(['overwritten', 'renewed', 'x', 'y', 'z']);
    primary.sweepAfter(80_000);
    expect(Object.keys(primary.list())).toEqual(['overwritten', 'renewed']);
    primary.sweepAfter(30_000);
    expect(Object.keys(primary.list())).toEqual(['overwritten']);
  });

  it('determine how many large jobs are released at a time', () => {
    const primary = new Primary();
    for (let job = 0; job < 30; job += 1)
      primary.do(op('enqueue', name, { value: new Uint8Array(250_000), delayMs: 100_000 }));
    settle(primary);
    primary.a.replica.logTimeAtZero += 101_000;
    primary.sweeper.ringChanged();
    primary.sweeper.tick();
    expect(primary.stats()).toMatchObject({ ready: 4, delayed: 26 });
    primary.sweepAfter(0);
    expect(primary.stats()).toMatchObject({ ready: 30, delayed: 0 });
  });

  it('determine the expiry time that reads and listings return', () => {
    const primary = new Primary();
    for (const key of ['a', 'b']) primary.set(key, 100_000);
    primary.applyAll();
    primary.a.read('a');
    const now = primary.a.worker.logTime(0) ?? 0;
    for (const key of ['a', 'b']) primary.do(op('renew', key, { ttlMs: 200_000 }));
    primary.do(op('renew', 'a', { ttlMs: 150_000 }));
    primary.set('b', 50_000);
    settle(primary);
    expect(primary.list()).toEqual({ a: now + 200_000, b: now + 50_000 });
    expect(primary.a.read('a')).toMatchObject([
      { row: { version: { seq: 1 }, metadata: { expiresAt: now + 200_000 } } },
    ]);
  });
});

it('the entry of a renewal has no value and no event for watchers', () => {
  const primary = new Primary();
  primary.set('a', 1_000, new Uint8Array(100_000));
  primary.do(op('renew', 'a', { ttlMs: 2_000 }));
  const entry = primary.a.replica.log.unappliedAt(2);
  expect(entry.bytes.length).toBeLessThan(200);
  expect(extractChanges(entry, () => true)).toEqual([]);
});

it('the removal of many keys pauses while the table lags behind', () => {
  const primary = new Primary();
  const { rows, replica } = primary.a;
  const row = { version: { epoch: 1, seq: 1 }, contentType: '', value: new Uint8Array(0) };
  for (let key = 0; key < 3_000; key += 1) rows.set(String(key), { ...row, metadata: createMetadata(1) });
  primary.set('unapplied');
  primary.sweepAfter(10_000);
  const { lastSeq } = replica.log;
  primary.sweepAfter(0);
  expect(replica.log.lastSeq).toBe(lastSeq);
  primary.applyAll();
  primary.sweepAfter(0);
  primary.applyAll();
  expect([...rows.keys()]).toEqual(['unapplied']);
});

it('a batch for the table is limited by its number of changes', () => {
  const primary = new Primary();
  const puts = Array.from({ length: 1_000 }, (_, key) => op('put', String(key)));
  for (let entry = 0; entry < 41; entry += 1) primary.transact(puts);
  primary.applyAll();
  expect(primary.a.transactions).toEqual([1, 2, 4, 8, 16, 10]);
});

it.each([
  { after: 'a fast batch', changes: 40_000, elapsedMs: 0, expected: 40_000 },
  { after: 'a slow batch', changes: 40_000, elapsedMs: 2_500, expected: 16_000 },
  { after: 'a stall', changes: 40_000, elapsedMs: 60_000, expected: 1_000 },
  { after: 'a small batch', changes: 100, elapsedMs: 1, expected: 20_000 },
])('the limit of a batch is $expected changes after $after', ({ changes, elapsedMs, expected }) => {
  expect(nextBatchLimit(40_000, changes, elapsedMs)).toBe(expected);
});

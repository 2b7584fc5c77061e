/** Checks that the primary's row cache is consistent with the table and bounded in size. */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { Row } from '../../../core/protocol/model/operation.js';
import { RowCache } from '../../../core/replication/state/row-cache.js';
import { put, ScriptedWorker } from './harness.js';

const epoch = 2;

/** Makes pending writes durable locally and on follower `b`, then applies them to the table. */
function commit(a: ScriptedWorker): void {
  a.settle();
  a.from('b', a.ackMessage(epoch, a.replica.log.lastSeq));
  applied(a);
}

function applied(a: ScriptedWorker): void {
  a.pass(defaultLimits.tickIntervalMs);
  a.settle();
  a.pass(defaultLimits.tickIntervalMs);
}

function primary(): ScriptedWorker {
  const a = new ScriptedWorker();
  a.serve(epoch);
  return a;
}

describe('a primary', () => {
  it('looks up an uncached key in the table only once', () => {
    const a = primary();
    expect(a.read('k')).toMatchObject([{ type: 'missing' }]);
    expect(a.lookups).toBe(1);
    expect(a.read('k')).toMatchObject([{ type: 'missing' }]);
    expect(a.lookups).toBe(1);
  });

  it('needs no table lookup to know that a key exists if it has just written that key', () => {
    const a = primary();
    const first = a.write('k');
    const second = a.write('k');
    commit(a);
    const third = a.write('k');
    commit(a);
    expect([first, second, third].flat()).toMatchObject([
      { type: 'applied', created: true },
      { type: 'applied', created: false },
      { type: 'applied', created: false },
    ]);
    expect(a.lookups).toBe(1);
  });

  it('serves a previously read key from the cache, with its latest value', () => {
    const a = primary();
    a.write('k');
    commit(a);
    expect(a.read('k')).toMatchObject([{ type: 'found', row: { version: { epoch, seq: 1 } } }]);
    const requested = a.lookups;
    expect(a.read('k')).toMatchObject([{ type: 'found', row: { version: { epoch, seq: 1 } } }]);
    a.write('k');
    commit(a);
    expect(a.read('k')).toMatchObject([{ type: 'found', row: { version: { epoch, seq: 2 } } }]);
    expect(a.lookups).toBe(requested);
  });

  it('returns the last committed value of a key while a newer write is uncommitted', () => {
    const a = primary();
    a.write('k');
    commit(a);
    expect(a.read('k')).toMatchObject([{ row: { version: { seq: 1 } } }]);
    a.write('k');
    a.settle();
    a.from('b', a.ackMessage(epoch, 2));
    a.write('k');
    a.settle();
    applied(a);
    expect(a.replica.log).toMatchObject({ appliedSeq: 2, lastSeq: 3 });
    const outcomes: unknown[] = [];
    const key = new TextEncoder().encode('k');
    const operation = { key, consistency: 'linearizable', minVersion: null, headOnly: false } as const;
    a.worker.read(0, 0, operation, (outcome) => outcomes.push(outcome));
    a.endTick();
    const round = a.take('b', 'append').at(-1)?.round ?? 0;
    a.from('b', a.ackMessage(epoch, 2, round));
    expect(outcomes).toMatchObject([{ type: 'found', row: { version: { epoch, seq: 2 } } }]);
  });

  it('starts each epoch with an empty cache', () => {
    const a = primary();
    a.read('k');
    a.serve(epoch + 1);
    const requested = a.lookups;
    a.worker.write(0, 0, put('k'), () => undefined);
    expect(a.lookups).toBe(requested + 1);
  });
});

describe('RowCache', () => {
  const row = (bytes: number, seq = 1): Row => ({
    version: { epoch: 1, seq },
    contentType: '',
    value: new Uint8Array(bytes),
  });

  it('evicts the oldest rows when it is full', () => {
    const known = new RowCache(20_000);
    const generation = known.newGeneration();
    const keys = Array.from({ length: 50 }, (_, index) => `key${index}`);
    for (const key of keys) known.read(generation, key, row(1_000));
    const held = keys.filter((key) => known.get(generation, key) !== undefined);
    expect(held).toEqual(keys.slice(-held.length));
    expect(held.length).toBeGreaterThan(2);
    expect(held.length * 1_000).toBeLessThan(10_000);
  });

  it('never returns an outdated version of a key after a newer one was applied, even during eviction', () => {
    const known = new RowCache(20_000);
    const generation = known.newGeneration();
    known.read(generation, 'k', row(1_000));
    for (const key of ['a', 'b', 'c']) known.read(generation, key, row(1_000));
    known.applied(generation, 'k', { epoch: 1, seq: 9 }, () => row(10, 9));
    expect(known.get(generation, 'k')).toMatchObject({ version: { seq: 9 }, row: { value: { length: 10 } } });
    for (const key of ['d', 'e', 'f']) known.read(generation, key, row(1_000));
    expect(known.get(generation, 'k')?.version).toEqual({ epoch: 1, seq: 9 });
    // Once the row has been evicted, the version cache must still have the latest version.
    for (const key of ['g', 'h', 'i', 'j', 'l', 'm', 'n', 'o']) known.read(generation, key, row(1_000));
    expect(known.get(generation, 'k')).toEqual({ version: { epoch: 1, seq: 9 }, row: null });
  });

  it('stores the version number of a large value, but not the value itself', () => {
    const known = new RowCache(20_000);
    const generation = known.newGeneration();
    known.read(generation, 'k', row(3_000));
    expect(known.get(generation, 'k')).toEqual({ version: { epoch: 1, seq: 1 }, row: null });
  });

  it('does not return a row that was cached under a different generation number', () => {
    const known = new RowCache(20_000);
    const first = known.newGeneration();
    known.read(first, 'k', row(1));
    expect(known.get(known.newGeneration(), 'k')).toBeUndefined();
    expect(known.get(first, 'k')?.row?.value.length).toBe(1);
  });

  it('stores a newly written value only if its key has been read before', () => {
    const known = new RowCache(20_000);
    const generation = known.newGeneration();
    const version = { epoch: 1, seq: 2 };
    known.applied(generation, 'written', version, () => row(1));
    expect(known.get(generation, 'written')).toEqual({ version, row: null });
    known.read(generation, 'read', row(1));
    known.applied(generation, 'read', version, () => row(2, 2));
    expect(known.get(generation, 'read')).toMatchObject({ version, row: { value: new Uint8Array(2) } });
    known.applied(generation, 'read', null, () => row(3));
    expect(known.get(generation, 'read')).toEqual({ version: null, row: null });
  });

  it('still returns the version number of a key after its value has been evicted', () => {
    const known = new RowCache(20_000);
    const generation = known.newGeneration();
    known.applied(generation, 'k', { epoch: 1, seq: 1 }, () => row(1));
    known.read(generation, 'k', row(1));
    known.applied(generation, 'k', { epoch: 1, seq: 2 }, () => row(1, 2));
    for (let index = 0; index < 50; index += 1) known.read(generation, `other${index}`, row(1_000));
    expect(known.get(generation, 'k')).toEqual({ version: { epoch: 1, seq: 2 }, row: null });
  });
});

/** Tests the restore checker on handwritten states. An error that it missed would let a bad backup pass. */
import { describe, expect, it } from '@jest/globals';
import type { HistoryCall } from '../simulation/checkers/history.js';
import { checkRestoredState, type Restored } from './restored-state.js';

let id = 0;

function put(key: string, value: string, from: number, to: number, seq: number, epoch = 1): HistoryCall {
  const shared = { id: (id += 1), kind: 'put', key, value, partition: 0, idempotencyKey: '' } as const;
  const precondition = { type: 'none', versions: null } as const;
  const result = { type: 'applied', version: { epoch, seq }, created: false } as const;
  return { ...shared, precondition, invokedAt: from, returnedAt: to, result };
}

function timedOut(key: string, value: string, from: number): HistoryCall {
  return { ...put(key, value, from, Infinity, 0), result: { type: 'unknown' } } as HistoryCall;
}

function rejected(key: string, value: string, from: number): HistoryCall {
  return { ...put(key, value, from, from + 5, 0), result: { type: 'notApplied' } } as HistoryCall;
}

function read(key: string, value: string, at: number, seq: number): HistoryCall {
  return {
    ...{ id: (id += 1), kind: 'read', key, partition: 0, consistency: 'linearizable', minVersion: null },
    ...{ invokedAt: at, returnedAt: at + 5, result: { type: 'found', version: { epoch: 1, seq }, value } },
  };
}

/** Alternating writes to two keys. The last minute starts at 40,000 ms. */
const before = [
  put('a', 'a1', 0, 10, 1),
  put('b', 'b1', 20, 30, 2),
  put('a', 'a2', 50_000, 50_010, 3),
  put('b', 'b2', 60_000, 60_010, 4),
  put('a', 'a3', 99_990, 100_000, 5),
];
const whole: Restored = {
  before,
  settled: new Map([['old', 'kept']]),
  found: foundWith({}),
  after: [put('a', 'a4', 200_000, 200_010, 1, 2)],
  lossMsMax: 60_000,
};

function check(changed: Partial<Restored>) {
  return checkRestoredState({ ...whole, ...changed });
}

function foundWith(values: Record<string, string>): Restored['found'] {
  const all = Object.entries({ a: 'a2', b: 'b1', old: 'kept', ...values });
  return all.map(([key, value]) => ({ key, value, version: { epoch: 2, seq: 0 } }));
}

describe('the checker that compares restored data with the history of writes', () => {
  it('tolerates the loss of the most recent writes, and reports how many were lost', () => {
    expect(check({})).toEqual({ lostMs: 39_990, lostWrites: 2, problems: [] });
  });

  it('reports no loss when all writes are present', () => {
    const found = foundWith({ a: 'a3', b: 'b2' });
    expect(check({ found })).toEqual({ lostMs: 0, lostWrites: 0, problems: [] });
  });

  it('detects a missing write that is older than the allowed loss window', () => {
    const { problems } = check({ lossMsMax: 30_000 });
    expect(problems).toEqual([
      expect.stringContaining('lost despite being older than the recovery point objective: b = b2 (1-4)'),
    ]);
  });

  it('detects missing or changed keys that were written before the backup', () => {
    const found = whole.found.filter(({ key }) => key !== 'old');
    expect(check({ found }).problems).toEqual(['missing although written before the backup: old']);
    expect(check({ found: foundWith({ old: 'x' }) }).problems.join()).toContain('old = x, not kept');
  });

  it('reports an inconsistent restore if a write is missing although a later write was restored', () => {
    const { problems } = check({ found: foundWith({ a: 'a1', b: 'b2' }) });
    expect(problems).toEqual([expect.stringContaining('not a consistent cut: a = a2 (1-3) is gone, and b2')]);
  });

  it('reports an inconsistency if the restored data contains a later write but lacks an earlier one that a client had read', () => {
    const calls = [before[0], before[1], timedOut('a', 'a2', 50_000), read('a', 'a2', 55_000, 3)];
    const rest = [before[3], before[4]];
    const history = [...calls, ...rest].filter((call) => call !== undefined);
    const { problems } = check({ before: history, found: foundWith({ a: 'a1', b: 'b2' }) });
    expect(problems).toEqual([expect.stringContaining('not a consistent cut: a = a2')]);
  });

  it('allows a timed-out write in the restored data, unless an earlier acknowledged write is missing', () => {
    const history = [...before, timedOut('c', 'c1', 70_000)];
    const found = foundWith({ b: 'b2', c: 'c1' });
    expect(check({ before: history, found }).problems).toEqual([]);
    const torn = foundWith({ c: 'c1' });
    expect(check({ before: history, found: torn }).problems.join()).toContain('b = b2 (1-4) is gone, and c1');
  });

  it('detects values that were never written, were rejected, or belong to another key', () => {
    const history = [...before, rejected('b', 'b3', 70_000)];
    for (const b of ['x', 'b3', 'a1']) {
      const { problems } = check({ before: history, found: foundWith({ b }) });
      expect(problems).toEqual([`never written: b = ${b}`]);
    }
  });

  it('detects a key that is listed twice', () => {
    expect(check({ found: [...whole.found, ...whole.found.slice(0, 1)] }).problems).toEqual([
      'returned twice: a',
    ]);
  });

  it('detects that a version number from before the restore is reused after it', () => {
    for (const seq of [4, 5]) {
      const { problems } = check({ after: [put('b', 'b4', 200_000, 200_010, seq)] });
      expect(problems).toEqual([`reused version: b has 1-${seq} after 1-5`]);
    }
    const found = whole.found.map((row) => ({ ...row, version: { epoch: 1, seq: 5 } }));
    expect(check({ found }).problems).toEqual(['reused version: a has 1-5 after 1-5, and 2 more']);
  });

  it('fails when the history has too little data to check', () => {
    expect(check({ after: [] }).problems).toEqual(['no version was seen after the restore']);
    expect(check({ lossMsMax: 200_000 }).problems).toEqual(['no write is old enough to be checked']);
  });
});

/** @level gate */
import { describe, expect, it } from '@jest/globals';
import { createLogger } from '../../../platform/logger.js';
import {
  describeMiss,
  isLinearizable,
  summarizePath,
  type Call,
} from '../../../tools/bench/faults/analysis.js';
import { faultTable, type TrialResult } from '../../../tools/bench/faults/results.js';
import { times } from '../../../tools/bench/harness/indexing.js';
import { hasMissedTarget } from '../../../tools/bench/report/table.js';
import { parseEvictions } from '../../../tools/bench/systems/kvorum.js';
import type { HistoryCall } from '../../simulation/checkers/history.js';
import { checkBySearch } from '../../simulation/checkers/linearization-search.js';

function call(kind: Call['kind'], value: string | null, startMs: number, endMs: number): Call {
  return { path: 'Service', key: 'a', kind, value, startMs, endMs };
}

function toHistoryCall({ kind, key, value, startMs, endMs }: Call, id: number): HistoryCall {
  const shared = { id, key, partition: 0, invokedAt: startMs, returnedAt: endMs };
  const version = { epoch: 1, seq: Number(value) };
  if (kind === 'get') {
    const read = { ...shared, kind: 'read', consistency: 'linearizable', minVersion: null } as const;
    if (endMs === Infinity) return { ...read, result: { type: 'failed' } };
    return { ...read, result: value === null ? { type: 'missing' } : { type: 'found', version, value } };
  }
  const precondition = { type: 'none', versions: null } as const;
  const write = { ...shared, kind, value: String(value), precondition, idempotencyKey: '' };
  return { ...write, result: endMs === Infinity ? { type: 'unknown' } : { type: 'applied', version } };
}

/** Summarizes a fault of 12 s, during which all reads are fast and writes have the given latency. */
function summarize(writeMs: (startMs: number) => number) {
  const calls = times(140, (index) => index * 100 - 2_000).flatMap((at) => [
    call('put', '', at, at + (at < 0 ? 1 : writeMs(at))),
    call('get', '', at, at + 1),
  ]);
  return summarizePath(calls, 'Service', 12_000);
}

describe('the recovery target', () => {
  it('accepts an outage of 3 s', () => {
    const result = summarize((at) => (at < 3_000 ? Infinity : 1));
    expect(result).toMatchObject({ outageMs: 3_001, timeline: '555.........' });
    expect(describeMiss(result)).toBeNull();
  });

  it.each<[string, (at: number) => number, RegExp]>([
    ['a long write outage, although reads succeed', (at) => (at <= 5_000 ? Infinity : 1), /^5.1 s/],
    ['occasional late responses', (at) => (at % 1_000 === 0 ? 1_001 : 1), /^5.0% fail/],
    ['slow writes', () => 200, /^p90/],
  ])('rejects %s', (_name, writeMs, miss) => {
    expect(describeMiss(summarize(writeMs))).toMatch(miss);
  });
});

it.each<[string, (string | null)[], boolean]>([
  ['a failed write that is never applied', ['1', '1'], true],
  ['a failed write that is applied late', ['1', '2'], true],
  ['a stale read', ['2', '1'], false],
  ['a lost write', [null], false],
  ['a value that was never written', ['3'], false],
])('the history check classifies %s', (_name, values, expected) => {
  const before = [call('put', '1', 0, 1), call('put', '2', 2, Infinity), call('get', null, 3, Infinity)];
  const reads = values.map((value, index) => call('get', value, 10 + 2 * index, 11 + 2 * index));
  expect(isLinearizable([...before, ...reads])).toBe(expected);
});

it("the history check agrees with the simulation's checker on random histories", () => {
  let seed = 1;
  const random = (count: number) => (seed = (seed * 48_271) % 2_147_483_647) % count;
  const verdicts = times(2_000, () => {
    const calls = times(6, (index) => {
      const startMs = random(10) + index;
      const endMs = random(5) === 0 ? Infinity : startMs + random(8);
      const value = ['0', '1', '2'][index < 3 ? index : random(4)] ?? null;
      return call(index < 3 ? 'put' : 'get', value, startMs, endMs);
    });
    const verdict = checkBySearch(calls.map(toHistoryCall)) === undefined;
    expect(isLinearizable(calls)).toBe(verdict);
    return verdict;
  });
  expect(new Set(verdicts).size).toBe(2);
});

describe('the fault table', () => {
  const trial = { system: 'kvorum', fault: 'crash', run: 1 } as const;
  const observed = { startedAt: '', victim: 'w', isLinearizable: true, stateChanges: [], evictions: [] };
  const good = { ...trial, ...observed, paths: [summarize(() => 1)] };
  const slow = { ...good, paths: [summarize(() => 200)] };

  it.each<[string, TrialResult, boolean]>([
    ['a miss in one run', slow, true],
    ['a miss of etcd', { ...slow, system: 'etcd' }, false],
    ['a history that is not linearizable', { ...good, isLinearizable: false }, true],
    ['an inconclusive run', { ...trial, inconclusive: 'stalled' }, true],
    ['a slow control', { ...slow, fault: 'all-disks-200ms' }, false],
    ['an eviction in a control', { ...good, fault: 'none', evictions: ['w'] }, true],
  ])('determines the exit code after %s', (_name, result, isMissed) => {
    expect(hasMissedTarget([faultTable([good, result])])).toBe(isMissed);
  });
});

it('the benchmarks find evictions in a controller log', () => {
  let log = '';
  const logger = createLogger({ level: 'info', format: 'json', fields: {}, write: (line) => (log += line) });
  logger.warn('degraded', { event: 'worker_degraded', worker: 'w', suspect: 'disk' });
  logger.info('restored', { event: 'worker_restored', worker: 'w' });
  expect(parseEvictions(log)).toMatchObject([{ worker: 'w', suspect: 'disk' }]);
});

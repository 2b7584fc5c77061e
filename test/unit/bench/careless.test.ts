/** Tests the pass criteria of the benchmark with misbehaving clients. */
import { describe, expect, it } from '@jest/globals';
import { memoryLimitBytes } from '../../../bench/careless/cluster-watch.js';
import { judgeCareless } from '../../../bench/careless/present.js';
import type { CarelessRun, Phase } from '../../../bench/careless/run.js';
import { nothingSeen } from '../../../bench/careless/steady-client.js';

const memoryBytes = 1_000;

function phase(millis: number, failures: [string, number][] = []): Phase {
  const seen = nothingSeen();
  for (let count = 0; count < 100; count += 1) seen.latencies.add(millis);
  for (const [status, count] of failures) seen.failures.set(status, count);
  return { seen, busy: 0.9, answers: {} };
}

function broken(changed: Partial<CarelessRun['harm']>, careless = phase(29), ordinary = phase(10)): string[] {
  const none = { failedOver: 0, streamsEnded: new Map([['replaced', 1]]), restarted: [] };
  const harm = { ...none, peakBytes: [{ id: 'a', bytes: memoryBytes }], ...changed };
  return judgeCareless({ careless, ordinary, harm }, memoryBytes)
    .filter(({ holds }) => !holds)
    .map(({ what }) => what);
}

describe('the benchmark with misbehaving clients', () => {
  it('passes if other clients are moderately slower or receive 429', () => {
    expect(broken({})).toEqual([]);
    expect(broken({}, phase(29, [['429', 7]]))).toEqual([]);
  });

  it('fails if other clients receive other errors or are slowed down too much', () => {
    expect(broken({}, phase(29, [['504', 1]]))).toHaveLength(1);
    expect(broken({}, phase(29, [['broken', 1]]))).toHaveLength(1);
    expect(broken({}, phase(31))).toHaveLength(1);
  });

  it('fails on a failover, a dropped connection, excess memory or a restart', () => {
    expect(broken({ failedOver: 1 })).toHaveLength(1);
    expect(broken({ streamsEnded: new Map([['queue_full', 1]]) })).toHaveLength(1);
    expect(broken({ peakBytes: [{ id: 'a', bytes: memoryBytes + 1 }] })).toHaveLength(1);
    expect(broken({ restarted: ['a'] })).toHaveLength(1);
  });

  it('uses the memory limit of a worker from the Helm chart', () => {
    expect(memoryLimitBytes()).toBeGreaterThanOrEqual(256 * 1024 ** 2);
  });
});

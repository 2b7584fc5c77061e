import { describe, expect, it } from '@jest/globals';
import { LogApplySchedule } from '../../../core/replication/table/apply-schedule.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';

const everyMs = 2_000;

function ringOf(...ids: string[]): RingRecord {
  const member = { host: 'h', clientPort: 1, peerPort: 2, zone: 'z', node: '', state: 'active' };
  const members = Object.fromEntries(ids.map((id) => [id, member]));
  return { version: 1, members, partitions: [] } as unknown as RingRecord;
}

/**
 * Returns the offsets within one period, from an arbitrary start, at which the worker's apply slot begins.
 */
function turnsWithin(id: string, ring: RingRecord | null): number[] {
  const turns = new LogApplySchedule(id, everyMs);
  const from = 1_700_000_000_123;
  const found = [];
  let before = turns.at(from, ring);
  for (let passed = 1; passed <= everyMs; passed += 1) {
    const turn = turns.at(from + passed, ring);
    if (turn !== before) found.push(passed);
    before = turn;
  }
  return found;
}

describe('the staggered schedule for applying log entries', () => {
  it('gives each worker one time slot per period, evenly spaced', () => {
    const ids = ['c', 'a', 'd', 'b'];
    const ring = ringOf(...ids);
    const times = ids.flatMap((id) => turnsWithin(id, ring)).sort((a, b) => a - b);
    expect(times).toHaveLength(4);
    const gaps = times.slice(1).map((time, index) => time - (times[index] ?? 0));
    expect(gaps).toEqual([500, 500, 500]);
  });

  it('assigns a time slot even to a worker that is not yet a cluster member', () => {
    expect(turnsWithin('x', ringOf('a', 'b'))).toHaveLength(1);
    expect(turnsWithin('a', null)).toHaveLength(1);
  });

  it('adapts when the ring configuration changes', () => {
    const turns = new LogApplySchedule('b', everyMs);
    const wall = 1_700_000_001_000;
    expect(turns.at(wall, ringOf('a', 'b'))).toBe(turns.at(wall, ringOf('b')) + 1);
  });
});

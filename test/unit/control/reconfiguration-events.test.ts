import { describe, expect, it } from '@jest/globals';
import type { ReconfigurationOutcome } from '../../../core/control/reconfiguration-task.js';
import {
  formatNumberRanges,
  ReconfigurationEventBatcher,
} from '../../../core/control/status/reconfiguration-events.js';

function outcome(partition: number, fields: Partial<ReconfigurationOutcome>): ReconfigurationOutcome {
  const task = { partition, kind: 'failover' } as ReconfigurationOutcome['task'];
  return {
    task,
    done: true,
    achieved: true,
    reason: '',
    lostData: false,
    failedLeader: null,
    tookMs: 1,
    epoch: 7,
    ...fields,
  };
}

describe('reconfiguration outcome events', () => {
  it('group partitions that have the same outcome', () => {
    const notes = new ReconfigurationEventBatcher();
    for (const partition of [9, 3, 4, 5]) notes.add(outcome(partition, { tookMs: 100.4 + partition }));
    notes.add(outcome(8, { done: false, reason: 'no quorum', epoch: 0 }));
    notes.add(outcome(6, { epoch: 8 }));
    const failover = { kind: 'failover', epoch: 7 };
    expect(notes.take()).toEqual([
      {
        message: 'partitions reconfigured',
        fields: { event: 'partitions_reconfigured', ...failover, count: 4, partitions: '3-5,9', tookMs: 109 },
      },
      {
        message: 'reconfiguration failed',
        fields: {
          event: 'reconfiguration_failed',
          ...failover,
          count: 1,
          partitions: '8',
          epoch: 0,
          tookMs: 1,
          reason: 'no quorum',
        },
      },
      {
        message: 'partitions reconfigured',
        fields: {
          event: 'partitions_reconfigured',
          ...failover,
          count: 1,
          partitions: '6',
          epoch: 8,
          tookMs: 1,
        },
      },
    ]);
    expect(notes.take()).toEqual([]);
  });

  it('list partition numbers as ranges', () => {
    expect(formatNumberRanges([])).toBe('');
    expect(formatNumberRanges([5, 1, 2, 0, 9, 8])).toBe('0-2,5,8-9');
  });
});

import { describe, expect, it } from '@jest/globals';
import { RetryBackoff } from '../../../core/control/reconfiguration/retry-backoff.js';
import type {
  ReconfigurationTask,
  ReconfigurationOutcome,
} from '../../../core/control/reconfiguration-task.js';
import { PlannerFixture } from './planner-fixture.js';

function memoryAfter(epoch: number, attempt: number): RetryBackoff {
  const memory = new RetryBackoff('c1');
  const { record } = new PlannerFixture((fixture) =>
    Object.assign(fixture.partition, { epoch, attempt }),
  ).view();
  memory.inherit(record);
  return memory;
}

function settlement(done: boolean): ReconfigurationOutcome {
  const order: ReconfigurationTask = {
    ...{ partition: 0, kind: 'failover', reason: '', preferred: [], replacement: null, pauseFor: null },
    ...{ excluded: new Set(), initialMembers: null },
  };
  return {
    task: order,
    done,
    achieved: done,
    reason: '',
    lostData: false,
    failedLeader: null,
    tookMs: 1,
    epoch: 9,
  };
}

describe('the reconfiguration timeout', () => {
  it('doubles after each failed or interrupted attempt, and resets on success', () => {
    const memory = memoryAfter(5, 7);
    expect(memory.timeoutFactor(0)).toBe(2);
    memory.taskEnded(settlement(false), 0);
    expect(memory.timeoutFactor(0)).toBe(4);
    memory.taskEnded(settlement(true), 0);
    expect(memory.timeoutFactor(0)).toBe(1);
  });

  it('is the default if no reconfiguration was pending when the controller started', () => {
    const memory = memoryAfter(5, 5);
    expect(memory.timeoutFactor(0)).toBe(1);
    memory.inherit(new PlannerFixture((fixture) => (fixture.partition.attempt = 7)).view().record);
    expect(memory.timeoutFactor(0)).toBe(1);
  });
});

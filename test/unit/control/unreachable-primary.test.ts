/** Tests whether the controller fails over a primary that it cannot reach, or waits for it. */
import { describe, expect, it } from '@jest/globals';
import { planFailovers } from '../../../core/control/planning/plan-failover.js';
import { defaultLimits } from '../../../core/limits.js';
import { PlannerFixture } from './planner-fixture.js';

const cases: [string, (fixture: PlannerFixture) => void, string][] = [
  [
    'waits for a dead primary in its grace period, however long the controller was isolated',
    (s) => {
      s.dead('a', 60_000);
      s.worker('a').graceUntil = s.view().now + 1;
      for (const id of ['b', 'c']) s.worker(id).peersAt = -Infinity;
    },
    '',
  ],
  [
    'waits for an unresponsive primary that a follower can reach',
    (s) => {
      s.dead('a', 0);
      s.connect('b', 'a');
    },
    '',
  ],
  [
    'replaces an unresponsive primary if the follower that reaches it is only reachable by relay',
    (s) => {
      s.dead('a', 0);
      s.connect('b', 'a');
      s.worker('b').connected = false;
    },
    'its primary a is unreachable',
  ],
  [
    'replaces an unresponsive primary that only a non-replica can reach',
    (s) => {
      s.dead('a', 0);
      s.connect('d', 'a');
    },
    'its primary a is unreachable',
  ],
  [
    'replaces a primary that refuses connections, regardless of peer reports',
    (s) => {
      s.dead('a', 0);
      s.worker('a').lostBy = 'refusal';
      s.connect('b', 'a');
    },
    'its primary a is unreachable',
  ],
  [
    'replaces an unresponsive primary if the report of the follower that reaches it is stale',
    (s) => {
      s.dead('a', 0);
      s.connect('b', 'a');
      s.worker('b').peersAt -= defaultLimits.heartbeatTimeoutMs + 1;
    },
    'its primary a is unreachable',
  ],
  [
    'replaces a primary that only a follower has been able to reach for a long time',
    (s) => {
      s.dead('a', 5_000);
      s.connect('b', 'a');
    },
    'its primary a is unreachable',
  ],
  [
    'waits for a primary in its grace period if only one follower reports it unreachable',
    (s) => {
      s.dead('a', 0);
      s.worker('a').graceUntil = s.view().now + 1;
      s.worker('c').peersAt = -Infinity;
    },
    '',
  ],
  [
    'replaces a primary in its grace period that no follower can reach',
    (s) => {
      s.dead('a', 0);
      s.worker('a').graceUntil = s.view().now + 1;
    },
    'its primary a is unreachable',
  ],
  [
    'replaces a dead primary whose grace period has ended',
    (s) => {
      s.dead('a', 0);
      s.worker('a').graceUntil = s.view().now;
    },
    'its primary a is unreachable',
  ],
  [
    'replaces a dead primary that is already fenced, even in its grace period',
    (s) => {
      s.dead('a', 0);
      Object.assign(s.worker('a'), { graceUntil: Infinity });
      s.partition.attempt = 7;
      s.ownAttempt = 7;
    },
    'its primary a is unreachable',
  ],
];

describe('failover', () => {
  it.each(cases)('%s', (_name, change, reason) => {
    const fixture = new PlannerFixture(change);
    const { tasks: orders } = planFailovers(fixture.view(), fixture.memory());
    expect(orders).toHaveLength(reason === '' ? 0 : 1);
    if (reason !== '') expect(orders[0]?.reason).toContain(reason);
  });
});

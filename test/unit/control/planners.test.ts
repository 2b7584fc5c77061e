/** Table-driven tests of the failover, replacement and handover planners. */
import { describe, expect, it } from '@jest/globals';
import { planFailovers } from '../../../core/control/planning/plan-failover.js';
import { planHandovers } from '../../../core/control/planning/plan-handover.js';
import { planReplacements } from '../../../core/control/planning/plan-voter-replacement.js';
import { defaultLimits } from '../../../core/limits.js';
import { report, PlannerFixture } from './planner-fixture.js';

const failovers: [string, (fixture: PlannerFixture) => void, string][] = [
  ['is not planned in a healthy cluster', () => undefined, ''],
  ['is planned for a dead primary', (s) => s.dead('a', 0), 'its primary a is unreachable'],
  ['is planned for a restarted primary', (s) => (s.worker('a').bootCount = 2), 'its primary a restarted'],
  [
    'is planned for a primary with a new disk',
    (s) => s.wiped('a'),
    'its primary a has a different local store',
  ],
  [
    'is planned for a pending reconfiguration of this controller',
    (s) => {
      s.partition.attempt = 7;
      s.ownAttempt = 7;
      s.lasts = 0;
    },
    'an earlier reconfiguration',
  ],
  [
    'is not planned for a recent reconfiguration of another controller',
    (s) => {
      s.partition.attempt = 7;
      s.lasts = 0;
    },
    '',
  ],
  [
    'is planned for an abandoned reconfiguration of another controller',
    (s) => (s.partition.attempt = 7),
    'an earlier reconfiguration did not complete',
  ],
  [
    'is planned for a promise above the epoch in the ring',
    (s) => s.worker('b').replicas.set(0, { ...report(false), promisedEpoch: 8 }),
    'an earlier reconfiguration did not complete',
  ],
  [
    'is planned for a partitioned primary',
    (s) => s.cut('a', 'b', 'c'),
    'its primary a cannot reach a quorum',
  ],
  [
    'is not planned for a briefly partitioned primary',
    (s) => {
      s.cut('a', 'b', 'c');
      s.lasts = 0;
    },
    '',
  ],
  ['is not planned for a primary that still reaches one follower', (s) => s.cut('a', 'b'), ''],
  [
    'is not planned if the followers cannot reach each other',
    (s) => {
      s.cut('a', 'b', 'c');
      s.cut('b', 'c');
    },
    '',
  ],
  [
    'is planned for a primary that is not serving',
    (s) => s.worker('a').replicas.set(0, report(false)),
    'its primary a is not serving',
  ],
  [
    'is not planned for a primary that has not received the ring yet',
    (s) => {
      s.worker('a').replicas.set(0, report(false));
      s.publishedVersion = 3;
    },
    '',
  ],
  [
    'is not planned without a quorum',
    (s) => {
      s.dead('a', 0);
      s.dead('b', 0);
    },
    '',
  ],
  ['is not planned when only a follower is dead', (s) => s.dead('b', 0), ''],
];

describe('failover', () => {
  it.each(failovers)('%s', (_name, change, reason) => {
    const fixture = new PlannerFixture(change);
    const { tasks: orders } = planFailovers(fixture.view(), fixture.memory());
    expect(orders).toHaveLength(reason === '' ? 0 : 1);
    if (reason !== '') expect(orders[0]?.reason).toContain(reason);
  });

  it('reports partitions without quorum', () => {
    const fixture = new PlannerFixture((s) => {
      s.dead('a', 0);
      s.wiped('c');
    });
    expect([...planFailovers(fixture.view(), fixture.memory()).withoutQuorum.keys()]).toEqual([0]);
  });

  it('does not re-elect a primary that is cut off from its followers', () => {
    const fixture = new PlannerFixture((s) => s.cut('a', 'b', 'c'));
    const [order] = planFailovers(fixture.view(), fixture.memory()).tasks;
    expect([...(order?.excluded ?? [])]).toEqual(['a']);
  });

  it('prefers a restarted primary as the new leader, and avoids a worker with a full disk', () => {
    const restarted = new PlannerFixture((s) => (s.worker('a').bootCount = 2));
    expect(planFailovers(restarted.view(), restarted.memory()).tasks[0]?.preferred[0]).toBe('a');
    const full = new PlannerFixture((s) => {
      s.dead('a', 0);
      s.worker('b').diskFull = true;
    });
    expect(planFailovers(full.view(), full.memory()).tasks[0]?.preferred[0]).toBe('c');
  });
});

const replacements: [string, (fixture: PlannerFixture) => void, string][] = [
  ['plans nothing in a healthy cluster', () => undefined, ''],
  ['plans nothing for a voter that is briefly down', (s) => s.dead('c', 10_000), ''],
  [
    'adds a learner on another worker for a voter that stays down',
    (s) => {
      s.dead('c', 60_000);
      s.desired = { voters: ['a', 'b', 'd'], primary: 'a' };
    },
    'add d/sd',
  ],
  ['immediately adds a learner on a worker that lost its local store', (s) => s.wiped('c'), 'add c/new-c'],
  [
    'adds a learner on a worker in the desired placement',
    (s) => (s.desired = { voters: ['a', 'b', 'd'], primary: 'a' }),
    'add d/sd',
  ],
  [
    'does not rebalance while another controller is active',
    (s) => {
      s.desired = { voters: ['a', 'b', 'd'], primary: 'a' };
      s.unsettled = true;
    },
    '',
  ],
  [
    'does not rebalance while a voter is down',
    (s) => {
      s.dead('b', 1_000);
      s.desired = { voters: ['a', 'b', 'd'], primary: 'a' };
    },
    '',
  ],
  [
    'adds no learner on a worker with a full disk',
    (s) => {
      s.desired = { voters: ['a', 'b', 'd'], primary: 'a' };
      s.worker('d').diskFull = true;
    },
    '',
  ],
  [
    'does not promote a learner that is not in sync',
    (s) => {
      s.wiped('c');
      s.learner('c', 'new-c', false);
    },
    '',
  ],
  [
    'promotes a learner that is in sync',
    (s) => {
      s.wiped('c');
      s.learner('c', 'new-c', true);
    },
    'replace c/sc c/new-c',
  ],
  [
    'replaces the voter that is not in the desired placement',
    (s) => {
      s.desired = { voters: ['a', 'b', 'd'], primary: 'a' };
      s.learner('d', 'sd', true);
    },
    'replace c/sc d/sd',
  ],
  [
    'does not promote a learner before the other voters have sent a heartbeat',
    (s) => {
      s.desired = { voters: ['a', 'b', 'd'], primary: 'a' };
      s.learner('d', 'sd', true);
      for (const id of ['b', 'c']) s.worker(id).liveness = 'unknown';
    },
    '',
  ],
  ['drops a learner that is not needed', (s) => s.learner('d', 'sd', true), 'drop d/sd'],
  ['drops a learner whose local store has changed', (s) => s.learner('d', 'older', true), 'drop d/older'],
  [
    'drops a learner that is down',
    (s) => {
      s.desired = { voters: ['a', 'b', 'd'], primary: 'a' };
      s.learner('d', 'sd', false);
      s.dead('d', 6_000);
    },
    'drop d/sd',
  ],
  [
    'removes a lost voter without replacement if there are surplus voters',
    (s) => {
      s.partition.voters.push({ id: 'd', storeId: 'sd' });
      s.wiped('c');
    },
    'replace c/sc -',
  ],
  [
    'plans nothing while the primary is not serving',
    (s) => {
      s.wiped('c');
      s.worker('a').replicas.set(0, report(false));
    },
    '',
  ],
];

describe('replica replacement', () => {
  it.each(replacements)('%s', (_name, change, expected) => {
    const { changes, tasks: orders } = planReplacements(new PlannerFixture(change).view(), () => false, 0);
    const text = [
      ...changes.map(({ action, learner }) => `${action} ${learner.id}/${learner.storeId}`),
      ...orders.map(({ replacement }) => {
        const name = (who: { id: string; storeId: string } | null | undefined) =>
          who ? `${who.id}/${who.storeId}` : '-';
        return `replace ${name(replacement?.leaving)} ${name(replacement?.joining)}`;
      }),
    ];
    expect(text.join('; ')).toBe(expected);
  });

  it('starts no new replica once the limit of concurrent snapshot transfers is reached', () => {
    const fixture = new PlannerFixture((s) => s.wiped('c'));
    expect(
      planReplacements(fixture.view(), () => false, defaultLimits.maxConcurrentTransfers).changes,
    ).toEqual([]);
  });
});

const handovers: [string, (fixture: PlannerFixture) => void, string][] = [
  ['plans nothing in a healthy cluster', () => undefined, ''],
  ['moves the primary off a worker that is shutting down', (s) => (s.worker('a').leaving = true), 'b'],
  ['moves the primary off a full disk', (s) => (s.worker('a').diskFull = true), 'b'],
  [
    'waits when a disk has just filled up, because others may follow',
    (s) => {
      Object.assign(s.worker('a'), { diskFull: true, diskFullSince: s.view().now - 500 });
    },
    '',
  ],
  [
    'keeps the primary on a full disk if too few other voters have free space',
    (s) => {
      s.worker('a').diskFull = true;
      s.worker('c').diskFull = true;
    },
    '',
  ],
  [
    'keeps the primary on a full disk while another voter is down',
    (s) => {
      s.worker('a').diskFull = true;
      s.dead('c', 0);
    },
    '',
  ],
  [
    'does not rebalance right after a disk has filled up',
    (s) => {
      s.desired = { voters: ['a', 'b', 'c'], primary: 'c' };
      Object.assign(s.worker('b'), { diskFull: true, diskFullSince: s.view().now - 10_000 });
    },
    '',
  ],
  [
    'rebalances when a disk has been full for a long time',
    (s) => {
      s.desired = { voters: ['a', 'b', 'c'], primary: 'c' };
      s.worker('b').diskFull = true;
    },
    'c',
  ],
  [
    'does not rebalance while two disks are full',
    (s) => {
      s.desired = { voters: ['a', 'b', 'c'], primary: 'c' };
      s.worker('a').diskFull = true;
      s.worker('b').diskFull = true;
    },
    '',
  ],
  ['moves the primary off a worker that is no longer expected', (s) => (s.worker('a').expected = null), 'b'],
  ['rebalances primaries', (s) => (s.desired = { voters: ['a', 'b', 'c'], primary: 'c' }), 'c'],
  [
    'does not rebalance primaries while another controller is active',
    (s) => {
      s.desired = { voters: ['a', 'b', 'c'], primary: 'c' };
      s.unsettled = true;
    },
    '',
  ],
  [
    'does not rebalance primaries while a voter is down',
    (s) => {
      s.desired = { voters: ['a', 'b', 'c'], primary: 'c' };
      s.dead('b', 0);
    },
    '',
  ],
  [
    'skips a target that is also shutting down',
    (s) => {
      s.worker('a').leaving = true;
      s.worker('b').leaving = true;
    },
    'c',
  ],
  [
    'skips a target that is not in sync',
    (s) => {
      s.worker('a').leaving = true;
      const followers = report(true).followers.map((follower) => ({
        ...follower,
        caughtUp: follower.id === 'c',
      }));
      s.worker('a').replicas.set(0, { ...report(true), followers });
    },
    'c',
  ],
  [
    'moves the primary off a corrupt replica',
    (s) => s.worker('a').replicas.set(0, { ...report(true), corrupt: true }),
    'b',
  ],
  [
    'moves the primary when it is the last voter to be replaced',
    (s) => (s.desired = { voters: ['b', 'c', 'd'], primary: 'b' }),
    'b',
  ],
  [
    'keeps the primary until the other departing voters are replaced',
    (s) => (s.desired = { voters: ['c', 'd', 'e'], primary: 'd' }),
    '',
  ],
];

describe('handover', () => {
  it.each(handovers)('%s', (_name, change, target) => {
    const orders = planHandovers(new PlannerFixture(change).view(), () => false);
    expect(orders.map((order) => order.preferred[0]).join()).toBe(target);
    for (const order of orders) expect(order.pauseFor?.id).toBe(target);
  });
});

it.each<[string, number, (fixture: PlannerFixture) => unknown, number]>([
  ['waits for the archive', 9, () => undefined, 0],
  ['starts once they are archived', 10, () => undefined, 1],
  ['starts after five minutes', 9, (s) => (s.lasts = 300_000), 1],
  ['starts if the voter is lost', 9, (s) => s.wiped('c'), 1],
])('the move of a voter with the only copy of some entries %s', (_name, archivedSeq, change, learners) => {
  const fixture = new PlannerFixture((s) => {
    s.lasts = 0;
    s.desired.voters = ['a', 'b', 'd'];
    for (const id of ['a', 'b']) s.worker(id).replicas.set(0, { ...report(id === 'a'), baseSeq: 10 });
    change(s);
  });
  const view = { ...fixture.view(), archivedSeq: () => archivedSeq };
  expect(planReplacements(view, () => false, 0).changes).toHaveLength(learners);
});

it.each([false, true])(
  'rebuilds a wiped voter if half of the voters are lost (learner: %s)',
  (hasLearner) => {
    const fixture = new PlannerFixture((s) => {
      s.replicationFactor = 4;
      s.partition.voters.push({ id: 'd', storeId: 'sd' });
      s.desired.voters = ['a', 'b', 'd'];
      s.worker('a').replicas.set(0, report(false));
      s.dead('c', 600_000);
      s.wiped('d');
      if (hasLearner) s.learner('d', 'new-d', false);
    });
    expect(planFailovers(fixture.view(), fixture.memory()).tasks[0]?.replacement).toEqual({
      leaving: { id: 'd', storeId: 'sd' },
      joining: { id: 'd', storeId: 'new-d' },
    });
  },
);

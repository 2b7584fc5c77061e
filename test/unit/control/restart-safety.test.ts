/**
 * Tests whether a worker is reported as safe to restart, based on one partition with voters `a`, `b` and `c`.
 */
import { describe, expect, it } from '@jest/globals';
import { assessRestartSafety, type RestartSafety } from '../../../core/control/status/restart-safety.js';
import { formatRestartSafety } from '../../../core/status-snapshot/restart-safety-message.js';
import { settledCluster } from './expectations.js';
import { PlannerFixture } from './planner-fixture.js';

const shape = { clusterId: 'cluster', partitionCount: 1, replicationFactor: 3 };

function safetyOf(change?: (fixture: PlannerFixture) => void): RestartSafety[] {
  const view = new PlannerFixture(change).view();
  const { now, record, workers } = view;
  const rest = {
    isAbsent: false,
    life: '',
    branch: 0,
    halted: '',
    waitingFor: '',
    loss: null,
    ringStore: () => ({ isFailing: false, unrecordedPartitions: 0, reservedEpochs: 16 }),
    batches: [],
  };
  return assessRestartSafety({ now, topology: shape, record, view, workers, ...rest });
}

const lagging = (...ids: string[]) => {
  return (fixture: PlannerFixture) => {
    for (const follower of fixture.worker('a').replicas.get(0)?.followers ?? []) {
      if (ids.includes(follower.id)) Object.assign(follower, { caughtUp: false, lag: 9 });
    }
  };
};
const idsOf = (found: readonly RestartSafety[], isMeant: (worker: RestartSafety) => boolean) =>
  found.filter(isMeant).map(({ id }) => id);

describe('the check of which workers are safe to restart', () => {
  it('allows any worker to restart in a healthy cluster', () => {
    const found = safetyOf();
    expect(found.map(({ safe, withoutQuorum, reason }) => [safe, withoutQuorum, reason])).toEqual(
      found.map(() => [true, 0, '']),
    );
    expect(formatRestartSafety(found)).toBe('Any one worker can be restarted now.');
  });

  it('reports only the dead worker as safe to restart while one worker is dead', () => {
    const found = safetyOf((fixture) => fixture.dead('c', 1_000));
    expect(idsOf(found, ({ safe }) => safe)).toEqual(['c']);
    // The quorum needs two of `a`, `b` and `c`. Worker `d` has no replica.
    expect(idsOf(found, ({ withoutQuorum }) => withoutQuorum === 1)).toEqual(['a', 'b']);
    expect(formatRestartSafety(found)).toBe(
      'a, b and d should not be restarted now: ' +
        'wait for c, which is unreachable; 1 partition would lose quorum.',
    );
  });

  it('does not assume that unreachable workers have stopped if a quorum depends on them', () => {
    const found = safetyOf((fixture) => {
      for (const id of ['b', 'c', 'd']) fixture.dead(id, 1_000);
    });
    expect(idsOf(found, ({ safe }) => safe)).toEqual(['d']);
    expect(found[1]?.reason).toBe('if b is still running, 1 partition would lose quorum');
  });

  it.each([
    { behind: [], safe: ['c'] },
    { behind: ['b'], safe: [] },
  ])('allows $safe to restart while c is leaving and $behind lags', ({ behind, safe }) => {
    const found = safetyOf((fixture) => {
      fixture.worker('c').leaving = true;
      lagging(...behind)(fixture);
    });
    expect(idsOf(found, (worker) => worker.safe)).toEqual(safe);
  });

  it('does not wait for a worker that has never started and has no replicas', () => {
    const safeWithout = (id: string) =>
      idsOf(
        safetyOf((fixture) => {
          fixture.dead(id, 1_000);
          fixture.worker(id).storeId = '';
        }),
        ({ safe }) => safe,
      );
    expect(safeWithout('d')).toEqual(['a', 'b', 'c', 'd']);
    expect(safeWithout('c')).toEqual(['c']);
  });

  it('allows no restart while a replica lags, even if all workers are up', () => {
    const found = safetyOf(lagging('c'));
    expect(idsOf(found, ({ safe }) => safe)).toEqual([]);
    expect(idsOf(found, ({ withoutQuorum }) => withoutQuorum === 1)).toEqual(['a', 'b']);
    expect(found[3]?.reason).toBe('wait for all partitions to be fully replicated');
    expect(formatRestartSafety(found)).toMatch(/^No worker should be restarted now: /);
  });

  it.each([
    { behind: [], safe: ['c'], needed: ['a', 'b'] },
    { behind: ['c'], safe: ['c'], needed: ['a', 'b'] },
    { behind: ['b'], safe: [], needed: ['a', 'b', 'c'] },
  ])('allows $safe to restart while c is degraded and $behind lags', ({ behind, safe, needed }) => {
    const found = safetyOf((fixture) => {
      fixture.worker('c').degraded = { suspect: 'disk', severity: 4 };
      lagging(...behind)(fixture);
    });
    expect(idsOf(found, (worker) => worker.safe)).toEqual(safe);
    expect(idsOf(found, ({ withoutQuorum }) => withoutQuorum === 1)).toEqual(needed);
  });

  it.each([
    { full: ['c'], safe: ['c', 'd'] },
    { full: ['d'], safe: ['a', 'b', 'c', 'd'] },
    { full: ['b', 'c'], safe: ['d'] },
    { full: ['a', 'b', 'c', 'd'], safe: ['d'] },
  ])('allows $safe to restart while the disks of $full are full', ({ full, safe }) => {
    const found = safetyOf((fixture) => {
      for (const id of full) fixture.worker(id).diskFull = true;
    });
    expect(idsOf(found, (worker) => worker.safe)).toEqual(safe);
  });

  it('does not assume that an unreachable worker has stopped if it is needed in place of a full disk', () => {
    const found = safetyOf((fixture) => {
      fixture.worker('c').diskFull = true;
      fixture.dead('b', 1_000);
    });
    expect(found[1]?.reason).toBe('if b is still running, wait for free disk space on c');
  });

  it('allows a degraded worker to restart while another disk is full', () => {
    const found = safetyOf((fixture) => {
      fixture.worker('c').degraded = { suspect: 'disk', severity: 4 };
      fixture.worker('b').diskFull = true;
    });
    expect(idsOf(found, ({ safe }) => safe)).toEqual(['c']);
  });

  it('never allows a restart with a replication factor of two', () => {
    const cluster = settledCluster({ workers: 2, replicationFactor: 2 });
    const view = cluster.controllers.get('c1')?.controllerView();
    if (view === undefined) throw new Error('no controller');
    expect(assessRestartSafety(view)).toMatchObject(
      ['w0', 'w1'].map((id) => ({
        ...{ id, safe: false, withoutQuorum: 16 },
        reason: '16 partitions would lose quorum: the replication factor is too low',
      })),
    );
  });
});

it('restarting a worker that is reported as safe to restart leaves every partition with a quorum', () => {
  const cluster = settledCluster({ workers: 4 });
  const controller = cluster.controllers.get('c1');
  if (controller === undefined) throw new Error('no controller');
  const areSafe = () => assessRestartSafety(controller.controllerView()).every(({ safe }) => safe);
  for (const [id, worker] of cluster.workers) {
    expect([id, cluster.runUntil(areSafe, 120_000) >= 0]).toEqual([id, true]);
    worker.kill();
    cluster.run(3_000);
    expect(controller.status().partitions.withoutQuorum).toBe(0);
    expect(cluster.writeAll()).toBe(cluster.partitionCount);
    worker.start();
  }
});

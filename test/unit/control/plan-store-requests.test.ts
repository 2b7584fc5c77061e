/**
 * What workers may delete for good: each order needs a quorum of the others, and files put aside may be the
 * only copy of something.
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import { planStoreRequests } from '../../../core/control/planning/plan-store-requests.js';
import type { WorkerReportOf } from '../../../core/protocol/control-message.js';
import { breakRule, mendRules } from '../../../core/rules.js';
import { Scene } from './planner-scene.js';

const oldest = { number: 3, bytes: 1_000, isKept: false };

function storeReport(change: Partial<WorkerReportOf<'store'>>): WorkerReportOf<'store'> {
  const identity = { storeId: 'sc', bootCount: 1, runId: 'run-c', home: '', position: 1, runs: [] };
  return {
    type: 'store',
    ...identity,
    votes: true,
    doubt: '',
    hasDiskPressure: true,
    putAside: [oldest, { number: 4, bytes: 1_000, isKept: false }],
    ...change,
  };
}

/** Orders for c, whose disk lacks room, with two stores beside the one in use. */
function ordersFor(change: (scene: Scene) => void = () => undefined, report = storeReport({})) {
  const scene = new Scene(change);
  Object.assign(scene.facts('c'), { runId: 'run-c', store: { report, heardAt: 0 } });
  return planStoreRequests(scene.view());
}

const deletion = { type: 'deletePutAside', storeId: 'sc', runId: 'run-c', number: 3 };

describe('stores that were put aside', () => {
  it('are deleted one at a time, the oldest first, while the others hold everything', () => {
    expect(ordersFor()).toEqual([{ worker: 'c', request: deletion }]);
  });

  it('do not wait for the replicas of their own worker, which may wait for the room', () => {
    const orders = ordersFor((scene) => {
      scene.partition.voters[2] = { id: 'c', storeId: 'lost' };
      scene.facts('c').replicas.clear();
    });
    expect(orders).toEqual([{ worker: 'c', request: deletion }]);
  });

  it.each<[string, (scene: Scene) => void]>([
    ['another replica is away', (scene) => scene.dead('b', 1_000)],
    ['another replica has a new disk', (scene) => scene.wiped('b')],
    ['nobody serves', (scene) => Object.assign(scene.facts('a').replicas.get(0) ?? {}, { serving: false })],
    [
      'another replica has damaged rows',
      (scene) => Object.assign(scene.facts('b').replicas.get(0) ?? {}, { corrupt: true }),
    ],
    ['a loss was accepted, and they may hold what is missing', (scene) => (scene.hasLoss = true)],
    ['nobody knows yet what another had promised', (scene) => (scene.facts('b').compared = false)],
    ['another store cannot be believed', (scene) => (scene.facts('b').doubt = 'an older image')],
    [
      'another replica is not synced yet',
      (scene) => Object.assign(scene.facts('b').replicas.get(0) ?? {}, { syncedEpoch: 4 }),
    ],
  ])('stay while %s', (_why, change) => {
    expect(ordersFor(change).filter(({ worker }) => worker === 'c')).toEqual([]);
  });

  it('stay while there is room', () => {
    const report = storeReport({ hasDiskPressure: false });
    expect(ordersFor(undefined, report)).toEqual([]);
    breakRule('put-aside-until-whole');
    expect(ordersFor(undefined, report)).toHaveLength(1);
  });

  it('stay for good if they may hold what no other store has', () => {
    const putAside = [{ number: 1, bytes: 1_000, isKept: true }, oldest];
    expect(ordersFor(undefined, storeReport({ putAside }))).toEqual([{ worker: 'c', request: deletion }]);
    expect(ordersFor(undefined, storeReport({ putAside: putAside.slice(0, 1) }))).toEqual([]);
  });
});

describe('replicas that the record leaves out', () => {
  it.each([
    ['holds entries', { lastSeq: 1 }, 1],
    ['was emptied, and has rows yet', { syncedEpoch: 0, lastSeq: 0, corrupt: true }, 1],
    ['never held anything', { syncedEpoch: 0, lastSeq: 0 }, 0],
  ])('are deleted while the others are level: one that %s', (_which, report, orders) => {
    const leave = (scene: Scene) => {
      scene.partition.voters[2] = { id: 'd', storeId: 'sd' };
      Object.assign(scene.facts('c').replicas.get(0) ?? {}, report);
    };
    expect(ordersFor(leave, storeReport({ putAside: [] }))).toHaveLength(orders);
    const alone = (scene: Scene) => {
      leave(scene);
      scene.dead('b', 1_000);
    };
    expect(ordersFor(alone, storeReport({ putAside: [] }))).toEqual([]);
  });

  it('stay until it is known whose store it is: it may be another cluster’s', () => {
    const leave = (scene: Scene) => (scene.partition.voters[2] = { id: 'c', storeId: 'its own' });
    expect(ordersFor(leave, storeReport({ votes: false }))).toEqual([]);
    expect(ordersFor(leave, storeReport({ votes: true, hasDiskPressure: false }))).toHaveLength(1);
  });
});

describe('a store that cannot be believed', () => {
  const report = storeReport({ votes: false, putAside: [] });
  const doubted = (scene: Scene) => (scene.facts('c').doubt = 'an older image');
  const apart = (scene: Scene) => {
    doubted(scene);
    scene.dead('b', 1_000);
  };

  it('is given up only while the others hold everything', () => {
    const order = { type: 'giveUp', storeId: 'sc', runId: 'run-c', reason: 'an older image' };
    expect(ordersFor(doubted, report)).toEqual([{ worker: 'c', request: order }]);
    expect(ordersFor(apart, report)).toEqual([]);
    breakRule('give-up-needs-quorum');
    expect(ordersFor(apart, report)).toHaveLength(1);
  });

  it('is needed while a partition has yet to begin anew: it may hold the most', () => {
    const begins = (scene: Scene) => {
      doubted(scene);
      Object.assign(scene.partition, { epoch: 0 });
    };
    expect(ordersFor(begins, report)).toEqual([]);
  });
});

afterEach(mendRules);

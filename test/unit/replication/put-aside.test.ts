/** Stores that were put aside, or shall be: what a worker does by the controller's order alone. */
import { describe, expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

const self = { storeId: 'store-a', runId: 'run' };
const putAside = [
  { number: 1, bytes: 10_000, isKept: true },
  { number: 2, bytes: 20_000, isKept: false },
];

describe('a worker with stores beside the one in use', () => {
  it('tells the controller of them, and whether it lacks room', () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('c', 'controller');
    a.diskMeasured({ freeBytes: 1e11, putAside });
    a.pass(1_000);
    expect(a.storeReports.at(-1)).toMatchObject({ putAside, hasDiskPressure: false });
    a.diskMeasured({ freeBytes: 1_000, putAside });
    a.pass(1_000);
    expect(a.storeReports.at(-1)).toMatchObject({ putAside, hasDiskPressure: true });
    expect(a.worker.putAside).toEqual({ stores: 2, bytes: 30_000, keptStores: 1, keptBytes: 10_000 });
  });

  it('deletes what it is ordered to, and nothing else', () => {
    const a = new ScriptedWorker();
    a.diskMeasured({ freeBytes: 1_000, putAside });
    const order = (number: number, change = {}) =>
      a.worker.controllerRequest('c', { type: 'deletePutAside', ...self, number, ...change });
    order(1);
    order(3);
    order(2, { runId: 'an earlier run' });
    order(2, { storeId: 'store-b' });
    expect(a.deletedAside).toEqual([]);
    order(2);
    expect(a.deletedAside).toEqual([2]);
  });
});

describe('a store that is given up', () => {
  const compared = { type: 'compared', ...self, doubt: 'it is an older image' } as const;
  const giveUp = { type: 'giveUp', ...self, reason: 'it is an older image' } as const;

  it('may be deleted later if the others hold what it holds', () => {
    const a = new ScriptedWorker();
    a.worker.controllerRequest('c', { ...compared, isOfAnotherCluster: false, losses: [] });
    a.worker.controllerRequest('c', giveUp);
    expect(a.stops).toEqual([expect.not.stringContaining('(kept)')]);
  });

  it('goes on while its table is broken, and says so, until it is ordered to', () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('c', 'controller');
    a.worker.foundCorruption(null);
    a.pass(1_000);
    const doubt = 'the structure of its table is damaged';
    expect(a.storeReports.at(-1)).toMatchObject({ votes: true, doubt });
    expect(a.stops).toEqual([]);
    a.worker.controllerRequest('c', { type: 'giveUp', ...self, reason: doubt });
    expect(a.stops).toEqual([expect.stringContaining(doubt)]);
  });

  it('is kept for good if it never belonged to this cluster', () => {
    const a = new ScriptedWorker();
    a.worker.controllerRequest('c', { ...compared, isOfAnotherCluster: true, losses: [] });
    a.worker.controllerRequest('c', giveUp);
    expect(a.stops).toEqual([expect.stringContaining('(kept)')]);
  });
});

describe('a store that is an older image', () => {
  const own = { id: 'a', storeId: 'store-a', bootCount: 1, runId: 'run', position: 0 };
  const doubted = () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('c', 'controller');
    const doubt = 'it is an older image';
    a.worker.controllerRequest('c', {
      type: 'compared',
      ...self,
      doubt,
      isOfAnotherCluster: false,
      losses: [],
    });
    a.pass(1_000);
    expect(a.storeReports.at(-1)?.doubt).toBe(doubt);
    return a;
  };

  it('has a vote again once a person has accepted that there is no newer one', () => {
    const a = doubted();
    a.worker.controllerRequest('c', { type: 'believe', stores: [own] });
    a.pass(1_000);
    expect(a.storeReports.at(-1)).toMatchObject({ doubt: '', votes: true });
  });

  it('has none because another run, or another store, is to be believed', () => {
    const a = doubted();
    const others = [
      { ...own, runId: 'an earlier run' },
      { ...own, id: 'b', storeId: 'store-b' },
    ];
    a.worker.controllerRequest('c', { type: 'believe', stores: others });
    a.pass(1_000);
    expect(a.storeReports.at(-1)?.doubt).toBe('it is an older image');
  });
});

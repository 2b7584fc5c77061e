/** Tests quarantine actions that a worker performs only on a command from the controller. */
import { describe, expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

const self = { storeId: 'store-a', bootId: 'run' };
const quarantined = [
  { number: 1, bytes: 10_000, isRetained: true },
  { number: 2, bytes: 20_000, isRetained: false },
];

describe('a worker with quarantined local stores', () => {
  it('reports them to the controller, together with its disk pressure', () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('c');
    a.diskMeasured({ freeBytes: 1e11, quarantined });
    a.pass(1_000);
    expect(a.storeReports.at(-1)).toMatchObject({ quarantined, hasDiskPressure: false });
    a.diskMeasured({ freeBytes: 1_000, quarantined });
    a.pass(1_000);
    expect(a.storeReports.at(-1)).toMatchObject({ quarantined, hasDiskPressure: true });
    expect(a.worker.quarantine).toEqual({ count: 2, bytes: 30_000, retainedCount: 1, retainedBytes: 10_000 });
  });

  it('deletes a quarantined store only on a valid command, and never one that is marked as retained', () => {
    const a = new ScriptedWorker();
    a.diskMeasured({ freeBytes: 1_000, quarantined });
    const order = (number: number, change = {}) =>
      a.worker.controllerRequest('c', { type: 'deleteQuarantined', ...self, number, ...change });
    order(1);
    order(3);
    order(2, { bootId: 'an earlier run' });
    order(2, { storeId: 'store-b' });
    expect(a.deletedQuarantined).toEqual([]);
    order(2);
    expect(a.deletedQuarantined).toEqual([2]);
  });
});

describe('quarantining a local store', () => {
  const compared = { type: 'compared', ...self, distrustReason: 'its disk is stale' } as const;
  const giveUp = { type: 'quarantine', ...self, reason: 'its disk is stale', mayBeOnlyCopy: false } as const;

  it('does not protect it from later deletion if it belongs to this cluster and no data was lost', () => {
    const a = new ScriptedWorker();
    a.worker.controllerRequest('c', compared);
    a.worker.controllerRequest('c', giveUp);
    expect(a.stops).toEqual([expect.not.stringContaining('(kept)')]);
  });

  it('happens only on the controller’s command, even if the worker has detected corruption', () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('c');
    a.worker.foundCorruption(null);
    a.pass(1_000);
    const distrustReason = 'its table file is corrupt';
    expect(a.storeReports.at(-1)).toMatchObject({ votes: true, distrustReason });
    expect(a.stops).toEqual([]);
    a.worker.controllerRequest('c', { ...giveUp, reason: distrustReason });
    expect(a.stops).toEqual([expect.stringContaining(distrustReason)]);
  });

  it('protects it from automatic deletion if the controller reports that it may be the only copy', () => {
    const a = new ScriptedWorker();
    a.worker.controllerRequest('c', { ...giveUp, mayBeOnlyCopy: true });
    expect(a.stops).toEqual([expect.stringContaining('(kept)')]);
  });
});

describe('a local store whose disk was rolled back to an earlier state', () => {
  const own = { id: 'a', storeId: 'store-a', bootCount: 1, bootId: 'run', position: 0 };
  const distrusted = () => {
    const a = new ScriptedWorker();
    a.worker.controllerConnected('c');
    const distrustReason = 'its disk is stale';
    a.worker.controllerRequest('c', {
      type: 'compared',
      ...self,
      distrustReason,
    });
    a.pass(1_000);
    expect(a.storeReports.at(-1)?.distrustReason).toBe(distrustReason);
    return a;
  };

  it('can vote again once an administrator has accepted the data loss', () => {
    const a = distrusted();
    a.worker.controllerRequest('c', { type: 'trustBoots', stores: [own] });
    a.pass(1_000);
    expect(a.storeReports.at(-1)).toMatchObject({ distrustReason: '', votes: true });
  });

  it('is still reported as stale if the controller approves only another worker or an earlier run of this worker', () => {
    const a = distrusted();
    const others = [
      { ...own, bootId: 'an earlier run' },
      { ...own, id: 'b', storeId: 'store-b' },
    ];
    a.worker.controllerRequest('c', { type: 'trustBoots', stores: others });
    a.pass(1_000);
    expect(a.storeReports.at(-1)?.distrustReason).toBe('its disk is stale');
  });
});

/** Checks that the `worker recovered` event is emitted for a recovered worker, but not for a new one. */
import { describe, expect, it } from '@jest/globals';
import { settledCluster } from './expectations.js';
import type { FakeCluster } from './fake-cluster.js';

const downtimeMs = 3_000;

function recoveredWorkers(cluster: FakeCluster): unknown[] {
  return cluster.notes
    .filter(({ fields }) => fields.event === 'worker_recovered')
    .map(({ fields }) => fields.worker);
}

describe('the controller’s "worker recovered" event', () => {
  it('is not emitted when a worker connects for the first time, however late', () => {
    const cluster = settledCluster();
    const late = cluster.addWorker('w9');
    late.alive = false;
    cluster.run(downtimeMs);
    expect(cluster.controllers.get('c1')?.status().workers.at(-1)).toMatchObject({
      id: 'w9',
      state: 'unreachable',
    });
    late.start();
    cluster.run(downtimeMs);
    expect(cluster.controllers.get('c1')?.status().workers.at(-1)).toMatchObject({
      id: 'w9',
      state: 'ready',
    });
    expect(recoveredWorkers(cluster)).toEqual([]);
  });

  it.each([
    ['after a short outage', downtimeMs],
    ['after its replicas were moved', 60_000],
  ])('is emitted for a worker that returns %s', (_title, ms) => {
    const cluster = settledCluster();
    cluster.worker('w1').kill();
    cluster.run(ms);
    cluster.worker('w1').start();
    cluster.run(downtimeMs);
    expect(recoveredWorkers(cluster)).toEqual(['w1']);
  });

  it('is emitted for a returning worker even if the controller started while that worker was down', () => {
    const cluster = settledCluster();
    cluster.worker('w1').kill();
    cluster.stopController();
    cluster.startController('c2');
    cluster.run(downtimeMs);
    cluster.worker('w1').start();
    cluster.run(downtimeMs);
    expect(recoveredWorkers(cluster)).toEqual(['w1']);
  });
});

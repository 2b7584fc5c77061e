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

describe('a worker that connects', () => {
  it('for the first time is not reported as recovered, however late it is', () => {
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
  ])('%s is reported as recovered', (_title, ms) => {
    const cluster = settledCluster();
    cluster.worker('w1').kill();
    cluster.run(ms);
    cluster.worker('w1').start();
    cluster.run(downtimeMs);
    expect(recoveredWorkers(cluster)).toEqual(['w1']);
  });

  it('is reported as recovered by a controller that started while it was down', () => {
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

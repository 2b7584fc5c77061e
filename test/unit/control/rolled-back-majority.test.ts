/** Tests a failover after a majority of a partition's disks was rolled back, so that the workers approve each other. */
import { expect, it } from '@jest/globals';
import { settledCluster } from './expectations.js';
import { FakeStore } from './fake-store.js';
import type { FakeWorker } from './fake-worker.js';

/** Restarts a worker on a disk that lacks its last write and its last boot. */
function startRolledBack(worker: FakeWorker): void {
  const replica = worker.replica(0);
  replica.log.pop();
  replica.commitSeq = Math.min(replica.commitSeq, replica.log.length);
  worker.store = new FakeStore(worker);
  worker.bootId = 'unknown to the controller';
  worker.store.open();
  worker.start();
}

it.each(['whose verification is pending', 'that is reached through a relay'])(
  'does not count the vote of a stale disk %s',
  (situation) => {
    const cluster = settledCluster({ partitionCount: 1, workers: 3 });
    const record = () => cluster.document?.partitions[0];
    const epoch = record()?.epoch ?? 0;
    const primary = cluster.worker(record()?.primary.id ?? '');
    const [lagging, follower] = [...cluster.workers.values()].filter((worker) => worker !== primary);
    if (lagging === undefined || follower === undefined) throw new Error('the partition has no followers');
    lagging.kill();
    expect(cluster.writeAll()).toBe(1);
    for (const worker of [primary, follower]) worker.kill();

    lagging.start();
    startRolledBack(primary);
    expect(cluster.runUntil(() => (record()?.attempt ?? 0) > epoch, 10_000)).not.toBe(-1);
    // The controller verifies a disk only after it has reread the ring. The model relays no store reports.
    if (situation.includes('relay')) cluster.cut('c1', follower.id);
    else cluster.unreadable = 'timeout';
    cluster.run(20);
    // The follower reuses its boot count, which the controller can detect without its boot history.
    follower.bootCount -= 1;
    startRolledBack(follower);
    cluster.run(15_000);
    expect(record()?.epoch).toBe(epoch);

    cluster.unreadable = '';
    cluster.heal();
    cluster.run(30_000);
    expect(cluster.controllers.get('c1')?.status().unconfirmedDataLoss).toMatchObject({ partitions: [0] });
  },
);

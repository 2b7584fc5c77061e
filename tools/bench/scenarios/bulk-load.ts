/**
 * Writes many keys with single PUTs. Reports worker memory during the load, and the startup time after a
 * graceful shutdown and after killing all processes.
 */
import { secondsSince } from '../harness/timing.js';
import { Keyspace } from '../harness/keyspace.js';
import { memoryMegabytes } from '../harness/procfs.js';
import { defineScenario, integer } from '../harness/scenario.js';
import { summarize } from '../harness/statistics.js';
import type { Row } from '../report/table.js';
import { Cluster } from '../systems/kvorum.js';

export const bulkLoad = defineScenario({
  name: 'bulk-load',
  summary: 'worker memory while loading many keys, and the restart time afterwards',
  options: {
    keys: integer('number of keys', 1_000_000),
    valueBytes: integer('size of each value', 256, 8),
    clients: integer('number of clients', 256),
  },
  async run({ keys, valueBytes, clients }, harness) {
    const keyspace = new Keyspace(keys, valueBytes);
    const starts: Row[] = [];
    const start = async (after: string) => {
      const startedAt = performance.now();
      const cluster = await Cluster.start(harness);
      const row = { start: after, seconds: secondsSince(startedAt), ...workerMemory(cluster) };
      let verified = 0;
      for (const client of cluster.urls.keys())
        verified += await keyspace.verify(cluster.endpoint, 100, client);
      starts.push(harness.logRow({ ...row, 'keys verified': verified }));
      return cluster;
    };

    const empty = await start('empty');
    const loading: Row[] = [];
    const startedAt = performance.now();
    const onProgress = (written: number) =>
      loading.push(
        harness.logRow({ keys: written, 'PUT/s': written / secondsSince(startedAt), ...workerMemory(empty) }),
      );
    await keyspace.preload(empty.endpoint, { clients, inKeyOrder: true, onProgress });
    await empty.processes.stop();
    const restarted = await start('after a graceful shutdown');
    await restarted.kill();
    await start('after killing all processes');
    return {
      tables: [
        { title: 'Loading', rows: loading },
        { title: 'Startup', rows: starts },
      ],
    };
  },
});

function workerMemory({ workers }: Cluster): Row {
  return {
    'resident MB per worker': summarize(workers.map(({ pid }) => memoryMegabytes(pid, 'VmRSS'))),
    'anonymous MB per worker': summarize(workers.map(({ pid }) => memoryMegabytes(pid, 'RssAnon'))),
  };
}

/** Destroys a worker and its disk during continuous writes, and compares the rebuild across partition counts. */
import { rmSync } from 'node:fs';
import path from 'node:path';
import type { Harness } from '../harness/harness.js';
import { randomIndex, roundRobin, times } from '../harness/indexing.js';
import { scrape, sumByLabel } from '../harness/metrics.js';
import { PacedWriter } from '../harness/open-loop.js';
import { memoryMegabytes } from '../harness/procfs.js';
import { defineScenario, duration, integer, integers } from '../harness/scenario.js';
import { retry, secondsSince, sleep } from '../harness/timing.js';
import { check, type Row } from '../report/table.js';
import { Cluster, workerMemoryLimitMegabytes } from '../systems/kvorum.js';
import { HttpConnection } from '../wire/http-connection.js';
import { fileSizes, isRebuilt } from './sustained.js';

/** Keys share hash tags, so that one transaction, and thus one log entry, loads this many. */
const keysPerTag = 500;
const keyAt = (index: number) =>
  `{${String(Math.floor(index / keysPerTag)).padStart(8, '0')}}/${String(index).padStart(13, '0')}`;

export const rebuild = defineScenario({
  name: 'rebuild',
  summary: 'time and memory to rebuild a worker during writes, by partition count',
  options: {
    keys: integer('number of keys', 1_000_000),
    partitions: integers('partition counts; the first is compared with the others', '32,256'),
    rate: integer('writes per second during the rebuild', 1_000),
    timeout: duration('time after which a rebuild counts as failed', '30m'),
  },
  async run({ keys, partitions: counts, rate, timeout }, harness) {
    const rows: Row[] = [];
    for (const partitions of counts) {
      const options = { name: `rebuild-${partitions}`, args: ['--partitions', String(partitions)] };
      const loading = await Cluster.start(harness, options);
      await load(harness, loading, keys);
      // The restart keeps the memory that loading used out of the measurement.
      await loading.processes.stop();
      const cluster = await Cluster.start(harness, options);
      const randomKey = () => encodeURIComponent(keyAt(randomIndex(keys)));
      const writer = new PacedWriter(cluster.urls.slice(0, -1), rate, 64, randomKey);
      await sleep(10);
      const result = await measureRebuild(cluster, writer, timeout).finally(() => writer.stop());
      rows.push(harness.logRow({ partitions, ...result }));
      await cluster.processes.stop();
      rmSync(cluster.dataDirectory, { recursive: true });
    }
    const [first = {}, ...others] = rows;
    const peak = Math.max(Number(first['rebuilt worker MB']), Number(first['other workers MB']));
    const targets = [
      check('peak memory of a worker, MB', peak, { atMost: workerMemoryLimitMegabytes() }),
      ...others.map(({ partitions, seconds }) =>
        check(
          `rebuild time ÷ that with ${Number(partitions)} partitions`,
          Number(first.seconds) / Number(seconds),
          { atMost: 1 },
        ),
      ),
    ];
    return {
      tables: [
        { title: `Rebuild of one worker with ${keys} keys`, rows },
        { title: 'Targets', rows: targets },
      ],
    };
  },
});

async function load(harness: Harness, { urls }: Cluster, keys: number): Promise<void> {
  const value = 'v'.repeat(256);
  let next = 0;
  const runClient = async (url: URL) => {
    let connection = await HttpConnection.open(url);
    while (next < keys) {
      if (next % 500_000 === 0) harness.log(`loaded ${next} of ${keys} keys`);
      const puts = times(Math.min(keysPerTag, keys - next), () => ({ op: 'put', key: keyAt(next++), value }));
      const body = Buffer.from(JSON.stringify({ do: puts }));
      await retry(async () => {
        if (!connection.isOpen) connection = await HttpConnection.open(url);
        const { status } = await connection.request(
          'POST',
          '/v1/txn',
          body,
          'Content-Type: application/json\r\n',
        );
        if (status >= 300) throw new Error(`POST /v1/txn returned ${status}`);
      });
    }
    connection.close();
  };
  await Promise.all(urls.map(runClient));
}

/** Measures from the loss of the last worker, which the launcher restarts after five seconds. */
async function measureRebuild(cluster: Cluster, writer: PacedWriter, timeoutSeconds: number): Promise<Row> {
  const victim = roundRobin(cluster.workers, cluster.workers.length - 1);
  writer.sample();
  cluster.killWorker(victim);
  rmSync(path.join(cluster.dataDirectory, victim.id), { recursive: true, maxRetries: 3 });
  const startedAt = performance.now();
  let walMegabytes = 0;
  do {
    if (secondsSince(startedAt) > timeoutSeconds) throw new Error('the rebuild did not finish in time');
    await sleep(0.5);
    walMegabytes = Math.max(walMegabytes, fileSizes(cluster).walMegabytes);
  } while (!(await isRebuilt(cluster, victim)));
  const seconds = secondsSince(startedAt);
  const { failed, p99Ms } = writer.sample();
  const rebuilt = (await cluster.status()).workers.find(({ id }) => id === victim.id);
  const snapshots = sumByLabel(await scrape(cluster.urls), 'kvorum_snapshot_transfers_total', 'result');
  return {
    seconds,
    'rebuilt worker MB': memoryMegabytes(rebuilt?.pid ?? 0, 'VmHWM'),
    'other workers MB': Math.max(...cluster.peakMegabytes()),
    'largest WAL MB': walMegabytes,
    snapshots: snapshots.get('installed') ?? 0,
    aborted: snapshots.get('aborted') ?? 0,
    'failed writes': failed,
    'write p99 ms': p99Ms,
  };
}

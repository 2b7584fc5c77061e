/**
 * Measures placement planning time by worker count, failover time by partition count, write cost by worker
 * count on the same cores, and startup time and memory by key count.
 */
import { partitionOf } from '../../../core/ring/hash.js';
import { planPlacement } from '../../../core/ring/placement.js';
import { ClosedLoop } from '../harness/closed-loop.js';
import type { Harness } from '../harness/harness.js';
import { times } from '../harness/indexing.js';
import { retry, secondsSince, sleep } from '../harness/timing.js';
import { Keyspace } from '../harness/keyspace.js';
import { increase, scrape } from '../harness/metrics.js';
import { defineScenario, duration, flag, integer, integers } from '../harness/scenario.js';
import { fitLine, sum } from '../harness/statistics.js';
import { lineChart } from '../report/svg.js';
import { check, formatCell, type Row, type Table } from '../report/table.js';
import { describeRevision } from '../systems/build.js';
import { anyWorker, Cluster, isReplicated } from '../systems/kvorum.js';

const preloadClients = 256;
const idleSeconds = 4;

export const scalability = defineScenario({
  name: 'scalability',
  summary: 'planning, failover, write cost and startup at several cluster sizes',
  options: {
    plannedWorkers: integers('worker counts for the planning time', '4,16,64'),
    partitions: integers('partition counts for the failover time', '32,256,1024'),
    workers: integers('worker counts for the write cost', '4,8,16'),
    clientsPerWorker: integer('number of writing clients per worker', 16),
    duration: duration('duration of each measurement of the write cost', '12s'),
    writesOnly: flag('measure only the write cost'),
    keys: integers('key counts for the startup time', '10000,100000,1000000'),
    // With more workers on the same cores, each receives less load and needs longer to warm up.
    warmUp: duration('warm-up before measuring the write cost', '40s'),
  },
  async run(options, harness) {
    const collect = async (sizes: number[], measureSize: (size: number) => Promise<Row>) => {
      const rows = [];
      for (const size of new Set(sizes.toSorted((a, b) => a - b)))
        rows.push(harness.logRow(await measureSize(size)));
      return rows;
    };
    const writes = await collect(options.workers, (count) => measureWrites(harness, count, options));
    const writeCost = {
      title: `Cost of a PUT with ${options.clientsPerWorker} clients per worker`,
      rows: writes,
    };
    const summary = `Kvorum revision ${describeRevision()}. All workers share the cores of one host.`;
    if (options.writesOnly) return { summary, tables: [writeCost] };
    const planning = options.plannedWorkers.map((workers) => harness.logRow(measurePlanning(workers)));
    const failover = await collect(options.partitions, (count) => measureFailover(harness, count));
    const startup = await collect(options.keys, (count) => measureStartup(harness, count));
    const chart = (title: string, rows: Row[], x: string, ...ys: string[]) =>
      lineChart(title, rows, { x, ys, xScale: 'log' });
    return {
      summary,
      tables: [
        writeCost,
        { title: 'Placement planning', rows: planning },
        { title: 'Failover after killing one worker', rows: failover },
        { title: 'Startup', rows: startup },
        ...extrapolate(startup),
        { title: 'Targets', rows: [checkPlanning(planning)] },
      ],
      charts: [
        chart('Placement planning', planning, 'workers', 'initial ms', 'after a worker loss ms'),
        chart('Failover', failover, 'partitions', 'first writable s', 'all writable s'),
        chart('Startup', startup, 'keys', 'startup s'),
        chart('Cost of a PUT', writes, 'workers', 'syncs', 'peer writes', 'messages'),
      ],
    };
  },
});

/** Measures placement planning in CPU time, which is independent of other load on the host. */
export function measurePlanning(workers: number): Row {
  const partitionCount = 2 ** Math.ceil(Math.log2(workers * 16));
  const plan = (count: number, current: string[][]) => {
    const members = times(count, (index) => ({
      id: `worker-${index}`,
      zone: `zone-${index % 3}`,
      node: `node-${index}`,
    }));
    const before = process.cpuUsage();
    const placement = planPlacement({ members, partitionCount, replicationFactor: 3, current });
    const { user, system } = process.cpuUsage(before);
    return { placement, ms: (user + system) / 1_000 };
  };
  const initial = plan(workers, []);
  const current = initial.placement.map(({ voters, primary }) => [...new Set([primary, ...voters])]);
  const afterLoss = plan(workers - 1, current);
  return {
    workers,
    partitions: partitionCount,
    'initial ms': initial.ms,
    'after a worker loss ms': afterLoss.ms,
  };
}

export function checkPlanning(planning: readonly Row[]): Row {
  const durations = planning.flatMap((row) => [row['initial ms'], row['after a worker loss ms']]);
  return check('longest planning time, ms', Math.max(...durations.map(Number)), { atMost: 1_000 });
}

/** Kills a worker and measures the time until each partition that lost its primary acknowledges a write. */
async function measureFailover(harness: Harness, partitions: number): Promise<Row> {
  const args = ['--partitions', String(partitions), '--no-restart'];
  const cluster = await Cluster.start(harness, { name: `failover-${partitions}`, args });
  // Primaries are rebalanced a few at a time, which is slow with many partitions.
  const { victim, affected } = await retry(() => busiestWorker(cluster), {
    timeoutSeconds: 300,
    pauseSeconds: 1,
  });
  const endpoint = anyWorker(cluster.workers.filter((one) => one !== victim).map(({ url }) => new URL(url)));
  const clients = await Promise.all(
    affected.map(async (partition, index) => ({
      key: keyInPartition(partition, partitions),
      connection: await endpoint.connect(index),
    })),
  );
  cluster.killWorker(victim);
  const killedAt = performance.now();
  const seconds = await Promise.all(
    clients.map(async ({ key, connection }) => {
      await retry(() => connection.put(key, Buffer.from('v')), { pauseSeconds: 0.01 });
      connection.close();
      return secondsSince(killedAt);
    }),
  );
  await cluster.processes.stop();
  const [first, last] = [Math.min(...seconds), Math.max(...seconds)];
  return { partitions, affected: affected.length, 'first writable s': first, 'all writable s': last };
}

/** Returns the worker with the most primaries and its partitions. Throws if it is over 10% above average. */
async function busiestWorker(
  cluster: Cluster,
): Promise<{ victim: Cluster['workers'][0]; affected: number[] }> {
  const primaries = await cluster.primaries();
  const partitionsOf = (id: string) => [...primaries.keys()].filter((index) => primaries[index] === id);
  const ranked = cluster.workers.toSorted((a, b) => partitionsOf(b.id).length - partitionsOf(a.id).length);
  const [victim] = ranked;
  const affected = partitionsOf(victim?.id ?? '');
  if (victim === undefined || affected.length > (1.1 * primaries.length) / ranked.length)
    throw new Error(`primaries are not balanced: one worker has ${affected.length} of ${primaries.length}`);
  return { victim, affected };
}

function keyInPartition(partition: number, partitions: number): string {
  for (let suffix = 0; ; suffix += 1) {
    const key = `failover/${suffix}`;
    if (partitionOf(Buffer.from(key), partitions) === partition) return key;
  }
}

/** Counts the work of all workers per PUT, including their periodic messages. */
async function measureWrites(
  harness: Harness,
  workers: number,
  options: { clientsPerWorker: number; warmUp: number; duration: number },
): Promise<Row> {
  const args = ['--workers', String(workers)];
  const cluster = await Cluster.start(harness, { name: `workers-${workers}`, args });
  const { processes, endpoint, urls } = cluster;
  const primaries = await retry(() => settledPrimaries(cluster), { timeoutSeconds: 300 });
  const idle = await countDuring(urls, idleSeconds);
  const load = new Keyspace(workers * 5_000).load(endpoint, workers * options.clientsPerWorker);
  const loop = await ClosedLoop.start(processes, load);
  await sleep(options.warmUp);
  loop.sample();
  const busy = await countDuring(urls, options.duration);
  const { perSecond, serverCpuMicros, failed } = loop.sample();
  await loop.stop();
  const moved = (await cluster.primaries()).filter((id, partition) => id !== primaries[partition]).length;
  await processes.stop();
  // Each PUT is one entry on three replicas. Unlike the clients' count, this covers exactly the same interval.
  const puts = busy('kvorum_log_commit_entries_sum') / 3;
  return {
    workers,
    partitions: primaries.length,
    'PUT/s': perSecond,
    'CPU µs': serverCpuMicros,
    syncs: busy('kvorum_log_fsync_duration_seconds_count') / puts,
    'peer writes': busy('kvorum_peer_writes_total') / puts,
    messages: busy('kvorum_peer_messages_sent_total') / puts,
    'idle messages/s per worker': idle('kvorum_peer_messages_sent_total') / idleSeconds / workers,
    ...(failed + moved > 0 && { result: 'MISSED', errors: `${failed} failed, ${moved} primaries moved` }),
  };
}

/** Returns a function that reports by how much a counter of the workers increased in `seconds`. */
async function countDuring(urls: readonly URL[], seconds: number): Promise<(name: string) => number> {
  const before = await scrape(urls);
  await sleep(seconds);
  const after = await scrape(urls);
  return (name) => sum(increase(before, after, name).values());
}

/** Returns the primary of each partition. Throws unless they are balanced and no replica or primary moves. */
async function settledPrimaries(cluster: Cluster): Promise<string[]> {
  const before = await cluster.primaries();
  await sleep(2);
  const [primaries, status] = [await cluster.primaries(), await cluster.status()];
  const counts = cluster.workers.map(({ id }) => primaries.filter((primary) => primary === id).length);
  const isStable =
    isReplicated(status) && status.partitions.moving === 0 && before.join() === primaries.join();
  if (isStable && Math.max(...counts) - Math.min(...counts) <= 1) return primaries;
  throw new Error(`the cluster has not settled: the workers have ${counts.join(', ')} primaries`);
}

/** Grows a data directory that all calls share to `keys` keys, then measures the restart time and memory. */
async function measureStartup(harness: Harness, keys: number): Promise<Row> {
  const loading = await Cluster.start(harness);
  await new Keyspace(keys).preload(loading.endpoint, { clients: preloadClients });
  await loading.processes.stop();
  const startedAt = performance.now();
  const { processes } = await Cluster.start(harness);
  const row = {
    keys,
    'startup s': secondsSince(startedAt),
    'total memory MB': processes.residentMegabytes(),
  };
  await processes.stop();
  return row;
}

/**
 * Extrapolates startup time and memory linearly to larger key counts. Returns no table unless a million keys
 * were measured, because below that the variance between runs exceeds the trend.
 */
export function extrapolate(startup: readonly Row[]): Table[] {
  const fit = (column: string) =>
    fitLine(startup.map((row) => ({ x: Number(row.keys), y: Number(row[column]) })));
  const [seconds, megabytes] = [fit('startup s'), fit('total memory MB')];
  const largest = Math.max(...startup.map(({ keys }) => Number(keys)));
  if (seconds === null || megabytes === null || largest < 1_000_000) return [];
  const predict = ({ slope, intercept }: typeof seconds, keys: number) =>
    slope > 0 ? intercept + slope * keys : 'no growth measured';
  // 39 million values of 256 bytes are 10 GB.
  const rows = [39_000_000, 100_000_000]
    .filter((keys) => keys > largest)
    .map((keys) => ({
      keys,
      'values GB': (keys * 256) / 1e9,
      'startup s': predict(seconds, keys),
      'total memory MB': predict(megabytes, keys),
    }));
  const note = `Each million keys adds ${formatCell(seconds.slope * 1e6)} s and ${formatCell(megabytes.slope * 1e6)} MB.`;
  return [{ title: 'Startup (extrapolated, not measured)', rows, note }];
}

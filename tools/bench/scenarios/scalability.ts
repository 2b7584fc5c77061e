/**
 * Measures placement planning time by worker count, failover time by partition count, write cost by worker
 * count on the same cores, and startup time and memory by key count.
 */
import { partitionOf } from '../../../core/ring/hash.js';
import { planPlacement } from '../../../core/ring/placement.js';
import { measure } from '../harness/closed-loop.js';
import type { Harness } from '../harness/harness.js';
import { times } from '../harness/indexing.js';
import { retry, secondsSince } from '../harness/timing.js';
import { Keyspace } from '../harness/keyspace.js';
import { defineScenario, duration, integers } from '../harness/scenario.js';
import { fitLine } from '../harness/statistics.js';
import { lineChart } from '../report/svg.js';
import { check, formatCell, type Row, type Table } from '../report/table.js';
import { anyWorker, Cluster } from '../systems/kvorum.js';

const preloadClients = 256;

export const scalability = defineScenario({
  name: 'scalability',
  summary: 'planning, failover, write cost and startup at several cluster sizes',
  options: {
    plannedWorkers: integers('worker counts for the planning time', '10,100,300,1000'),
    partitions: integers('partition counts for the failover time', '32,256,1024'),
    workers: integers('worker counts for the write cost', '4,6,8'),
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
    const planning = options.plannedWorkers.map((workers) => harness.logRow(measurePlanning(workers)));
    const failover = await collect(options.partitions, (count) => measureFailover(harness, count));
    const writes = await collect(options.workers, (count) => measureWrites(harness, count, options.warmUp));
    const startup = await collect(options.keys, (count) => measureStartup(harness, count));
    const chart = (title: string, rows: Row[], x: string, ...ys: string[]) =>
      lineChart(title, rows, { x, ys, xScale: 'log' });
    return {
      tables: [
        { title: 'Placement planning', rows: planning },
        { title: 'Failover after killing one worker', rows: failover },
        { title: 'Writes from 64 clients', rows: writes },
        { title: 'Startup', rows: startup },
        ...extrapolate(startup),
        { title: 'Targets', rows: [checkPlanning(planning)] },
      ],
      charts: [
        chart('Placement planning', planning, 'workers', 'initial ms', 'after a worker loss ms'),
        chart('Failover', failover, 'partitions', 'first writable s', 'all writable s'),
        chart('Startup', startup, 'keys', 'startup s'),
        chart('Write cost on the same cores', writes, 'workers', 'server CPU µs/op'),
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

async function measureWrites(harness: Harness, workers: number, warmUpSeconds: number): Promise<Row> {
  const args = ['--workers', String(workers)];
  const { processes, endpoint } = await Cluster.start(harness, { name: `workers-${workers}`, args });
  const keyspace = new Keyspace(20_000);
  await keyspace.preload(endpoint, { clients: preloadClients });
  const sample = await measure(processes, keyspace.load(endpoint, 64), 4, warmUpSeconds);
  await processes.stop();
  return { workers, 'PUT/s': sample.perSecond, 'server CPU µs/op': sample.serverCpuMicros };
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

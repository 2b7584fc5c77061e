/**
 * Compares listings, watches, batches, transactions and TTL renewals with etcd. Both systems run
 * simultaneously and receive load alternately, so host noise affects both. Each system may finish its
 * background work before the other is measured.
 */
import { measure, type Load } from '../harness/closed-loop.js';
import type { Harness } from '../harness/harness.js';
import { randomIndex, times } from '../harness/indexing.js';
import { retry, secondsSince, sleep } from '../harness/timing.js';
import { defineScenario, duration, integer, type OptionValues } from '../harness/scenario.js';
import { sum, summarize, summarizeRatios } from '../harness/statistics.js';
import { check, type Row } from '../report/table.js';
import { etcdApi } from '../systems/etcd-api.js';
import { etcd } from '../systems/etcd.js';
import { kvorumApi } from '../systems/kvorum-api.js';
import { Cluster } from '../systems/kvorum.js';
import { assertInstalled, type Api, type ApiConnection } from '../systems/system.js';

const options = {
  rounds: integer('number of rounds', 3),
  duration: duration('duration of each measurement', '2s'),
  warmUp: duration('warm-up of each operation, or 0s to skip warm-up and lead-in', '1500ms'),
  keys: integer('number of keys in each listed prefix', 20_000, 2_000),
  watchers: integer('number of watchers on one key', 5_000),
};
type Options = OptionValues<typeof options>;

export interface Metric {
  name: string;
  unit: 'ops/s' | 'ms' | 'CPU µs' | 'KB';
  /** Minimum ratio to etcd. For every unit, a ratio above 1 means that Kvorum is better. */
  target: number;
}

interface Reading {
  value: number;
  /** Server CPU time per operation, in microseconds. */
  cpuMicros?: number;
  failed?: number;
}

/** Result of one metric for one system in one round. */
export type Measurement = { system: string; metric: string } & (Reading | { error: string });

interface Probe {
  metrics: Metric[];
  /** Whether to run only in the first round. Used for slow probes whose results vary little over time. */
  runsOnce?: boolean;
  /** Returns one reading per entry of `metrics`. */
  run(system: Api, values: Options): Promise<Reading[]>;
}

const value = Buffer.alloc(256, 'v');
const ttlSeconds = 600;
const listedPrefixes = { allPartitions: 'page/', oneTag: '{page}/' };
const listedKey = (prefix: string, index: number) => prefix + String(index).padStart(8, '0');

const probes: Probe[] = [
  listProbe('list 100 keys from all partitions', 0.7, listedPrefixes.allPartitions, 100),
  listProbe('list 1,000 keys from all partitions', 1, listedPrefixes.allPartitions, 1_000),
  listProbe('list 1,000 keys with one hash tag', 5, listedPrefixes.oneTag, 1_000),
  { metrics: [{ name: 'p50 from write to watch event', unit: 'ms', target: 1 }], run: measureEventLatency },
  // Applying committed entries can be deferred for 4 s, so table writes need that long to reach their rate.
  rateProbe({ name: '100 independent writes (batch or single puts)', target: 3, leadIn: 4 }, () => ({
    clients: 8,
    operationsPerStep: 100,
    prepare: (connection) => () => {
      const keys = times(100, () => `write/${randomIndex(20_000)}`);
      return connection.putBatch(keys, value);
    },
  })),
  rateProbe({ name: '100 writes in one transaction', target: 0.8 }, () => ({
    clients: 8,
    operationsPerStep: 100,
    prepare: (connection) => () => {
      const tag = randomIndex(500);
      const keys = times(100, (index) => `{${tag}}/${index}`);
      return connection.putTransaction(keys, value);
    },
  })),
  renewalProbe('single TTL renewals', 0.2, 64, 1),
  renewalProbe('TTL renewals in batches of 1,000', 0.7, 4, 1_000),
  {
    metrics: [
      { name: 'CPU time per watcher and event', unit: 'CPU µs', target: 2 },
      { name: 'memory per watcher', unit: 'KB', target: 4 },
    ],
    runsOnce: true,
    run: measureWatcherCost,
  },
];

export const api = defineScenario({
  name: 'api',
  summary: 'listings, watches, batches, transactions and TTL renewals, compared with etcd',
  options,
  async run(values, harness) {
    assertInstalled(etcd);
    const own = kvorumApi(await Cluster.start(harness, { args: ['--workers', '3'] }));
    const etcdPort = harness.port + 20;
    const systems = [own, etcdApi((await etcd.start(harness, etcdPort)).processes, etcdPort)];
    harness.log('loading keys and warming up');
    for (const system of systems) await preload(system, values.keys);
    // Only Kvorum is JIT-compiled. A failure here is reported when it recurs in a measurement.
    const warmUp = { ...values, duration: values.warmUp, watchers: Math.min(500, values.watchers) };
    for (const probe of values.warmUp > 0 ? probes : []) await probe.run(own, warmUp).catch(() => undefined);
    for (const system of systems) await waitUntilIdle(system);
    const samples: Measurement[] = [];
    for (let round = 1; round <= values.rounds; round += 1) {
      for (const system of systems) {
        harness.log(`round ${round} of ${values.rounds}: ${system.name}`);
        for (const probe of probes.filter(({ runsOnce = false }) => round === 1 || !runsOnce))
          samples.push(...(await runProbe(probe, system, values, harness)));
        await waitUntilIdle(system);
      }
    }
    const rows = probes.flatMap(({ metrics }) => metrics).map((metric) => compare(metric, samples));
    const note =
      'Each system has three servers. Each client has its own connection to an arbitrary server: HTTP for ' +
      'Kvorum, gRPC for etcd.';
    return { tables: [{ title: 'Ratio to etcd (above 1, Kvorum is better)', rows, note }], samples };
  },
});

async function runProbe(
  probe: Probe,
  system: Api,
  values: Options,
  harness: Harness,
): Promise<Measurement[]> {
  const outcome = await probe.run(system, values).catch(String);
  return probe.metrics.map(({ name }, index) => {
    const reading = typeof outcome === 'string' ? { error: outcome } : (outcome[index] ?? { value: NaN });
    return harness.logRow({ system: system.name, metric: name, ...reading });
  });
}

/** Returns the result row of one metric. A metric without a result for both systems misses its target. */
export function compare({ name, unit, target }: Metric, samples: readonly Measurement[]): Row {
  const measurements = samples.filter(({ metric }) => metric === name);
  const series = (system: string, field: keyof Reading) =>
    measurements.flatMap((one) => (one.system === system && 'value' in one ? (one[field] ?? []) : []));
  const [own, other] = [series('Kvorum', 'value'), series('etcd', 'value')];
  const ratio = unit === 'ops/s' ? summarizeRatios(own, other) : summarizeRatios(other, own);
  const problems = ['Kvorum', 'etcd'].flatMap((system) => {
    const failed = sum(series(system, 'failed'));
    const errors = measurements.flatMap((one) => (one.system === system && 'error' in one ? one.error : []));
    return [...new Set(errors), ...(failed > 0 ? [`${failed} failed`] : [])].map(
      (text) => `${system}: ${text}`,
    );
  });
  return {
    ...check(name, ratio, { atLeast: target }),
    'CPU ratio': summarizeRatios(series('etcd', 'cpuMicros'), series('Kvorum', 'cpuMicros')),
    Kvorum: summarize(own).median,
    etcd: summarize(other).median,
    unit,
    errors: problems.join('; '),
  };
}

async function preload(system: Api, keys: number): Promise<void> {
  const connection = await system.connect(0);
  for (const prefix of Object.values(listedPrefixes)) {
    for (let from = 0; from < keys; from += 500) {
      const batch = times(500, (index) => listedKey(prefix, from + index));
      await retry(() => connection.putBatch(batch, value));
    }
  }
  connection.close();
}

/** Waits up to 8 seconds until the system uses at most 15% of one core. */
async function waitUntilIdle({ processes }: Api): Promise<void> {
  for (let attempt = 0; attempt < 16; attempt += 1) if ((await processes.cpuPercent(0.5)) <= 15) return;
}

function rateProbe(
  { name, target, leadIn = 0.3 }: { name: string; target: number; leadIn?: number },
  defineLoad: (values: Options) => Omit<Load<ApiConnection>, 'connect'>,
): Probe {
  return {
    metrics: [{ name, unit: 'ops/s', target }],
    async run(system, values) {
      const load = { ...defineLoad(values), connect: (client: number) => system.connect(client) };
      const sample = await measure(system.processes, load, values.duration, values.warmUp > 0 ? leadIn : 0);
      return [{ value: sample.perSecond, cpuMicros: sample.serverCpuMicros, failed: sample.failed }];
    },
  };
}

function listProbe(name: string, target: number, prefix: string, limit: number): Probe {
  return rateProbe({ name, target }, ({ keys }) => ({
    clients: 8,
    prepare: (connection) => async () => {
      const count = await connection.list(prefix, listedKey(prefix, randomIndex(keys - limit - 1)), limit);
      if (count !== limit) throw new Error(`the listing returned ${count} keys instead of ${limit}`);
    },
  }));
}

function renewalProbe(name: string, target: number, clients: number, batchSize: number): Probe {
  return rateProbe({ name, target }, () => ({
    clients,
    operationsPerStep: batchSize,
    async prepare(connection, client) {
      const keys = times(batchSize, (index) => `ttl/${batchSize}/${client}/${index}`);
      await connection.putWithTtl(keys, ttlSeconds);
      return () => connection.renew(keys, ttlSeconds);
    },
  }));
}

/** Measures the median time from starting a write until another client receives its event. */
async function measureEventLatency(system: Api, values: Options): Promise<Reading[]> {
  const writer = await system.connect(0);
  let onEvent: () => void = () => undefined;
  const watcher = await system.watch(1, { key: 'event/', isPrefix: true }, () => onEvent());
  const latencies: number[] = [];
  for (const start = performance.now(); secondsSince(start) < values.duration;) {
    const sentAt = performance.now();
    const received = new Promise<number>((resolve) => (onEvent = () => resolve(performance.now() - sentAt)));
    await writer.put(`event/${latencies.length % 1_000}`, value);
    latencies.push(await received);
  }
  watcher.close();
  writer.close();
  return [{ value: summarize(latencies).median }];
}

/** Measures server CPU time and memory for many watchers on one key, each with its own connection. */
async function measureWatcherCost(system: Api, { watchers: count }: Options): Promise<Reading[]> {
  const { processes } = system;
  const target = { key: 'watched', isPrefix: false };
  const events = 20;
  const megabytesBefore = processes.residentMegabytes();
  const watchers: { close(): void }[] = [];
  let received = 0;
  const open = (index: number) => system.watch(watchers.length + index, target, (more) => (received += more));
  while (watchers.length < count)
    watchers.push(...(await Promise.all(times(Math.min(200, count - watchers.length), open))));
  const writer = await system.connect(0);
  const cpuBefore = processes.cpuMicros();
  for (let event = 1; event <= events; event += 1) {
    await writer.put(target.key, value);
    const startedAt = performance.now();
    while (received < event * count) {
      if (secondsSince(startedAt) > 60) throw new Error(`${event * count - received} events did not arrive`);
      await sleep(0.001);
    }
  }
  const cpuMicros = (processes.cpuMicros() - cpuBefore) / (events * count);
  const kilobytes = ((processes.residentMegabytes() - megabytesBefore) * 1_000) / count;
  for (const client of [...watchers, writer]) client.close();
  return [{ value: cpuMicros }, { value: kilobytes }];
}

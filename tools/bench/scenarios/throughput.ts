/**
 * Measures PUT and GET throughput and latency, optionally compared with etcd, Redis or Kvorum with TLS. In
 * each round, the systems run one at a time: each is started in an empty directory, warmed up, measured
 * through all its endpoints, verified by reading back, and stopped.
 */
import { rmSync } from 'node:fs';
import { measure, type Sample } from '../harness/closed-loop.js';
import { countFsyncs } from '../harness/fsync-count.js';
import type { Harness } from '../harness/harness.js';
import { sleep } from '../harness/timing.js';
import { Keyspace } from '../harness/keyspace.js';
import {
  defineScenario,
  duration,
  flag,
  integer,
  integers,
  type OptionValues,
  type Report,
} from '../harness/scenario.js';
import { sum, summarize, summarizeRatios } from '../harness/statistics.js';
import type { BarChart } from '../report/svg.js';
import { check, formatCell, type Row } from '../report/table.js';
import { etcd } from '../systems/etcd.js';
import { kvorum, kvorumTls } from '../systems/kvorum.js';
import { redis } from '../systems/redis.js';
import { assertInstalled, installedVersion, type System } from '../systems/system.js';

interface Workload {
  title: string;
  valueBytes: number;
  readFraction: number;
  /** Restricts the workload to these client counts. */
  clients?: number[];
}

const put: Workload = { title: 'PUT, 256-byte values', valueBytes: 256, readFraction: 0 };
const get: Workload = { title: 'GET, 256-byte values', valueBytes: 256, readFraction: 1 };
const workloads: Workload[] = [
  put,
  get,
  { title: 'PUT, 4-KiB values', valueBytes: 4_096, readFraction: 0, clients: [64, 256] },
  { title: '80% GET, 20% PUT, 1-KiB values', valueBytes: 1_024, readFraction: 0.8, clients: [64, 256] },
];

/** Endpoints that serve one specific comparison and run only a subset of the measurements. */
const restrictions: Record<string, { workloads: Workload[]; clients: number[] }> = {
  'kvorum-primary': { workloads: [put, get], clients: [1, 64, 256] },
  'etcd-any': { workloads: [put, get], clients: [1, 64, 256] },
};

type Metric = 'perSecond' | 'p50Ms' | 'p99Ms' | 'p999Ms' | 'serverCpuMicros' | 'generatorCpuMicros';

const options = {
  against: { help: 'systems to compare with: etcd, redis or both', defaultText: '', parse: parseSystems },
  tls: flag('compare with a cluster that requires TLS and a token'),
  duration: duration('approximate total run time', '25m'),
  rounds: integer('number of rounds', 3),
  clients: integers('client counts', '1,16,64,256'),
  keys: integer('number of keys', 20_000),
  // A write costs twice as much in the first 10 seconds as after 40, until the JIT and caches are warm.
  warmUp: duration('warm-up after each start', '25s'),
  settle: duration('pause after load for table writes, checkpoints and log compaction', '8s'),
  idle: duration('duration of the idle CPU measurement, or 0s to skip it', '20s'),
};
type Options = OptionValues<typeof options>;

/** Result of one endpoint, workload and client count in one round. */
export interface Measurement extends Sample {
  endpoint: string;
  workload: string;
  clients: number;
}

/** Properties of one system, accumulated over all rounds. */
interface SystemResult {
  system: System;
  idleCpuPercent: number | null;
  fsyncsPerWrite: number[] | null;
  residentMegabytes: number;
  verifiedKeys: number;
}

export const throughput = defineScenario({
  name: 'throughput',
  summary: 'PUT and GET throughput and latency, optionally compared with etcd and Redis',
  options,
  async run(values, harness) {
    const { against, tls, rounds, clients } = values;
    const systems = [kvorum, ...against, ...(tls ? [kvorumTls] : [])];
    const steps = systems.flatMap(({ endpoints }) => endpoints.flatMap((name) => planSteps(name, clients)));
    const seconds = secondsPerStep(values, systems.length, steps.length);
    harness.log(`${steps.length} measurements of ${seconds.toFixed(1)} s per round`);
    const empty = { idleCpuPercent: null, fsyncsPerWrite: null, residentMegabytes: 0, verifiedKeys: 0 };
    const results = systems.map((system): SystemResult => ({ system, ...empty }));
    const measurements: Measurement[] = [];
    for (let round = 1; round <= rounds; round += 1) {
      for (const result of results) {
        harness.log(`round ${round} of ${rounds}: ${result.system.name}`);
        measurements.push(...(await runRound(result, { ...values, seconds, round }, harness)));
      }
    }
    return buildReport(measurements, results);
  },
});

function parseSystems(list: string): System[] {
  return [...new Set(list.match(/[^,]+/g))].map((name) => {
    const system = [etcd, redis].find((candidate) => candidate.name === name);
    if (system === undefined) throw new Error(`Unknown system ${name}. Expected etcd or redis.`);
    assertInstalled(system);
    return system;
  });
}

/** Returns the ordered measurements for one endpoint in one round. */
export function planSteps(endpoint: string, counts: number[]): { workload: Workload; clients: number }[] {
  const restriction = restrictions[endpoint];
  return (restriction?.workloads ?? workloads).flatMap((workload) =>
    counts
      .filter((count) => (workload.clients ?? counts).includes(count))
      .filter((count) => (restriction?.clients ?? counts).includes(count))
      .map((clients) => ({ workload, clients })),
  );
}

/** Returns the duration of each measurement, at least 0.5 seconds, that fills the requested run time. */
export function secondsPerStep(
  values: Pick<Options, 'duration' | 'rounds' | 'idle' | 'warmUp' | 'settle'>,
  systems: number,
  steps: number,
): number {
  const { rounds, idle, warmUp, settle } = values;
  // Estimates: 21 s to start, preload and stop a system, 6 s to count its syncs, and 0.4 s to set up a step.
  const overhead = systems * (rounds * (21 + warmUp + settle) + idle + 6) + rounds * steps * 0.4;
  return Math.max(0.5, (values.duration - overhead) / (rounds * steps));
}

/** Starts, measures and stops one system. Updates `result` and returns the measurements. */
async function runRound(
  result: SystemResult,
  values: Options & { seconds: number; round: number },
  harness: Harness,
): Promise<Measurement[]> {
  const { processes, endpoints } = await result.system.start(harness, harness.port);
  const [first] = endpoints;
  const keyspaces = new Map<number, Keyspace>();
  const keyspaceFor = ({ valueBytes }: Workload) => {
    const keyspace = keyspaces.get(valueBytes) ?? new Keyspace(values.keys, valueBytes);
    keyspaces.set(valueBytes, keyspace);
    return keyspace;
  };
  for (const workload of workloads.filter(({ readFraction }) => readFraction > 0))
    await keyspaceFor(workload).preload(first, { clients: 64 });
  // The first endpoint warms up the shared code, so the others need less time.
  for (const endpoint of endpoints)
    await measure(
      processes,
      keyspaceFor(put).load(endpoint, 64, 0.5),
      values.warmUp / (endpoint === first ? 1 : 5),
    );
  await sleep(values.settle);

  const measurements: Measurement[] = [];
  for (const endpoint of endpoints) {
    for (const { workload, clients } of planSteps(endpoint.name, values.clients)) {
      const load = keyspaceFor(workload).load(endpoint, clients, workload.readFraction);
      const step = { endpoint: endpoint.name, workload: workload.title, clients };
      const sample = await measure(processes, load, values.seconds);
      harness.logRow({
        ...step,
        'ops/s': sample.perSecond,
        'p99 ms': sample.p99Ms,
        error: sample.firstError,
      });
      measurements.push({ ...step, ...sample });
    }
  }

  for (const keyspace of keyspaces.values()) result.verifiedKeys += await keyspace.verify(first, 300);
  result.residentMegabytes = Math.max(result.residentMegabytes, processes.residentMegabytes());
  if (values.round === 1) {
    if (values.idle > 0)
      result.idleCpuPercent = await sleep(values.settle).then(() => processes.cpuPercent(values.idle));
    const write = keyspaceFor(put).writer(await first.connect(1));
    const traceFile = harness.path('strace.log');
    result.fsyncsPerWrite = await countFsyncs(processes.pids(), traceFile, (n) => write(n % values.keys));
  }
  await processes.stop();
  rmSync(harness.path(result.system.name), { recursive: true, force: true });
  return measurements;
}

export function buildReport(all: Measurement[], results: SystemResult[]): Report {
  const measured = workloads.filter(({ title }) => all.some(({ workload }) => workload === title));
  const systemRows = results.map(({ system, ...result }) => ({
    system: `${system.name} ${installedVersion(system) ?? ''}`.trim(),
    'acknowledged write': system.guarantees.write,
    read: system.guarantees.read,
    'syncs per write, by process': result.fsyncsPerWrite?.map(formatCell).join(' + ') ?? null,
    'idle CPU %': result.idleCpuPercent,
    'memory MB': result.residentMegabytes,
    'keys verified': result.verifiedKeys,
  }));
  return {
    tables: [
      ...measured.map((workload) => ({ title: workload.title, rows: workloadRows(all, workload) })),
      { title: 'Systems', rows: systemRows },
      { title: 'Targets', rows: idleTargetRows(results) },
    ],
    charts: [
      ...measured.map((workload) => barChart(all, workload, 'perSecond', 'ops/s')),
      barChart(all, put, 'p99Ms', 'p99 ms'),
      barChart(all, put, 'serverCpuMicros', 'server CPU µs/op'),
    ],
    samples: all,
  };
}

/** Returns the measurements of one step, one for each round. */
function select(all: Measurement[], endpoint: string, { title }: Workload, clients: number): Measurement[] {
  return all.filter((one) => one.endpoint === endpoint && one.workload === title && one.clients === clients);
}

function metricValues(rounds: Measurement[], metric: Metric): number[] {
  return rounds.map((round) => round[metric]);
}

/** Returns the endpoints and ascending client counts at which `workload` was measured. */
function dimensions(all: Measurement[], { title }: Workload): { endpoints: string[]; counts: number[] } {
  const measured = all.filter(({ workload }) => workload === title);
  return {
    endpoints: [...new Set(measured.map(({ endpoint }) => endpoint))],
    counts: [...new Set(measured.map(({ clients }) => clients))].sort((a, b) => a - b),
  };
}

function workloadRows(all: Measurement[], workload: Workload): Row[] {
  const { endpoints, counts } = dimensions(all, workload);
  const row = (clients: number, endpoint: string): Row[] => {
    const rounds = select(all, endpoint, workload, clients);
    if (rounds.length === 0) return [];
    const median = (metric: Metric) => summarize(metricValues(rounds, metric)).median;
    const rates = metricValues(rounds, 'perSecond');
    const ownRates = metricValues(select(all, 'kvorum', workload, clients), 'perSecond');
    return [
      {
        clients,
        endpoint,
        'ops/s': summarize(rates),
        'p50 ms': median('p50Ms'),
        'p99 ms': median('p99Ms'),
        'p99.9 ms': median('p999Ms'),
        'server CPU µs/op': median('serverCpuMicros'),
        'generator CPU µs/op': median('generatorCpuMicros'),
        'generator CPU %': Math.max(...rounds.map((round) => round.generatorCpuPercent)),
        'kvorum ÷ endpoint': endpoint === 'kvorum' ? null : summarizeRatios(ownRates, rates),
        failed: sum(rounds.map(({ failed }) => failed)),
      },
    ];
  };
  return counts.flatMap((clients) => endpoints.flatMap((endpoint) => row(clients, endpoint)));
}

function idleTargetRows(results: SystemResult[]): Row[] {
  return results
    .filter(({ system, idleCpuPercent }) => system === kvorum && idleCpuPercent !== null)
    .map(({ idleCpuPercent }) => check('idle CPU, % of one core', idleCpuPercent, { atMost: 5 }));
}

function barChart(all: Measurement[], workload: Workload, metric: Metric, unit: string): BarChart {
  const { endpoints, counts } = dimensions(all, workload);
  const median = (endpoint: string, clients: number) => {
    const rounds = select(all, endpoint, workload, clients);
    return rounds.length === 0 ? null : summarize(metricValues(rounds, metric)).median;
  };
  return {
    kind: 'bars',
    title: `${workload.title}: ${unit}`,
    groups: counts.map((count) => `${count} client${count === 1 ? '' : 's'}`),
    series: endpoints.map((name) => ({ name, values: counts.map((count) => median(name, count)) })),
  };
}

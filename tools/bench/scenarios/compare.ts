/** The default scenario. Measures the performance targets, and produces the results on the benchmark page. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { baselineOption, compareCpuTime, cpuBenchmarks, defaultCpuLimit } from '../comparison/cpu-time.js';
import { isolationBenchmarks, type IsolationBenchmark } from '../comparison/isolation.js';
import { failedReading, reportComparisons, type Benchmark, type Comparison } from '../comparison/results.js';
import { runRounds } from '../comparison/rounds.js';
import type { WorkloadBenchmark } from '../comparison/workload.js';
import { workloadBenchmarks } from '../comparison/workloads.js';
import { measure } from '../harness/closed-loop.js';
import type { Harness } from '../harness/harness.js';
import { Keyspace } from '../harness/keyspace.js';
import { defineScenario, duration, flag, integer, type OptionValues } from '../harness/scenario.js';
import { check, type Row } from '../report/table.js';
import { describeRevision } from '../systems/build.js';
import { describeEtcd, etcd } from '../systems/etcd.js';
import { Cluster } from '../systems/kvorum.js';
import { installedVersion } from '../systems/system.js';

const workerMemoryTargetMebibytes = 500;
const allBenchmarks: Benchmark[] = [
  ...workloadBenchmarks,
  ...isolationBenchmarks(0),
  ...cpuBenchmarks('', 0),
];
const allIds = allBenchmarks.map(({ id }) => id);

const options = {
  rows: {
    help: `benchmarks to run: default, all, or a list of ${allIds.join(', ')}. A trailing * matches any suffix`,
    defaultText: 'default',
    parse: parseRows,
  },
  rounds: integer('number of rounds', 5),
  // The workers apply their logs in turns. A part of that 4 s cycle would usually miss one of them.
  duration: duration('duration of each measurement', '4s'),
  // A request costs up to twice as much until the JIT compiler and caches are warm. All workloads share this time.
  warmUp: duration('warm-up of each system, or 0s to also skip the lead-ins', '60s'),
  isolationDuration: duration('duration of each phase of the watchers and abusive benchmarks', '20s'),
  keys: integer('number of keys in each small key set', 20_000, 2_000),
  largeKeys: integer('number of keys in the large key set, which YCSB uses', 1_000_000, 2_000),
  workers: integer('number of Kvorum workers; etcd has three members', 3, 3),
  watchers: integer('number of stalled watchers', 10_000),
  baseline: baselineOption,
  allowOldEtcd: flag('accept an etcd older than 3.6, and mark the results as outdated'),
};
type Options = OptionValues<typeof options>;

export const compare = defineScenario({
  name: 'compare',
  summary: 'the performance targets, compared with etcd 3.6 or later and with a baseline revision',
  options,
  async run(values, harness) {
    const isSelected = ({ id }: Benchmark) => values.rows.includes(id);
    const workloads = workloadBenchmarks.filter(isSelected);
    const isolation = isolationBenchmarks(values.watchers).filter(isSelected);
    const cpu = cpuBenchmarks(values.baseline, defaultCpuLimit).filter(isSelected);
    const needsEtcd = workloads.some(({ reference }) => reference === undefined);
    const etcdName = needsEtcd ? describeEtcd(installedVersion(etcd), values.allowOldEtcd) : 'etcd';

    const { comparisons, memory } = await runOnOneCluster(workloads, isolation, values, harness);
    if (cpu.length > 0) {
      const onError = (error: unknown) => cpu.map((benchmark) => failedComparison(benchmark, error));
      comparisons.push(...(await compareCpuTime(cpu, values, harness).catch(onError)));
    }
    const report = reportComparisons(comparisons, etcdName);
    const peers = needsEtcd ? `, ${etcdName} with 3 members, etcd3 ${packageVersion('etcd3')}` : '';
    const summary =
      `Kvorum revision ${describeRevision()} with ${values.workers} workers${peers}. Medians of ` +
      `${values.rounds} × ${values.duration} s after a warm-up of ${values.warmUp} s, with the range in ` +
      `parentheses. The large key set has ${values.largeKeys.toLocaleString('en-US')} keys, and the others ` +
      `have ${values.keys.toLocaleString('en-US')}.`;
    return { ...report, summary, tables: [...report.tables, { title: 'Worker memory', rows: memory }] };
  },
});

/** Expands the argument of `--rows` to benchmark IDs. Throws if a name matches none. */
export function parseRows(list: string): string[] {
  return list.split(',').flatMap((name) => {
    if (name === 'all') return allIds;
    if (name === 'default')
      return allBenchmarks.flatMap(({ id, isOptional }) => (isOptional === true ? [] : id));
    const ids = allIds.filter((id) => (name.endsWith('*') ? id.startsWith(name.slice(0, -1)) : id === name));
    if (ids.length === 0) throw new Error(`Unknown benchmark ${name}. Expected ${allIds.join(', ')}.`);
    return ids;
  });
}

/** Runs the benchmarks that share a cluster, and records the peak worker memory during each group. */
async function runOnOneCluster(
  workloads: readonly WorkloadBenchmark[],
  isolation: readonly IsolationBenchmark[],
  values: Options,
  harness: Harness,
): Promise<{ comparisons: Comparison[]; memory: Row[] }> {
  const [comparisons, memory]: [Comparison[], Row[]] = [[], []];
  if (workloads.length + isolation.length === 0) return { comparisons, memory };
  const cluster = await Cluster.start(harness, { args: ['--workers', String(values.workers)] });
  const recordMemory = (name: string) => {
    const peaks = cluster.peakMegabytes();
    // A worker that has exited has no reading, which misses the target.
    const mebibytes = peaks.includes(0) ? null : (Math.max(...peaks) * 1e6) / 2 ** 20;
    memory.push(
      check(`Peak RSS of a worker (${name}), MiB`, mebibytes, { atMost: workerMemoryTargetMebibytes }),
    );
    if (mebibytes !== null) cluster.resetPeakMemory();
  };
  if (workloads.length > 0) {
    comparisons.push(...(await runRounds(workloads, cluster, values, harness)));
    recordMemory('throughput');
  } else if (values.warmUp > 0) {
    harness.log('warming up');
    const keyspace = new Keyspace(values.keys);
    await keyspace.preload(cluster.endpoint, { clients: 64 });
    await measure(cluster.processes, keyspace.load(cluster.endpoint, 64, 0.5), values.warmUp);
  }
  for (const benchmark of isolation) {
    harness.log(benchmark.title);
    try {
      const [own, reference] = await benchmark.run(cluster, values, harness);
      comparisons.push({ benchmark, isAgainstEtcd: false, own: [own], reference: [reference] });
    } catch (error) {
      comparisons.push(failedComparison(benchmark, error));
    }
    recordMemory(benchmark.id);
  }
  await cluster.processes.stop();
  return { comparisons, memory };
}

function failedComparison(benchmark: Benchmark, error: unknown): Comparison {
  return { benchmark, isAgainstEtcd: false, own: [failedReading(error)], reference: [] };
}

function packageVersion(name: string): string {
  const manifest = createRequire(import.meta.url).resolve(`${name}/package.json`);
  return (JSON.parse(readFileSync(manifest, 'utf8')) as { version: string }).version;
}

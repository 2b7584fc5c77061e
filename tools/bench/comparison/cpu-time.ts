/**
 * Compares worker CPU time per request with a baseline revision. The baseline is fixed, because a series of
 * changes can each be within the noise of its predecessor and still add up to a large regression.
 */
import { defaultLimits } from '../../../core/limits.js';
import { measure } from '../harness/closed-loop.js';
import type { Harness } from '../harness/harness.js';
import { Keyspace } from '../harness/keyspace.js';
import type { OptionSpec } from '../harness/scenario.js';
import { sleep } from '../harness/timing.js';
import { buildRevision, distDirectory } from '../systems/build.js';
import { Cluster } from '../systems/kvorum.js';
import type { Benchmark, Comparison, Reading } from './results.js';

export const baselineOption: OptionSpec<string> = {
  help: 'Git revision with which to compare CPU time',
  defaultText: 'caeb3307',
  parse: (revision) => revision,
};

export const defaultCpuLimit = 1.1;

export interface CpuBenchmark extends Benchmark {
  valueBytes: number;
  readFraction: number;
}

interface CpuOptions {
  baseline: string;
  rounds: number;
  /** Duration of each measurement, in seconds. */
  duration: number;
  /** Total duration of the warm-up of each build, in seconds. */
  warmUp: number;
  keys: number;
}

const clients = 64;

/** Returns the benchmarks. `limit` is the highest acceptable ratio to the baseline. */
export function cpuBenchmarks(baseline: string, limit: number): CpuBenchmark[] {
  const benchmark = (id: string, request: string, valueBytes: number, readFraction: number): CpuBenchmark => {
    const title = `Worker CPU time per ${request} ÷ revision ${baseline}`;
    return { id, title, unit: 'CPU µs', target: { atMost: limit }, valueBytes, readFraction };
  };
  return [
    benchmark('cpu-get', 'GET', 256, 1),
    benchmark('cpu-put', 'PUT', 256, 0),
    benchmark('cpu-mixed', 'mixed request', 1_024, 0.8),
  ];
}

/** Starts a cluster of each build with the launcher's defaults, and applies load to them alternately. */
export async function compareCpuTime(
  benchmarks: readonly CpuBenchmark[],
  options: CpuOptions,
  harness: Harness,
): Promise<Comparison[]> {
  const baselineDist = await buildRevision(options.baseline, harness.log);
  const clusters = [
    await Cluster.start(harness, { name: 'current', dist: distDirectory }),
    await Cluster.start(harness, { name: 'baseline', dist: baselineDist, port: harness.port + 20 }),
  ];
  const drain = () => sleep(options.warmUp === 0 ? 0 : defaultLimits.applyDelayMs / 1_000 + 0.5);
  harness.log('loading keys and warming up both builds');
  for (const { endpoint, processes } of clusters) {
    for (const valueBytes of new Set(benchmarks.map((benchmark) => benchmark.valueBytes)))
      await new Keyspace(options.keys, valueBytes).preload(endpoint, { clients });
    for (const { valueBytes, readFraction } of benchmarks) {
      const load = new Keyspace(options.keys, valueBytes).load(endpoint, clients, readFraction);
      await measure(processes, load, options.warmUp / benchmarks.length, 0);
    }
  }
  await drain();
  const comparisons = [];
  for (const benchmark of benchmarks) {
    const meters = clusters.map((cluster) => new CpuAccount(cluster));
    const keyspace = new Keyspace(options.keys, benchmark.valueBytes);
    for (let round = 1; round <= options.rounds; round += 1) {
      harness.log(`${benchmark.id}: pair ${round} of ${options.rounds}`);
      for (const meter of meters) await meter.applyLoad(keyspace, benchmark.readFraction, options.duration);
    }
    if (benchmark.readFraction < 1) await drain();
    const [own = [], reference = []] = meters.map((meter) => meter.finish());
    comparisons.push({ benchmark, isAgainstEtcd: false, own, reference });
  }
  await Promise.all(clusters.map(({ processes }) => processes.stop()));
  return comparisons;
}

/**
 * Charges a period of load with all worker CPU time until the next period starts. That includes the table writes
 * that the cluster defers into the other build's turn.
 */
class CpuAccount {
  private readonly periods: (Omit<Reading, 'value'> & { startMicros: number; operations: number })[] = [];

  constructor(private readonly cluster: Cluster) {}

  async applyLoad(keyspace: Keyspace, readFraction: number, seconds: number): Promise<void> {
    const { cluster } = this;
    const startMicros = cluster.workerCpuMicros();
    const load = keyspace.load(cluster.endpoint, clients, readFraction);
    const { operations, failed, firstError } = await measure(cluster.processes, load, seconds, 0);
    this.periods.push({ startMicros, operations, failed, firstError });
  }

  /** Returns the CPU time per request of each period. */
  finish(): Reading[] {
    const endMicros = this.cluster.workerCpuMicros();
    return this.periods.map(({ startMicros, operations, ...errors }, index) => ({
      value: ((this.periods[index + 1]?.startMicros ?? endMicros) - startMicros) / operations,
      ...errors,
    }));
  }
}

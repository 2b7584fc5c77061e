/**
 * Preloads all keys, then overwrites them at random for minutes, recording throughput, latency, file sizes and
 * memory per time window. Optionally destroys a worker and its disk halfway through to measure the impact of
 * the rebuild on clients.
 */
import { readdirSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { ClosedLoop, type Sample } from '../harness/closed-loop.js';
import { secondsSince, sleep } from '../harness/timing.js';
import { Keyspace } from '../harness/keyspace.js';
import { LatencyHistogram } from '../harness/latency-histogram.js';
import { defineScenario, duration, flag, integer } from '../harness/scenario.js';
import { sum } from '../harness/statistics.js';
import { lineChart, type Chart } from '../report/svg.js';
import { check, type Row } from '../report/table.js';
import { anyWorker, Cluster, isReplicated } from '../systems/kvorum.js';

export interface Window extends Sample {
  /** Time from the start of the load to the end of this window. */
  atSeconds: number;
  /** Log and table sizes are summed over all workers. `walMegabytes` is the largest single WAL. */
  logMegabytes: number;
  tableMegabytes: number;
  walMegabytes: number;
  residentMegabytes: number;
  /** Whether a worker is down or its replicas are being rebuilt. */
  isRebuilding: boolean;
}

const windowSeconds = 5;

export const sustained = defineScenario({
  name: 'sustained',
  summary: 'throughput, file sizes and memory during minutes of random writes',
  options: {
    duration: duration('duration of the load', '10m'),
    clients: integer('number of clients', 64),
    keys: integer('number of keys', 1_000_000, 10),
    rebuild: flag('kill one worker and delete its data halfway through'),
  },
  async run({ duration: seconds, clients, keys, rebuild }, harness) {
    const cluster = await Cluster.start(harness);
    // The last worker may be killed, so clients do not connect to it. It receives only forwarded requests.
    const victim = rebuild ? cluster.workers.at(-1) : undefined;
    const endpoint = anyWorker(rebuild ? cluster.urls.slice(0, -1) : cluster.urls);
    const keyspace = new Keyspace(keys);
    const secondsPerTenth: number[] = [];
    const preloadStart = performance.now();
    const onProgress = (written: number) => {
      secondsPerTenth.push(secondsSince(preloadStart) - sum(secondsPerTenth));
      harness.log(`loaded ${written} of ${keys} keys`);
    };
    await keyspace.preload(endpoint, { clients, onProgress });

    const loop = await ClosedLoop.start(cluster.processes, keyspace.load(endpoint, clients));
    const latencies = new LatencyHistogram();
    const windows: Window[] = [];
    let isRebuilding = false;
    for (let atSeconds = 0; atSeconds < seconds;) {
      await sleep(windowSeconds);
      const sample = loop.sample(atSeconds + windowSeconds > warmUpSeconds(seconds) ? latencies : undefined);
      atSeconds += sample.seconds;
      const residentMegabytes = cluster.processes.residentMegabytes();
      const window = { ...sample, ...fileSizes(cluster), atSeconds, residentMegabytes, isRebuilding };
      windows.push(window);
      harness.logRow(windowRow(window));
      if (victim === undefined) continue;
      if (isRebuilding) isRebuilding = !(await isRebuilt(cluster, victim).catch(() => false));
      else if (atSeconds >= seconds / 2 && !windows.some((earlier) => earlier.isRebuilding)) {
        // The launcher restarts the worker after five seconds.
        harness.log(`killing ${victim.id} and deleting its data`);
        cluster.killWorker(victim);
        rmSync(path.join(cluster.dataDirectory, victim.id), { recursive: true, force: true });
        isRebuilding = true;
      }
    }
    await loop.stop();
    const preloadRatio = (secondsPerTenth[0] ?? NaN) / (secondsPerTenth[9] ?? NaN);
    const rows = [
      ...evaluate(windows, seconds),
      { metric: 'p99.9 after warm-up, ms', measured: latencies.quantileMs(0.999) },
      { metric: 'preload throughput, last 10% ÷ first 10% of the keys', measured: preloadRatio },
      { metric: 'keys verified', measured: await keyspace.verify(endpoint, 1_000) },
    ];
    return { tables: [{ title: 'Sustained load', rows }], charts: windowCharts(windows), samples: windows };
  },
});

/** Returns the initial part of a run of `seconds` that is excluded as JIT and cache warm-up. */
export function warmUpSeconds(seconds: number): number {
  return Math.min(60, seconds / 5);
}

/** Summarizes the windows of a run of `seconds`. In runs under five minutes, "minute" means a fifth of it. */
export function evaluate(windows: readonly Window[], seconds: number): Row[] {
  const span = warmUpSeconds(seconds);
  const warm = windows.filter(({ atSeconds }) => atSeconds > span);
  const first = warm.filter(({ atSeconds, isRebuilding }) => atSeconds <= 2 * span + 1 && !isRebuilding);
  const last = warm.filter(({ atSeconds }) => atSeconds > (windows.at(-1)?.atSeconds ?? 0) - span);
  const rebuild = warm.filter(({ isRebuilding }) => isRebuilding);
  const beforeRebuild = warm.filter(({ atSeconds }) => atSeconds < (rebuild[0]?.atSeconds ?? 0)).slice(-12);
  const rate = (some: Window[]) =>
    sum(some.map((one) => one.operations)) / sum(some.map((one) => one.seconds));
  const peak = (field: keyof Window & `${string}Megabytes`) => Math.max(...warm.map((one) => one[field]));
  const memoryGrowth = (last.at(-1)?.residentMegabytes ?? NaN) / (first[0]?.residentMegabytes ?? NaN);
  const rebuildRow = check('throughput, during ÷ before the rebuild', rate(rebuild) / rate(beforeRebuild), {
    atLeast: 0.7,
  });
  return [
    check('throughput, last minute ÷ first after warm-up', rate(last) / rate(first), { atLeast: 0.85 }),
    ...(rebuild.length > 0 ? [rebuildRow] : []),
    { metric: 'peak log size of all workers, MB', measured: peak('logMegabytes') },
    { metric: 'peak size of one WAL, MB', measured: peak('walMegabytes') },
    { metric: 'peak memory of all processes, MB', measured: peak('residentMegabytes') },
    { metric: 'memory, at the end ÷ after warm-up', measured: memoryGrowth },
    { metric: 'failed requests', measured: sum(windows.map(({ failed }) => failed)) },
  ];
}

export function windowCharts(windows: readonly Window[]): Chart[] {
  const chart = (title: string, ...ys: string[]) =>
    lineChart(title, windows.map(windowRow), { x: 'seconds', ys });
  return [
    chart('Throughput', 'PUT/s'),
    chart('PUT latency', 'p50 ms', 'p99 ms', 'p99.9 ms'),
    chart('File sizes', 'logs MB', 'largest WAL MB'),
    chart('Memory of all processes', 'memory MB'),
  ];
}

function windowRow(window: Window): Row {
  return {
    seconds: window.atSeconds,
    'PUT/s': window.perSecond,
    'CPU µs/op': window.serverCpuMicros,
    'p50 ms': window.p50Ms,
    'p99 ms': window.p99Ms,
    'p99.9 ms': window.p999Ms,
    'logs MB': window.logMegabytes,
    'largest WAL MB': window.walMegabytes,
    'memory MB': window.residentMegabytes,
    failed: window.failed,
    state: window.isRebuilding ? 'rebuilding' : null,
  };
}

/** Returns whether `victim` has restarted and all partitions are fully replicated. */
export async function isRebuilt(cluster: Cluster, victim: { id: string; pid: number }): Promise<boolean> {
  const status = await cluster.status();
  return isReplicated(status) && status.workers.some(({ id, pid }) => id === victim.id && pid !== victim.pid);
}

export function fileSizes({ dataDirectory }: Cluster): Pick<Window, `${'log' | 'table' | 'wal'}Megabytes`> {
  const sizes = { logMegabytes: 0, tableMegabytes: 0, walMegabytes: 0 };
  for (const worker of readdirSync(dataDirectory).filter((name) => name.startsWith('worker-'))) {
    for (const file of readdirSync(path.join(dataDirectory, worker))) {
      const size =
        (statSync(path.join(dataDirectory, worker, file), { throwIfNoEntry: false })?.size ?? 0) / 1e6;
      if (file.endsWith('-wal')) sizes.walMegabytes = Math.max(sizes.walMegabytes, size);
      else if (file.startsWith('log')) sizes.logMegabytes += size;
      else if (file.startsWith('table')) sizes.tableMegabytes += size;
    }
  }
  return sizes;
}

/**
 * Soak test in which every route is misused in every way at once, while the kernel enforces memory limits. One
 * worker is also paused periodically, to simulate a disk stall.
 */
import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import {
  formatCounts,
  generateLoad,
  observe,
  responsesRow,
  type ResponseCounts,
} from '../abuse/background-load.js';
import { MemoryCgroups } from '../abuse/memory-cgroups.js';
import { MonitoredCluster } from '../abuse/monitored-cluster.js';
import type { Harness } from '../harness/harness.js';
import { increase, scrape } from '../harness/metrics.js';
import { PooledClient, Responses } from '../harness/open-loop.js';
import { killOnExit, nextMessage } from '../harness/process-group.js';
import { defineScenario, duration, integers } from '../harness/scenario.js';
import { sum } from '../harness/statistics.js';
import { sleep } from '../harness/timing.js';
import { check, type Row, type Table } from '../report/table.js';
import { programPath } from '../systems/build.js';

/** The timeout of a worker's readiness probe on Kubernetes. */
const probeTimeoutMs = 2_000;

/** The measurements of one run. */
export interface Impact {
  exitedProcesses: number;
  client: Responses;
  probes: Responses;
  /** The responses to the misbehaving clients. */
  counts: ResponseCounts;
  /** The metrics of all processes before and after the run. */
  metrics: [string, string];
}

export const misbehavingClients = defineScenario({
  name: 'misbehaving-clients',
  summary: 'misuse of all routes at once, under memory limits that the kernel enforces; requires root',
  options: {
    duration: duration('duration for each memory limit', '10m'),
    memoryLimits: integers('memory limits of a worker, in MiB', '1024,512'),
  },
  async run({ duration: seconds, memoryLimits }, harness) {
    const tables: Table[] = [];
    for (const mebibytes of memoryLimits) {
      harness.log(`misbehaving clients for ${seconds} s, with ${mebibytes} MiB per worker`);
      const monitored = await MonitoredCluster.start(harness, new MemoryCgroups(mebibytes));
      for (const table of await soak(monitored, seconds, harness))
        tables.push({ ...table, title: `${table.title} (${mebibytes} MiB)` });
      await monitored.cluster.processes.stop();
    }
    return { tables };
  },
});

async function soak(monitored: MonitoredCluster, seconds: number, harness: Harness): Promise<Table[]> {
  const { cluster, listeners } = monitored;
  const pool = new PooledClient(cluster.urls);
  await pool.preload();
  const probed = [...listeners.controller, ...listeners.operations];
  const before = await scrape(probed);
  await monitored.takePeaks();

  const probes = new Responses();
  const prober = setInterval(() => {
    for (const url of probed) for (const path of ['/livez', '/readyz']) probe(new URL(path, url), probes);
  }, 1_000);
  const stopPausing = pausePeriodically(cluster.workers.at(-1)?.pid ?? NaN);
  const abuser = killOnExit(
    fork(programPath('route-abuser'), [String(seconds), JSON.stringify(listeners)], { execArgv: [] }),
  );
  const load = Promise.all([
    nextMessage(abuser) as Promise<ResponseCounts>,
    generateLoad('misbehaving', seconds, cluster.urls, { localAddress: '127.0.0.2' }),
  ]).then(([routes, others]) => ({ ...routes, ...others }));
  const { responses: client, counts } = await observe(pool, load, 0, harness).finally(stopPausing);
  clearInterval(prober);
  await Promise.all([pool.settled(), sleep(probeTimeoutMs / 1_000)]);

  const peaks = await monitored.takePeaks();
  // A process that has exited fails the run, and the others still have metrics to report.
  const after = await scrape(probed.filter((_url, index) => peaks[index]?.peak !== null));
  const exitedProcesses = peaks.filter(({ peak }) => peak === null).length;
  for (const { name } of peaks.filter(({ peak }) => peak === null)) {
    const log = readFileSync(`${cluster.dataDirectory}/logs/${name}.log`, 'utf8');
    harness.log(`${name} has exited. Its log ends with:\n${log.slice(-2_000)}`);
  }
  const processes = peaks.map(({ name, peak }) => ({
    process: name,
    'peak anonymous memory, MiB': peak?.mebibytes ?? 'exited',
    'longest pause, ms of CPU time': peak?.cpuMs ?? null,
  }));
  return [
    {
      title: 'Well-behaved clients',
      rows: Object.entries({ client, probes }).map(([type, responses]) => ({
        type,
        ...responsesRow(responses),
      })),
    },
    {
      title: 'Misbehaving clients',
      rows: Object.entries(counts).map(([type, byStatus]) => ({
        type,
        responses: formatCounts(Object.entries(byStatus)),
      })),
      note: `Rejections: ${formatCounts(increase(before, after, 'kvorum_rejections_total', 'limit'))}.`,
    },
    { title: 'Processes', rows: processes },
    {
      title: 'Targets',
      rows: evaluate({ exitedProcesses, client, probes, counts, metrics: [before, after] }),
    },
  ];
}

/** Returns one row for each event that must not occur. */
export function evaluate({ exitedProcesses, client, probes, counts, metrics }: Impact): Row[] {
  const counted = (name: string, label = '', value = '') => increase(...metrics, name, label).get(value) ?? 0;
  return Object.entries({
    'killed processes': exitedProcesses,
    'failed probes': probes.failed,
    'errors of the well-behaved client': client.failed,
    'partition failovers': counted('kvorum_controller_reconfigurations_total', 'kind', 'failover'),
    'suspected workers': counted('kvorum_controller_workers_suspected_total'),
    'peer connections closed by a full send queue': counted(
      'kvorum_peer_connections_closed_total',
      'reason',
      'queue_full',
    ),
    'rejections without the name of a limit': counted('kvorum_rejections_total', 'limit', 'other'),
    'responses with 500, or 429 without Retry-After': sum(
      Object.values(counts).map(({ defect = 0 }) => defect),
    ),
  }).map(([metric, count]) => check(metric, count, { atMost: 0 }));
}

/** Sends a probe on a new connection, as the kubelet does. */
function probe(url: URL, responses: Responses): void {
  const startedAt = performance.now();
  let status = 0;
  get(
    url,
    { agent: false, signal: AbortSignal.timeout(probeTimeoutMs) },
    (response) => (status = response.resume().statusCode ?? 0),
  )
    .on('error', () => undefined)
    .on('close', () => responses.add(status, performance.now() - startedAt));
}

/**
 * Pauses a process for 300 ms every 15 seconds. Returns a function that ends the schedule.
 */
function pausePeriodically(pid: number): () => void {
  const signal = (name: NodeJS.Signals) => {
    try {
      process.kill(pid, name);
    } catch {
      // The worker has exited, which `evaluate` reports.
    }
  };
  const timer = setInterval(() => {
    signal('SIGSTOP');
    setTimeout(signal, 300, 'SIGCONT');
  }, 15_000);
  process.once('exit', () => signal('SIGCONT'));
  return () => clearInterval(timer);
}

/**
 * Soak test with misbehaving clients. Measures one well-behaved client first under misbehaving load, then
 * under baseline load with the same CPU usage. In both phases one worker is paused periodically to simulate a
 * disk stall.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpus } from 'node:os';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import type { Harness } from '../harness/harness.js';
import { sleep } from '../harness/timing.js';
import { increase, scrape } from '../harness/metrics.js';
import { PooledClient, Responses } from '../harness/open-loop.js';
import { killOnExit } from '../harness/process-group.js';
import { defineScenario, duration } from '../harness/scenario.js';
import { sum } from '../harness/statistics.js';
import { check, type Row } from '../report/table.js';
import { distDirectory } from '../systems/build.js';
import { Cluster, workerMemoryLimitMegabytes } from '../systems/kvorum.js';

/** The load generator is plain JavaScript, so it is not compiled to `dist`. */
const generator = path.join(distDirectory, '../tools/bench/programs/misbehaving-clients.mjs');

/** Response counts of the background load, by client type and status. */
type ResponseCounts = Record<string, Record<string, number>>;

/** Results of one phase: the responses of the well-behaved client, and the background load. */
interface Observation {
  responses: Responses;
  /** CPU utilization of the host. */
  cpuPercent: number;
  counts: ResponseCounts;
}

/** Effects of the misbehaving clients on the cluster. */
export interface Impact {
  failovers: number;
  /** Number of closed peer connections, by reason. */
  closedConnections: Map<string, number>;
  /** Peak memory of each worker, or 0 if it has exited. */
  peakMegabytes: number[];
}

export const misbehavingClients = defineScenario({
  name: 'misbehaving-clients',
  summary: 'impact of large values, idle connections and reconnect storms on a well-behaved client',
  options: { duration: duration('duration of the misbehaving load', '30m') },
  async run({ duration: seconds }, harness) {
    const cluster = await Cluster.start(harness);
    const { urls } = cluster;
    const client = new PooledClient(urls);
    await client.preload();
    harness.log('warming up');
    await generateLoad('baseline', Math.min(30, seconds / 4), urls);

    const scrapeAll = () => scrape([cluster.controllerUrl, ...urls]);
    const before = await scrapeAll();
    const stopPausing = pausePeriodically(cluster.workers.at(-1)?.pid ?? NaN);
    try {
      const misbehaving = await observeMisbehaving(client, urls, seconds, harness);
      const after = await scrapeAll();
      const impact: Impact = {
        failovers:
          increase(before, after, 'kvorum_controller_reconfigurations_total', 'kind').get('failover') ?? 0,
        closedConnections: increase(before, after, 'kvorum_peer_connections_closed_total', 'reason'),
        peakMegabytes: cluster.peakMegabytes(),
      };
      const baselineSeconds = Math.min(300, seconds / 2);
      const baseline = await observeBaseline(client, urls, baselineSeconds, misbehaving.cpuPercent, harness);
      const phases = Object.entries({ misbehaving, baseline }).map(([load, { responses, cpuPercent }]) => ({
        load,
        ...responsesRow(responses),
        'host CPU %': cpuPercent,
      }));
      const counts = Object.entries(misbehaving.counts).map(([type, byStatus]) => ({
        type,
        responses: formatCounts(Object.entries(byStatus)),
      }));
      const targets = evaluate(
        misbehaving.responses,
        baseline.responses,
        impact,
        workerMemoryLimitMegabytes(),
      );
      return {
        tables: [
          { title: 'Well-behaved client', rows: phases },
          { title: 'Misbehaving clients', rows: counts },
          {
            title: 'Targets',
            rows: targets,
            note: `Closed peer connections: ${formatCounts(impact.closedConnections)}.`,
          },
        ],
      };
    } finally {
      stopPausing();
    }
  },
});

/** Checks the responses of the well-behaved client in both phases, and the impact on the cluster. */
export function evaluate(
  misbehaving: Responses,
  baseline: Responses,
  impact: Impact,
  limitMegabytes: number,
): Row[] {
  const none = { atMost: 0 };
  return [
    check('errors other than 429', misbehaving.failed - (misbehaving.failures.get(429) ?? 0), none),
    check('p99, misbehaving ÷ baseline load', misbehaving.p99Ms / baseline.p99Ms, { atMost: 5 }),
    check('partition failovers', impact.failovers, none),
    check(
      'peer connections closed by a full send queue',
      impact.closedConnections.get('queue_full') ?? 0,
      none,
    ),
    check('peak worker memory, MB', Math.max(...impact.peakMegabytes), { atMost: limitMegabytes }),
    check('worker restarts', impact.peakMegabytes.filter((megabytes) => megabytes === 0).length, none),
  ];
}

/** Measures `client` for `seconds` next to misbehaving clients. */
export function observeMisbehaving(
  client: PooledClient,
  urls: URL[],
  seconds: number,
  harness: Harness,
): Promise<Observation> {
  harness.log(`misbehaving clients for ${seconds} s`);
  return observe(client, generateLoad('misbehaving', seconds, urls), 0, harness);
}

/**
 * Measures `client` for `seconds` next to well-behaved clients, after a ramp-up in which they adjust their
 * request rate until the host's CPU utilization is `cpuPercent`.
 */
export function observeBaseline(
  client: PooledClient,
  urls: URL[],
  seconds: number,
  cpuPercent: number,
  harness: Harness,
): Promise<Observation> {
  harness.log(`baseline clients with the same CPU usage for ${seconds} s`);
  const rampUpSeconds = seconds / 3;
  const load = generateLoad('baseline', rampUpSeconds + seconds, urls, cpuPercent);
  return observe(client, load, rampUpSeconds, harness);
}

/**
 * Runs background load in a separate process, so that it does not slow down the measured client.
 *
 * @param cpuPercent - Host CPU utilization to maintain by adjusting the pause between baseline requests.
 */
async function generateLoad(
  mode: 'misbehaving' | 'baseline',
  seconds: number,
  urls: URL[],
  cpuPercent?: number,
): Promise<ResponseCounts> {
  const args = [generator, mode, String(seconds), ...urls.map(String)];
  const child = killOnExit(spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] }));
  child.stdin.on('error', () => undefined);
  const hostCpuPercent = createHostCpuMeter();
  let pauseMs = 50;
  const timer = setInterval(() => {
    if (cpuPercent === undefined) return;
    pauseMs = Math.min(500, Math.max(0.5, pauseMs * (hostCpuPercent() < cpuPercent ? 0.8 : 1.25)));
    child.stdin.write(`${pauseMs > 0.5 ? pauseMs : 0}\n`);
  }, 250);
  const [output] = await Promise.all([readText(child.stdout), once(child, 'exit')]);
  clearInterval(timer);
  if (child.exitCode !== 0) throw new Error(`the load generator exited with code ${String(child.exitCode)}`);
  return JSON.parse(output) as ResponseCounts;
}

/** Measures the well-behaved client until `load` completes, excluding the first `rampUpSeconds`. */
async function observe(
  client: PooledClient,
  load: Promise<ResponseCounts>,
  rampUpSeconds: number,
  harness: Harness,
): Promise<Observation> {
  const stopRampUp = client.start(new Responses());
  await Promise.race([load, sleep(rampUpSeconds)]).finally(stopRampUp);
  const responses = new Responses();
  const hostCpuPercent = createHostCpuMeter();
  const timer = setInterval(() => harness.logRow(responsesRow(responses)), 10_000);
  const stop = client.start(responses);
  const counts = await load.finally(stop).finally(() => clearInterval(timer));
  return { responses, cpuPercent: hostCpuPercent(), counts };
}

/**
 * Pauses a process for 300 ms every 15 seconds, which affects too few requests to determine the p99. Returns a
 * function that ends the schedule.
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

/** Returns a function that reports the host-wide CPU utilization since its previous call, in percent. */
function createHostCpuMeter(): () => number {
  const read = () => ({
    busy: sum(cpus().map(({ times }) => times.user + times.nice + times.sys + times.irq)),
    idle: sum(cpus().map(({ times }) => times.idle)),
  });
  let previous = read();
  return () => {
    const current = read();
    const [busy, idle] = [current.busy - previous.busy, current.idle - previous.idle];
    previous = current;
    return (100 * busy) / Math.max(1, busy + idle);
  };
}

function responsesRow({ latencies, p99Ms, failures }: Responses): Row {
  return { 'p50 ms': latencies.quantileMs(0.5), 'p99 ms': p99Ms, 'errors by status': formatCounts(failures) };
}

function formatCounts(counts: Iterable<[string | number, number]>): string {
  return [...counts].map(([outcome, count]) => `${count} × ${outcome}`).join(', ') || 'none';
}

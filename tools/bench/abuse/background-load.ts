/** Measures a well-behaved client next to misbehaving clients, or next to normal ones with the same CPU usage. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpus } from 'node:os';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import type { Harness } from '../harness/harness.js';
import { sleep } from '../harness/timing.js';
import { type PooledClient, Responses } from '../harness/open-loop.js';
import { killOnExit } from '../harness/process-group.js';
import { sum } from '../harness/statistics.js';
import type { Row } from '../report/table.js';
import { distDirectory } from '../systems/build.js';

/** The load generator is plain JavaScript, so it is not compiled to `dist`. */
const generator = path.join(distDirectory, '../tools/bench/programs/misbehaving-clients.mjs');

/** Response counts of the background load, by client type and status. */
export type ResponseCounts = Record<string, Record<string, number>>;

/** Results of one phase: the responses of the well-behaved client, and the background load. */
interface Observation {
  responses: Responses;
  /** CPU utilization of the host. */
  cpuPercent: number;
  counts: ResponseCounts;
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
  const load = generateLoad('baseline', rampUpSeconds + seconds, urls, { cpuPercent });
  return observe(client, load, rampUpSeconds, harness);
}

/**
 * Runs background load in a separate process, so that it does not slow down the measured client.
 *
 * @param cpuPercent - Host CPU utilization to maintain by adjusting the pause between baseline requests.
 */
export async function generateLoad(
  mode: 'misbehaving' | 'baseline',
  seconds: number,
  urls: URL[],
  { cpuPercent, localAddress }: { cpuPercent?: number; localAddress?: string } = {},
): Promise<ResponseCounts> {
  const args = [generator, mode, String(seconds), ...urls.map(String)];
  const env = { ...process.env, LOCAL_ADDRESS: localAddress };
  const child = killOnExit(spawn(process.execPath, args, { env, stdio: ['pipe', 'pipe', 'inherit'] }));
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
export async function observe(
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

export function responsesRow({ latencies, p99Ms, failures }: Responses): Row {
  return { 'p50 ms': latencies.quantileMs(0.5), 'p99 ms': p99Ms, 'errors by status': formatCounts(failures) };
}

export function formatCounts(counts: Iterable<[string | number, number]>): string {
  return [...counts].map(([outcome, count]) => `${count} × ${outcome}`).join(', ') || 'none';
}

/** @level full */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { workerMetricDeclarations } from '../../../node/telemetry/metrics/worker-metrics.js';
import { controllerMetricDeclarations } from '../../../operator/metrics/controller-metrics.js';
import { labelCombinations } from '../../../platform/metrics/metrics.js';
import type { MetricDeclaration } from '../../../platform/metrics/metric-declarations.js';
import { runtimeMetricNames } from '../../../platform/metrics/process-metrics.js';
import { ProcessCluster } from '../harness/cluster.js';
import { itWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);
const partitions = 16;
let cluster: ProcessCluster;

/** Metric values, keyed by the series name with its labels. */
type Scrape = ReadonlyMap<string, number>;

async function textOf(url: string): Promise<string> {
  const reply = await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(10_000) });
  if (!reply.ok) throw new Error(`metrics of ${url}: ${reply.status}`);
  return reply.text();
}

async function scrape(url: string): Promise<Scrape> {
  const lines = (await textOf(url)).split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.map((line) => [
      line.slice(0, line.lastIndexOf(' ')),
      Number(line.slice(line.lastIndexOf(' ') + 1)),
    ]),
  );
}

function total(scraped: Scrape, prefix: string): number {
  let sum = 0;
  for (const [series, value] of scraped) if (series.startsWith(prefix)) sum += value;
  return sum;
}

function namesIn(text: string): string[] {
  return [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)]
    .map(([, name = '', type = '']) => `${name} ${type}`)
    .sort();
}

function namesDeclared(declarations: readonly MetricDeclaration[]): string[] {
  const own = declarations.map(({ name, type }) => `${name} ${type}`);
  return own.sort();
}

beforeAll(async () => {
  const options = ['--partitions', String(partitions), '--no-restart', '--replacement-delay', '3s'];
  cluster = await ProcessCluster.start([
    ...options,
    '--metrics-per-partition',
    // Without log history, a new replica requires a snapshot transfer.
    ...['--history-bytes', '1'],
  ]);
}, 300_000);

afterAll(() => cluster.stop());

describe('metrics of a real cluster', () => {
  const programs: [string, () => string, readonly MetricDeclaration[]][] = [
    ['worker', () => cluster.workerUrl(0), workerMetricDeclarations],
    ['controller', () => cluster.controller, controllerMetricDeclarations],
  ];

  it.each(programs)(
    'include exactly the declared metrics of the %s, plus runtime metrics',
    async (_program, url, declarations) => {
      const found = namesIn(await textOf(url()));
      const isRuntime = (line: string) => runtimeMetricNames.has(line.split(' ')[0] ?? '');
      expect(found.filter((line) => !isRuntime(line))).toEqual(namesDeclared(declarations));
      expect(found.filter(isRuntime).length).toBeGreaterThan(8);
    },
  );

  it.each(programs)(
    'include every series of the %s whose label values are known in advance',
    async (_program, url, declarations) => {
      const scraped = await scrape(url());
      for (const { name, type, labels } of declarations) {
        for (const series of labelCombinations(labels)) {
          const text = Object.entries(series).map(([label, value]) => `${label}="${value}"`);
          const inBraces = text.length === 0 ? '' : `{${text.join(',')}}`;
          expect([...scraped.keys()]).toContain(
            `${type === 'histogram' ? `${name}_count` : name}${inBraces}`,
          );
        }
      }
    },
  );

  itWith('prometheus').each(programs)('of the %s pass promtool checks', async (_program, url) => {
    const input = await textOf(url());
    expect(execFileSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' })).toBe('');
  });

  it('include per-partition series when enabled', async () => {
    const scraped = await scrape(cluster.workerUrl(0));
    const primaries = scraped.get('kvorum_primaries') ?? 0;
    expect(primaries).toBeGreaterThan(0);
    expect(total(scraped, 'kvorum_partition_primary{')).toBe(primaries);
  });
});

async function workers(): Promise<Scrape[]> {
  const { workers: listed } = await cluster.status();
  return Promise.all(listed.filter(({ state }) => state === 'ready').map(({ url }) => scrape(url)));
}

function over(scrapes: readonly Scrape[], prefix: string): number {
  return scrapes.reduce((sum, scraped) => sum + total(scraped, prefix), 0);
}

describe('metric values', () => {
  const value = 'x'.repeat(200);
  const put = (key: string, index = 0) =>
    fetch(`${cluster.workerUrl(index)}/v1/kv/${key}`, { method: 'PUT', body: value });

  it('reflect writes: quorum latency, phases, batches, requests and bytes', async () => {
    const before = await workers();
    for (let index = 0; index < 64; index += 1) expect((await put(`key-${index}`)).ok).toBe(true);
    // A write is acknowledged by a quorum, so its third replica may still be committing it.
    await until('the writes on every replica', async (observe) => {
      const entries = 'kvorum_log_commit_entries_sum';
      return observe(over(await workers(), entries) - over(before, entries)) >= 3 * 64;
    });
    const after = await workers();
    const grown = (prefix: string) => over(after, prefix) - over(before, prefix);
    expect(grown('kvorum_quorum_write_duration_seconds_count')).toBe(64);
    for (const phase of ['queue', 'local_fsync', 'first_follower', 'reply']) {
      expect(grown(`kvorum_quorum_write_phase_duration_seconds_count{phase="${phase}"}`)).toBe(64);
    }
    expect(grown('kvorum_request_duration_seconds_count{method="PUT",class="2xx"}')).toBe(64);
    expect(grown('kvorum_requests_total{method="PUT"')).toBe(64);
    // One entry on each of three replicas.
    expect(grown('kvorum_log_commit_entries_sum')).toBe(3 * 64);
    expect(grown('kvorum_log_fsync_duration_seconds_count')).toBeGreaterThan(0);
    expect(grown('kvorum_forwards_total')).toBeGreaterThan(0);
    expect(grown('kvorum_event_loop_flushes_total')).toBeGreaterThan(64);
    expect(grown('kvorum_peer_bytes_total{direction="sent"}')).toBeGreaterThan(64 * 2 * value.length);
    expect(grown('kvorum_peer_writes_total')).toBeGreaterThan(0);
    expect(grown('kvorum_peer_messages_sent_total')).toBeGreaterThan(grown('kvorum_peer_writes_total'));
    const slowest = total(after[0] ?? new Map<string, number>(), 'kvorum_quorum_write_duration_seconds_sum');
    expect(slowest).toBeGreaterThan(0);
  });

  it('reflect reads, including those of missing keys', async () => {
    const before = await workers();
    expect((await fetch(`${cluster.workerUrl(1)}/v1/kv/key-1`)).status).toBe(200);
    expect((await fetch(`${cluster.workerUrl(1)}/v1/kv/none`)).status).toBe(404);
    const after = await workers();
    const grown = (prefix: string) => over(after, prefix) - over(before, prefix);
    expect(grown('kvorum_requests_total{method="GET",code="404"}')).toBe(1);
    expect(grown('kvorum_request_duration_seconds_count{method="GET",class="2xx"}')).toBe(1);
    expect(grown('kvorum_reads_total')).toBe(2);
  });

  it('reflect a worker failure, from failover to full replication', async () => {
    const before = await scrape(cluster.controller);
    const led = before.get('kvorum_cluster_worker_primaries{worker="worker-4"}') ?? 0;
    const held = before.get('kvorum_cluster_worker_replicas{worker="worker-4"}') ?? 0;
    process.kill(await cluster.pidOf('worker-4'), 'SIGKILL');
    const after = await until(
      'copied elsewhere',
      async () => {
        const scraped = await scrape(cluster.controller);
        const full = scraped.get('kvorum_cluster_partitions{state="fully_replicated"}');
        const lost = scraped.get('kvorum_cluster_workers{state="unreachable"}');
        return full === partitions && lost === 1 ? scraped : undefined;
      },
      200_000,
    );
    const grown = (prefix: string) => total(after, prefix) - total(before, prefix);
    expect(grown('kvorum_controller_workers_declared_dead_total')).toBe(1);
    expect(grown('kvorum_controller_workers_suspected_total')).toBeGreaterThan(0);
    expect(
      grown('kvorum_controller_reconfigurations_total{kind="failover",result="success"}'),
    ).toBeGreaterThanOrEqual(led);
    expect(grown('kvorum_controller_failover_duration_seconds_count')).toBeGreaterThanOrEqual(led);
    expect(grown('kvorum_controller_failover_duration_seconds_sum')).toBeGreaterThan(0);
    expect(grown('kvorum_cluster_replicas_placed_total{kind="missing"}')).toBeGreaterThanOrEqual(held);
    expect(grown('kvorum_controller_ring_writes_total{result="success"}')).toBeGreaterThan(1);
    expect(grown('kvorum_cluster_ring_version')).toBeGreaterThan(1);
    expect(after.get('kvorum_cluster_replicas_missing')).toBe(0);
    expect(after.get('kvorum_cluster_repair_remaining_seconds')).toBe(0);
    expect(after.get('kvorum_cluster_worker_heartbeat_age_seconds{worker="worker-4"}')).toBeGreaterThan(3);
    const others = await workers();
    expect(over(others, 'kvorum_snapshot_transfer_bytes_total{direction="received"}')).toBeGreaterThan(0);
    expect(over(others, 'kvorum_snapshot_transfers_total{result="installed"}')).toBeGreaterThan(0);
    expect(over(others, 'kvorum_peer_connected{peer="worker-4"}')).toBe(0);
    expect(over(others, 'kvorum_epochs_served_total')).toBeGreaterThan(partitions);
  });

  it('reflect failures by reason when the quorum is lost', async () => {
    process.kill(await cluster.pidOf('worker-3'), 'SIGKILL');
    process.kill(await cluster.pidOf('worker-2'), 'SIGKILL');
    const left = cluster.workerUrl(0);
    const reply = await put('key-1');
    expect(reply.status).toBeGreaterThanOrEqual(500);
    expect(total(await scrape(left), 'kvorum_quorum_failures_total{operation="write"')).toBe(1);
    await until('seen by the controller', async () => {
      const scraped = await scrape(cluster.controller);
      return scraped.get('kvorum_cluster_partitions{state="without_quorum"}') === partitions;
    });
  });
});

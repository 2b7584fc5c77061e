// The sequence of kind:demo: steady load, the outage of a worker, its recovery, and the verification.
import { setTimeout as sleep } from 'node:timers/promises';
import { checkDashboards } from './dashboard-check.mjs';
import { DemoLoad } from './demo-load.mjs';

const reportIntervalMs = 5_000;

/**
 * Runs the demo.
 *
 * @param demo.urls - The base URLs of workers that stay up.
 * @param demo.prometheusUrl - The Prometheus that scrapes the cluster, or null to skip the dashboard check.
 * @param demo.labels - The `namespace` and `cluster` labels of the metrics, and the `worker` that is killed.
 * @param demo.seconds - The `steady` time before and after the outage, the `outage`, and the `scrape` interval.
 * @throws Error if a write is lost, a request fails despite retries, the cluster does not recover, or the dashboards
 *   do not show the failover.
 */
export async function runDemo(demo) {
  const { urls, labels, seconds, log } = demo;
  const load = new DemoLoad(urls);
  const startedAt = Date.now();
  const total = { succeeded: 0, failed: 0, retries: 0, slowestMs: 0 };
  const report = async () => {
    const { succeeded, failed, retries, slowestMs, lastError } = load.takeInterval();
    total.succeeded += succeeded;
    total.failed += failed;
    total.retries += retries;
    total.slowestMs = Math.max(total.slowestMs, slowestMs);
    const elapsed = `${Math.round((Date.now() - startedAt) / 1_000)} s`.padStart(7);
    const requests = `${succeeded} requests succeeded, ${failed} failed, slowest ${slowestMs} ms`;
    log(`${elapsed}  ${requests}; ${await describeReplication(urls[0])}`);
    if (lastError !== undefined) log(`         ${lastError}`);
  };
  log(`Sending ${demo.ratePerSecond} requests per second, half of them writes`);
  await load.start(demo.ratePerSecond);
  const reporter = setInterval(report, reportIntervalMs);
  let killedAt;
  try {
    await sleep(seconds.steady * 1_000);
    log(`Killing ${labels.worker} with SIGKILL, and keeping it down for ${seconds.outage} s`);
    killedAt = Date.now();
    await demo.killWorker();
    await sleep(seconds.outage * 1_000);
    log(`Restarting ${labels.worker}`);
    await demo.restartWorker();
    await demo.waitForRecovery();
    await sleep(seconds.steady * 1_000);
  } finally {
    clearInterval(reporter);
    await load.stop();
  }
  await report();
  log(
    `\nRequests: ${total.succeeded} succeeded and ${total.failed} failed. The slowest took ${total.slowestMs} ms. Retries: ${total.retries}.`,
  );
  await verifyWrites(load, log);
  if (total.failed > 0) throw new Error(`${total.failed} requests failed`);
  await verifyDashboards(demo, { startedAt, killedAt, endedAt: Date.now() });
}

async function describeReplication(url) {
  try {
    const response = await fetch(`${url}/v1/status`, { signal: AbortSignal.timeout(2_000) });
    const { partitions } = await response.json();
    return `${partitions.fullyReplicated}/${partitions.total} partitions fully replicated`;
  } catch {
    return 'replication status unavailable';
  }
}

async function verifyWrites(load, log) {
  const lost = await load.findLostKeys();
  const { length } = load.acknowledged;
  if (lost.length > 0)
    throw new Error(`${lost.length} of ${length} acknowledged writes were lost, such as ${lost[0]}`);
  log(`Data: all ${length} acknowledged writes were read back.`);
}

async function verifyDashboards({ prometheusUrl, labels, seconds, log }, times) {
  if (prometheusUrl === null) return log('Dashboards: not checked, because Prometheus is not running.');
  const { queries, findings, problems } = await checkDashboards(prometheusUrl, labels, seconds.scrape, times);
  if (problems.length > 0) throw new Error(['the dashboard check failed:', ...problems].join('\n  - '));
  log([`Dashboards: all ${queries} queries returned data from Prometheus.`, ...findings].join('\n  - '));
}

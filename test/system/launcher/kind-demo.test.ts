/**
 * Runs the sequence of `kind:demo` on a local cluster, with a real Prometheus and the dashboards of the chart.
 *
 * @level nightly
 */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { itWith } from '../../support/conditional-tests.js';
import { loadScript } from '../../support/scripts.js';
import { ProcessCluster } from '../harness/cluster.js';
import { RunningPrometheus } from '../monitoring/prometheus.js';
import { until } from '../../support/until.js';

const { runDemo } = loadScript('kind/demo.mjs') as { runDemo: (demo: object) => Promise<void> };
const workers = 4;
const worker = 'worker-4';
let cluster: ProcessCluster;

jest.setTimeout(200_000);

beforeAll(async () => {
  cluster = await ProcessCluster.start(['--partitions', '16']);
});

afterAll(() => cluster.stop());

const common = () => ({
  urls: [0, 1, 2].map((index) => cluster.workerUrl(index)),
  labels: { namespace: 'local', cluster: 'kvorum', worker },
  ratePerSecond: 40,
  waitForRecovery: () => cluster.settled(),
});

itWith('prometheus')(
  'every dashboard query returns data during the demo, and the failover is visible',
  async () => {
    const prometheus = await RunningPrometheus.start(cluster.port, workers, { groups: [] });
    const pid = await cluster.pidOf(worker);
    const lines: string[] = [];
    try {
      await until('all targets are up', async () => (await prometheus.query('up == 1')).length > workers);
      await runDemo({
        ...common(),
        prometheusUrl: prometheus.url,
        seconds: { steady: 6, outage: 8, scrape: 2 },
        // The launcher restarts a killed worker at once, so the worker is stopped first.
        killWorker: () => process.kill(pid, 'SIGSTOP'),
        restartWorker: () => process.kill(pid, 'SIGKILL'),
        log: (line: string) => lines.push(line),
      });
    } finally {
      await prometheus.stop();
    }
    const output = lines.join('\n');
    expect(output).toMatch(/; \d\/16 partitions fully replicated[^]*16\/16 partitions fully replicated/);
    expect(output).toMatch(
      /all \d{2,} acknowledged writes were read back[^]*all \d{2,} queries returned data/,
    );
  },
);

it('the demo fails if acknowledged writes are missing', async () => {
  const demo = runDemo({
    ...common(),
    prometheusUrl: null,
    seconds: { steady: 0.5, outage: 0 },
    killWorker: () => fetch(`${cluster.workerUrl(0)}/v1/keys?prefix=kind-demo/`, { method: 'DELETE' }),
    restartWorker: () => undefined,
    log: () => undefined,
  });
  await expect(demo).rejects.toThrow(/\d+ of \d+ acknowledged writes were lost/);
});

/** Runs the demo through a proxy that returns `status` for the second write, after the worker has applied it. */
async function runWithFailedWrite(status: number): Promise<{ output: string; replays: number }> {
  let [writes, replays] = [0, 0];
  const proxy = createServer((incoming, response) => {
    const { method, headers, url = '' } = incoming;
    const onReply = (reply: IncomingMessage) => {
      if (method === 'PUT') writes += 1;
      if ('idempotency-replayed' in reply.headers) replays += 1;
      reply.pipe(response.writeHead(method === 'PUT' && writes === 2 ? status : (reply.statusCode ?? 502)));
    };
    incoming.pipe(request(cluster.workerUrl(0) + url, { method, headers }, onReply));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const lines: string[] = [];
  await runDemo({
    ...common(),
    urls: [`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`],
    prometheusUrl: null,
    seconds: { steady: 0, outage: 0 },
    killWorker: () => until('a write has failed', () => writes >= 2),
    restartWorker: () => undefined,
    log: (line: string) => lines.push(line),
  }).finally(() => proxy.close());
  return { output: lines.join('\n'), replays };
}

it('the demo retries a write with an unknown outcome, without applying it twice', async () => {
  const { output, replays } = await runWithFailedWrite(504);
  expect(output).toMatch(/succeeded and 0 failed.*Retries: [1-9]/);
  expect(replays).toBeGreaterThan(0);
});

it('the demo fails if a request fails', async () => {
  await expect(runWithFailedWrite(500)).rejects.toThrow('1 requests failed');
});

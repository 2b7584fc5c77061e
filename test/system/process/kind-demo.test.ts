/** Runs the sequence of `kind:demo` on a local cluster, with a real Prometheus and the dashboards of the chart. */
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { itWith } from '../../support/conditional-tests.js';
import { loadScript } from '../../support/scripts.js';
import { ProcessCluster } from './cluster.js';
import { RunningPrometheus } from './prometheus.js';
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

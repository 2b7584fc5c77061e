/** Lists, counts and exports all keys, and measures worker memory and the latency of concurrent writes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { sleep } from '../harness/timing.js';
import { LatencyHistogram } from '../harness/latency-histogram.js';
import { PacedWriter } from '../harness/open-loop.js';
import { defineScenario, duration, integer } from '../harness/scenario.js';
import { sum, summarize } from '../harness/statistics.js';
import { check, type Row } from '../report/table.js';
import { programPath } from '../systems/build.js';
import { startLoadedCluster } from '../systems/kvorum-api.js';

const scans = ['list', 'count', 'export'];
const scanClient = programPath('scan-client');

/** Results of a period of writes during one type of scan, or during `none`. */
interface Phase {
  scan: string;
  latencies: LatencyHistogram;
  peakMegabytes: number;
  requests: number;
  failed: number;
  /** Write p99 divided by that of the preceding phase without a scan. */
  slowdown: number;
}

export const scan = defineScenario({
  name: 'scan',
  summary: 'impact of list, count and export on concurrent writes',
  options: {
    keys: integer('number of keys', 1_000_000),
    valueBytes: integer('size of each value', 256),
    duration: duration('duration of each measurement', '5s'),
    rounds: integer('number of rounds', 3),
  },
  async run({ keys, valueBytes, duration: seconds, rounds }, harness) {
    const cluster = await startLoadedCluster(harness, keys, valueBytes);
    const writer = new PacedWriter(cluster.urls);
    const runPhase = async (type: string, baseline?: Phase): Promise<Phase> => {
      writer.sample();
      cluster.resetPeakMemory();
      const totals = await runScan(type, seconds, cluster.urls);
      const { latencies, failed, p99Ms } = writer.sample();
      const slowdown = p99Ms / (baseline?.latencies.quantileMs(0.99) ?? p99Ms);
      const peakMegabytes = Math.max(...cluster.peakMegabytes());
      return { ...totals, scan: type, latencies, peakMegabytes, failed: failed + totals.failed, slowdown };
    };
    const phases: Phase[] = [];
    for (let round = 0; round <= rounds; round += 1) {
      harness.log(round === 0 ? 'warming up' : `round ${round} of ${rounds}`);
      for (const type of scans) {
        const baseline = await runPhase('none');
        const scanning = await runPhase(type, baseline);
        if (round > 0) phases.push(baseline, scanning);
      }
    }
    await writer.stop();
    const during = (type: string) => phases.filter((phase) => phase.scan === type);
    const slowdown = (type: string) => summarize(during(type).map((phase) => phase.slowdown));
    const targets = [
      ...scans.map((type) => check(`write p99, during ÷ without ${type}`, slowdown(type), { atMost: 1.5 })),
      check('peak worker memory, MB', Math.max(...phases.map((phase) => phase.peakMegabytes)), {
        atMost: 400,
      }),
      check('failed requests', sum(phases.map(({ failed }) => failed)), { atMost: 0 }),
    ];
    return {
      tables: [
        {
          title: 'Writes during scans',
          rows: ['none', ...scans].map((type) => phaseRow(type, during(type))),
        },
        { title: 'Targets', rows: targets },
      ],
    };
  },
});

async function runScan(
  type: string,
  seconds: number,
  urls: URL[],
): Promise<Pick<Phase, 'requests' | 'failed'>> {
  if (type === 'none') return sleep(seconds).then(() => ({ requests: 0, failed: 0 }));
  const args = [scanClient, type, String(seconds), ...urls.map(String)];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout) as Phase;
}

function phaseRow(type: string, phases: readonly Phase[]): Row {
  const latencies = new LatencyHistogram();
  for (const phase of phases) latencies.addAll(phase.latencies);
  return {
    scan: type,
    'p50 ms': latencies.quantileMs(0.5),
    'p99 ms': latencies.quantileMs(0.99),
    'peak worker memory MB': Math.max(...phases.map(({ peakMegabytes }) => peakMegabytes)),
    'scan requests': sum(phases.map(({ requests }) => requests)),
    failed: sum(phases.map(({ failed }) => failed)),
  };
}

/**
 * Scan benchmark (`npm run bench -- scan`). Lists, counts and exports a million keys by default, and measures
 * worker memory and the impact on the latency of concurrent writes.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { startCluster } from '../cluster-under-load.js';
import { fillByBatches } from '../load/fill-by-batches.js';
import { LatencyHistogram } from '../load/latency-histogram.js';
import { PacedWrites } from '../load/paced-writes.js';
import { spreadOf } from '../report/statistics.js';
import { table } from '../report/table.js';
import { forgetPeak, peakBytes } from '../systems/peak-memory.js';

const program = new Command('npm run bench -- scan')
  .description('Lists, counts and exports many keys beside writes.')
  .option('--keys <n>', 'how many', '1000000')
  .option('--value-bytes <n>', 'size of a value', '256')
  .option('--seconds <n>', 'how long each is done in a round', '5')
  .option('--rounds <n>', 'how often each has its turn', '3')
  .option('--port <n>', 'first port of the cluster', '17650')
  .parse();
const options = program.opts<Record<'keys' | 'valueBytes' | 'seconds' | 'rounds' | 'port', string>>();
const keys = Number(options.keys);
const seconds = Number(options.seconds);

const target = { megabytes: 400, slower: 1.5 };
const reads = ['list', 'count', 'export'] as const;
const reader = path.join(import.meta.dirname, 'reader.js');

interface Phase {
  latencies: LatencyHistogram;
  /** Per-round ratio of write p99 during the scan to write p99 without it. */
  slower: number[];
  megabytes: number;
  failed: number;
  calls: number;
}

const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-scan-'));
let cluster = await startCluster(Number(options.port), {}, folder);
try {
  const urls = cluster.workers.map(({ url }) => url);
  await fillByBatches(urls, { keys, valueBytes: Number(options.valueBytes), prefix: 'scan/' });
  // Restart the cluster so that memory used by the initial load does not affect the measurement.
  await cluster.stop();
  cluster = await startCluster(Number(options.port), {}, folder);
  const phases = await measure();
  const met = report(phases);
  process.exitCode = met ? 0 : 1;
} finally {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
}
process.exit();

async function measure(): Promise<Map<string, Phase>> {
  const writes = new PacedWrites(cluster.workers.map(({ url }) => url));
  const phases = new Map<string, Phase>();
  // Round 0 warms up the JIT and is not counted.
  for (let round = 0; round <= Number(options.rounds); round += 1) {
    for (const read of reads) {
      const alone = await phase(writes, null);
      const beside = await phase(writes, read);
      if (round === 0) continue;
      add(phases, 'alone', alone, 1);
      add(phases, read, beside, p99(beside) / p99(alone));
    }
  }
  await writes.stop();
  return phases;
}

type Seen = Omit<Phase, 'slower'>;

async function phase(writes: PacedWrites, read: (typeof reads)[number] | null): Promise<Seen> {
  writes.take();
  for (const { pid } of cluster.workers) forgetPeak(pid);
  let said = { calls: 0, failed: 0 };
  if (read === null) await new Promise((resolve) => setTimeout(resolve, seconds * 1_000));
  else {
    const urls = cluster.workers.map(({ url }) => String(url));
    const { stdout } = await promisify(execFile)(process.execPath, [reader, read, options.seconds, ...urls]);
    said = JSON.parse(stdout) as typeof said;
  }
  const { latencies, failed } = writes.take();
  const megabytes = Math.max(...cluster.workers.map(({ pid }) => peakBytes(pid))) / 1_000_000;
  return { latencies, megabytes, failed: failed + said.failed, calls: said.calls };
}

function p99({ latencies }: Pick<Seen, 'latencies'>): number {
  return latencies.quantileMillis(0.99);
}

function add(phases: Map<string, Phase>, name: string, seen: Seen, slower: number): void {
  const known = phases.get(name) ?? {
    ...{ latencies: new LatencyHistogram(), slower: [], megabytes: 0, failed: 0, calls: 0 },
  };
  known.latencies.addAll(seen.latencies);
  known.slower.push(slower);
  known.megabytes = Math.max(known.megabytes, seen.megabytes);
  known.failed += seen.failed;
  known.calls += seen.calls;
  phases.set(name, known);
}

/** Prints the results. Returns true if all targets are met. */
function report(phases: ReadonlyMap<string, Phase>): boolean {
  let areMet = true;
  const rows = [...phases].map(([name, seen]) => {
    const { median, least, most } = spreadOf(seen.slower);
    const isMet = median <= target.slower && seen.megabytes <= target.megabytes && seen.failed === 0;
    areMet &&= isMet;
    return [
      name,
      seen.latencies.quantileMillis(0.5).toFixed(1),
      p99(seen).toFixed(1),
      `${median.toFixed(2)} (${least.toFixed(2)} to ${most.toFixed(2)})`,
      seen.megabytes.toFixed(0),
      String(seen.calls),
      String(seen.failed),
      isMet ? 'met' : 'MISSED',
    ];
  });
  const heads = ['writes beside', 'p50 ms', 'p99 ms', `p99 ÷ alone, ≤ ${target.slower}`];
  heads.push(`memory of a worker, ≤ ${target.megabytes} MB`, 'calls', 'failed', '');
  console.log(
    table(
      heads,
      heads.map((_, column) => (column % 7 === 0 ? 'left' : 'right')),
      rows,
    ),
  );
  return areMet;
}

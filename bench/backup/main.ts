/**
 * Backup and restore benchmark (`npm run bench -- backup`). Measures CPU time per row, peak memory, and the
 * increase in write latency during a backup while the cluster runs at 80% of its maximum throughput.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { startCluster } from '../cluster-under-load.js';
import { runLoad } from '../load.js';
import { fillByBatches } from '../load/fill-by-batches.js';
import { PacedWrites } from '../load/paced-writes.js';
import { spreadOf } from '../report/statistics.js';
import { table } from '../report/table.js';
import { ProgramWatch } from './program-watch.js';

const program = new Command('npm run bench -- backup')
  .description('Backs up and restores many keys, alone and beside writes.')
  .option('--keys <n>', 'how many', '1000000')
  .option('--value-bytes <n>', 'size of a value', '256')
  .option('--rounds <n>', 'backups beside writes, each after as much time without one', '3')
  .option('--seconds <n>', 'for which the writes of a round go on alone', '10')
  .option('--port <n>', 'first port of the cluster', '17700')
  .parse();
const options = program.opts<Record<'keys' | 'valueBytes' | 'rounds' | 'seconds' | 'port', string>>();
const keys = Number(options.keys);
const seconds = Number(options.seconds);

const targets = { backupMicros: 12, restoreMicros: 15, megabytes: 256, slower: 1.2 };
const loadShare = 0.8;
const warmUpSeconds = 20;
/**
 * Larger than the client count used to measure maximum throughput, so that a brief stall does not delay
 * scheduled writes.
 */
const pacedClients = 256;
const copies = 3;
const programs = path.resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-backup-bench-'));
const backups = path.join(folder, 'backups');

interface Cost {
  cpuMicros: number;
  peakBytes: number;
  seconds: number;
}

let cluster = await startCluster(Number(options.port), {}, path.join(folder, 'store'));
const urls = () => cluster.workers.map(({ url }) => url);
try {
  await fillByBatches(urls(), { keys, valueBytes: Number(options.valueBytes), prefix: 'backup/' });
  // Restart the cluster so that memory used by the initial load does not affect the measurement.
  await cluster.stop();
  cluster = await startCluster(Number(options.port), {}, path.join(folder, 'store'));
  const made = await backUp();
  const slower = await besideWrites();
  await cluster.stop();
  const restored = await costOf('--role=loader', 'launcher/restore.js', [
    ...['--from', backups, '--data-dir', path.join(folder, 'restored')],
  ]);
  process.exitCode = report(made, restored, slower) ? 0 : 1;
} finally {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
}
process.exit();

function backUp(): Promise<Cost> {
  const controller = String(cluster.controller);
  const words = ['backup', '--to', backups, '--controller', controller];
  return costOf('--role=backup', 'cli/main.js', words);
}

/** Runs the script `name` to completion and measures the processes whose command line contains `worker`. */
async function costOf(worker: string, name: string, words: string[]): Promise<Cost> {
  const startedAt = performance.now();
  const child = spawn(process.execPath, [path.join(programs, name), ...words], { stdio: 'inherit' });
  const watch = new ProgramWatch([...cluster.workers.map(({ pid }) => pid), child.pid ?? 0], worker);
  const code = await new Promise((resolve) => child.once('exit', resolve));
  const cost = { ...watch.stop(), seconds: (performance.now() - startedAt) / 1_000 };
  if (code !== 0) throw new Error(`${name} ended with ${String(code)}`);
  return cost;
}

/** Returns, for each round, the ratio of write p99 during a backup to write p99 just before it. */
async function besideWrites(): Promise<number[]> {
  const load = { method: 'PUT' as const, clients: 64, keys: 10_000, valueBytes: 256, primaries: null };
  // Warm up the JIT first. Otherwise the maximum throughput, and thus the paced load, would be far too low.
  await runLoad(cluster.workers, { ...load, seconds: warmUpSeconds });
  const { perSecond } = await runLoad(cluster.workers, { ...load, seconds });
  console.log(
    `${perSecond.toFixed(0)} writes a second at most; ${(perSecond * loadShare).toFixed(0)} from now on`,
  );
  const writes = new PacedWrites(urls(), perSecond * loadShare, pacedClients);
  const slower: number[] = [];
  // Round 0 is a warm-up and is not counted.
  for (let round = 0; round <= Number(options.rounds); round += 1) {
    writes.take();
    await new Promise((resolve) => setTimeout(resolve, seconds * 1_000));
    const alone = writes.take().latencies.quantileMillis(0.99);
    const { seconds: took } = await backUp();
    const beside = writes.take().latencies.quantileMillis(0.99);
    const ratio = beside / alone;
    console.log(
      `p99 ${alone.toFixed(1)} ms alone, ${beside.toFixed(1)} ms beside ${took.toFixed(1)} s of backup`,
    );
    if (round > 0) slower.push(ratio);
  }
  await writes.stop();
  return slower;
}

/** Prints the results. Returns true if all targets are met. */
function report(made: Cost, restored: Cost, slower: readonly number[]): boolean {
  const megabytes = (bytes: number) => bytes / 1_000_000;
  const { median, least, most } = spreadOf(slower);
  const rows: [string, number, number, string][] = [
    ['processor time of a backup, µs a row', made.cpuMicros / keys, targets.backupMicros, ''],
    ['and of a restore, µs a row and replica', restored.cpuMicros / keys / copies, targets.restoreMicros, ''],
    ['memory of the process that backs up, MB', megabytes(made.peakBytes), targets.megabytes, ''],
    [
      'p99 of writes beside a backup ÷ alone',
      median,
      targets.slower,
      `${least.toFixed(2)} to ${most.toFixed(2)}`,
    ],
  ];
  const heads = ['', 'measured', 'at most', 'rounds', ''];
  const cells = rows.map(([name, value, most, spread]) => [
    ...[name, value.toFixed(2), String(most), spread],
    value <= most ? 'met' : 'MISSED',
  ]);
  console.log(
    table(
      heads,
      heads.map((_, column) => (column % 4 === 0 ? 'left' : 'right')),
      cells,
    ),
  );
  console.log(
    `backup ${made.seconds.toFixed(1)} s, restore ${restored.seconds.toFixed(1)} s of ${keys} keys`,
  );
  return rows.every(([, value, most]) => value <= most);
}

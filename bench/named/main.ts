/**
 * Idempotency key benchmark (`npm run bench -- named`). Reports the ratio of worker CPU time for writes with
 * and without an idempotency key, measured alternately on the same cluster.
 */
import { Command } from 'commander';
import { startCluster } from '../cluster-under-load.js';
import { runLoad } from '../load.js';
import { spreadOf } from '../report/statistics.js';

const program = new Command('npm run bench -- named')
  .description('What an idempotency key adds to the cost of a write.')
  .option('--clients <n>', 'number of clients', '64')
  .option('--rounds <n>', 'how often each kind has its turn', '15')
  .option('--seconds <n>', 'of each turn', '4')
  .option('--settle <n>', 'seconds of both before that: code that was never run is slow', '30')
  .option('--port <n>', 'first port of the cluster', '17800')
  .parse();
const options = program.opts<Record<'clients' | 'rounds' | 'seconds' | 'settle' | 'port', string>>();

const ratioMost = 1.1;
const cluster = await startCluster(Number(options.port));

/** Returns the worker CPU time per write, in microseconds. */
async function costOf(keyed: boolean, seconds: number): Promise<number> {
  const load = { method: 'PUT' as const, clients: Number(options.clients), keys: 10_000, valueBytes: 256 };
  const before = await cluster.cpuMicros();
  const { operations, failed } = await runLoad(cluster.workers, { ...load, keyed, seconds, primaries: null });
  if (failed > 0) throw new Error(`${failed} writes failed`);
  return ((await cluster.cpuMicros()) - before) / operations;
}

try {
  for (const keyed of [true, false]) await costOf(keyed, Number(options.settle) / 2);
  const ratios: number[] = [];
  for (let round = 0; round < Number(options.rounds); round += 1) {
    // Alternate the order in each round to cancel ordering effects.
    const isFirst = round % 2 === 0;
    const [first, second] = [
      await costOf(isFirst, Number(options.seconds)),
      await costOf(!isFirst, Number(options.seconds)),
    ];
    const [named, plain] = isFirst ? [first, second] : [second, first];
    console.log(`${named.toFixed(0)} µs a write with an idempotency key, ${plain.toFixed(0)} µs without`);
    ratios.push(named / plain);
  }
  const { median, least, most } = spreadOf(ratios);
  const isMet = median <= ratioMost;
  console.log(
    `with ÷ without: ${median.toFixed(2)} (${least.toFixed(2)} to ${most.toFixed(2)}), ` +
      `at most ${ratioMost}: ${isMet ? 'met' : 'MISSED'}`,
  );
  process.exitCode = isMet ? 0 : 1;
} finally {
  await cluster.stop();
}
process.exit();

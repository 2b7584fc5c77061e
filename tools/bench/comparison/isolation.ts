/** Benchmarks that measure how much stalled watchers and abusive clients delay other clients. */
import { fork } from 'node:child_process';
import type { Harness } from '../harness/harness.js';
import { PacedWriter, PooledClient, type Responses } from '../harness/open-loop.js';
import { killOnExit, nextMessage } from '../harness/process-group.js';
import { secondsSince, sleep } from '../harness/timing.js';
import { observeBaseline, observeMisbehaving } from '../abuse/background-load.js';
import { programPath } from '../systems/build.js';
import type { Cluster } from '../systems/kvorum.js';
import type { Benchmark, Reading } from './results.js';

export interface IsolationOptions {
  /** Duration of each phase, in seconds. */
  isolationDuration: number;
  watchers: number;
}

export interface IsolationBenchmark extends Benchmark {
  /** Returns the p99 latency with and without the disturbance. */
  run(cluster: Cluster, options: IsolationOptions, harness: Harness): Promise<[Reading, Reading]>;
}

const watchedPrefix = 'watched/';
const watchedValue = Buffer.alloc(32_768, 'v');

/** Returns the benchmarks. `watchers` appears in a title. */
export function isolationBenchmarks(watchers: number): IsolationBenchmark[] {
  const common = { unit: 'ms', target: { atMost: 5 } } as const;
  const count = watchers.toLocaleString('en-US');
  return [
    {
      ...common,
      id: 'watchers',
      title: `Write p99 with ${count} stalled watchers ÷ without`,
      run: runWatchers,
    },
    { ...common, id: 'abusive', title: 'p99 next to abusive clients ÷ next to normal ones', run: runAbusive },
  ];
}

async function runWatchers(cluster: Cluster, options: IsolationOptions): Promise<[Reading, Reading]> {
  const seconds = options.isolationDuration;
  // The first phase lets the background work of earlier benchmarks finish, which would inflate the reference.
  await measureWrites(cluster, seconds / 3);
  const without = await measureWrites(cluster, seconds);
  const args = [watchedPrefix, String(options.watchers), ...cluster.urls.map(String)];
  const child = killOnExit(fork(programPath('stalled-watchers'), args, { execArgv: [] }));
  try {
    await nextMessage(child);
    return [await measureWrites(cluster, seconds), without];
  } finally {
    child.kill('SIGKILL');
  }
}

/** Measures small writes at a fixed rate, while another client writes ten watched values per second. */
async function measureWrites(cluster: Cluster, seconds: number): Promise<Reading> {
  const publisher = await cluster.endpoint.connect(0);
  const writer = new PacedWriter(cluster.urls);
  try {
    for (let event = 0, startedAt = performance.now(); secondsSince(startedAt) < seconds; event += 1) {
      await publisher.put(`${watchedPrefix}${event % 100}`, watchedValue);
      await sleep(0.1);
    }
  } finally {
    publisher.close();
    await writer.stop();
  }
  return toReading(writer.sample());
}

async function runAbusive(
  { urls }: Cluster,
  { isolationDuration: seconds }: IsolationOptions,
  harness: Harness,
): Promise<[Reading, Reading]> {
  const client = new PooledClient(urls);
  await client.preload();
  const abusive = await observeMisbehaving(client, urls, seconds, harness);
  harness.log(`responses to the abusive clients: ${JSON.stringify(abusive.counts)}`);
  const normal = await observeBaseline(client, urls, seconds, abusive.cpuPercent, harness);
  harness.logRow({
    'host CPU % with abusive clients': abusive.cpuPercent,
    'with normal ones': normal.cpuPercent,
  });
  return [toReading(abusive.responses), toReading(normal.responses)];
}

function toReading({ p99Ms, failed, failures }: Responses): Reading {
  const [status] = failures.keys();
  return { value: p99Ms, failed, firstError: status === undefined ? null : `status ${status}` };
}

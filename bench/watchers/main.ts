/**
 * Stalled watcher benchmark (`npm run bench -- watchers`). Thousands of clients watch a prefix without
 * reading their events. Checks that worker memory stays bounded and that writes keep succeeding.
 */
import { connect } from 'node:net';
import { Command } from 'commander';
import { memoryLimitBytes } from '../careless/cluster-watch.js';
import { startCluster } from '../cluster-under-load.js';
import { PacedWrites } from '../load/paced-writes.js';
import { forgetPeak, peakBytes } from '../systems/peak-memory.js';
import { HttpConnection } from '../wire/http-connection.js';

const program = new Command('npm run bench -- watchers')
  .description('Writes while thousands watch, and read nothing.')
  .option('--watchers <n>', 'how many, over all workers', '10000')
  .option('--seconds <n>', 'how long they are there', '40')
  .option('--value-bytes <n>', 'of a value that is told to all of them', '32768')
  .option('--port <n>', 'first port of the cluster', '17680')
  .parse();
const options = program.opts<Record<'watchers' | 'seconds' | 'valueBytes' | 'port', string>>();
const count = Number(options.watchers);

const openedAtOnce = 100;
const openingMs = 30_000;
const reportMs = 5_000;
/** Pause between writes to the watched prefix. */
const pauseMs = 100;
const watch = '/v1/watch?prefix=told/&values=true';

const cluster = await startCluster(Number(options.port));
const urls = cluster.workers.map(({ url }) => url);
let closed = 0;
try {
  for (let opened = 0; opened < count; opened += openedAtOnce) {
    const places = Array.from(
      { length: Math.min(openedAtOnce, count - opened) },
      (_, place) => opened + place,
    );
    await Promise.all(places.map(openWatcher));
  }
  console.log(`${count} watch and read nothing`);
  process.exitCode = (await writeOn()) ? 0 : 1;
} finally {
  await cluster.stop();
}
process.exit();

function urlOf(place: number): URL {
  const url = urls[place % urls.length];
  if (url === undefined) throw new Error('no workers');
  return url;
}

/** Opens a watch, and stops reading from the socket once the stream has started. */
function openWatcher(place: number): Promise<void> {
  const url = urlOf(place);
  return new Promise((resolve, reject) => {
    const socket = connect(Number(url.port), url.hostname, () =>
      socket.write(`GET ${watch} HTTP/1.1\r\nHost: ${url.host}\r\n\r\n`),
    );
    const timer = setTimeout(() => reject(new Error('a watch did not begin')), openingMs);
    socket.once('data', () => {
      clearTimeout(timer);
      socket.pause();
      resolve();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => (closed += 1));
  });
}

/** Writes for the configured duration. Returns true if memory stayed within the limit and no write failed. */
async function writeOn(): Promise<boolean> {
  const writes = new PacedWrites(urls);
  const telling = await HttpConnection.open(urlOf(0));
  const value = Buffer.alloc(Number(options.valueBytes), 'v');
  const endAt = performance.now() + Number(options.seconds) * 1_000;
  const mostBytes = memoryLimitBytes();
  let holds = true;
  let told = 0;
  let toldFailed = 0;
  for (let reportAt = performance.now() + reportMs; performance.now() < endAt;) {
    const { status } = await telling.request('PUT', `/v1/kv/told/${told % 100}`, value);
    told += 1;
    if (status >= 300) toldFailed += 1;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    if (performance.now() < reportAt) continue;
    reportAt = performance.now() + reportMs;
    const { latencies, failed } = writes.take();
    const bytes = cluster.workers.map(({ pid }) => peakBytes(pid));
    for (const { pid } of cluster.workers) forgetPeak(pid);
    holds &&= failed + toldFailed === 0 && Math.max(...bytes) <= mostBytes && Math.min(...bytes) > 0;
    console.log(
      `${told} values told; memory of each worker, MB: ${bytes.map((each) => (each / 1e6).toFixed(0)).join(' ')}; ` +
        `other writes ${latencies.count}, p50 ${latencies.quantileMillis(0.5).toFixed(1)} ms, ` +
        `p99 ${latencies.quantileMillis(0.99).toFixed(1)} ms, failed ${failed + toldFailed}; streams ended ${closed}`,
    );
  }
  await writes.stop();
  console.log(holds ? 'holds: memory is bounded, and all writes were answered' : 'BROKEN');
  return holds;
}

/**
 * Opens thousands of watches on a prefix and never reads their events. Checks that worker memory stays bounded
 * and that writes keep succeeding.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { roundRobin, times } from '../harness/indexing.js';
import { secondsSince, sleep } from '../harness/timing.js';
import { PacedWriter } from '../harness/open-loop.js';
import { defineScenario, duration, integer } from '../harness/scenario.js';
import { sum } from '../harness/statistics.js';
import { check } from '../report/table.js';
import { Cluster, workerMemoryLimitMegabytes } from '../systems/kvorum.js';

const windowSeconds = 5;

export const stalledWatchers = defineScenario({
  name: 'stalled-watchers',
  summary: 'worker memory and write latency with watchers that do not read their events',
  options: {
    watchers: integer('number of watchers across all workers', 10_000),
    duration: duration('duration of the writes', '40s'),
    valueBytes: integer('size of each watched value', 32_768),
  },
  async run({ watchers, duration: seconds, valueBytes }, harness) {
    const cluster = await Cluster.start(harness);
    const sockets: Socket[] = [];
    const open = (index: number) => openStalledWatch(roundRobin(cluster.urls, sockets.length + index));
    while (sockets.length < watchers)
      sockets.push(...(await Promise.all(times(Math.min(100, watchers - sockets.length), open))));

    const writer = new PacedWriter(cluster.urls);
    const publisher = await cluster.endpoint.connect(0);
    const value = Buffer.alloc(valueBytes, 'v');
    const rows = [];
    let events = 0;
    for (const startedAt = performance.now(); secondsSince(startedAt) < seconds;) {
      let failedEvents = 0;
      const windowStart = performance.now();
      while (secondsSince(windowStart) < windowSeconds) {
        await publisher.put(`watched/${events++ % 100}`, value).catch(() => (failedEvents += 1));
        await sleep(0.1);
      }
      const { latencies, failed, p99Ms } = writer.sample();
      const row = {
        events,
        'peak worker memory MB': Math.max(...cluster.peakMegabytes()),
        'other writes': latencies.count,
        'p50 ms': latencies.quantileMs(0.5),
        'p99 ms': p99Ms,
        failed: failed + failedEvents,
        'closed watches': sockets.filter(({ destroyed }) => destroyed).length,
      };
      rows.push(harness.logRow(row));
      // Throws if a worker has exited.
      cluster.resetPeakMemory();
    }
    await writer.stop();
    for (const socket of sockets) socket.destroy();
    const peakMegabytes = Math.max(...rows.map((row) => row['peak worker memory MB']));
    const targets = [
      check('peak worker memory, MB', peakMegabytes, { atMost: workerMemoryLimitMegabytes() }),
      check('failed writes', sum(rows.map(({ failed }) => failed)), { atMost: 0 }),
    ];
    return {
      tables: [
        { title: `Writes with ${watchers} stalled watchers`, rows },
        { title: 'Targets', rows: targets },
      ],
    };
  },
});

/** Opens a watch, and stops reading from the socket once the stream has started. */
async function openStalledWatch(url: URL): Promise<Socket> {
  const socket = connect(Number(url.port), url.hostname).on('error', () => undefined);
  socket.write(`GET /v1/watch?prefix=watched/&values=true HTTP/1.1\r\nHost: ${url.host}\r\n\r\n`);
  const [head] = (await once(socket, 'data', { signal: AbortSignal.timeout(30_000) })) as [Buffer];
  const status = head.toString('latin1', 9, 12);
  if (status !== '200') throw new Error(`a watch request returned ${status}. Reduce --watchers.`);
  return socket.pause();
}

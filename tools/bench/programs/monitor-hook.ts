/**
 * Hook for `MonitoredCluster`, loaded with `node --import`. In the launcher, it starts the servers through
 * `MONITOR_DIRECTORY/start-process`. In a server, SIGUSR2 writes the peaks to `MONITOR_DIRECTORY/<pid>.peak`.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { isMainThread } from 'node:worker_threads';
import type { Peak } from '../abuse/monitored-cluster.js';
import { memoryMegabytes, readProcFile } from '../harness/procfs.js';

const directory = process.env.MONITOR_DIRECTORY ?? '';
const intervalMs = 10;

function monitor(): void {
  const read = () => ({
    elapsedMs: performance.now(),
    cpuMs: parseInt(readProcFile(process.pid, 'schedstat')) / 1e6,
  });
  const peak: Peak = { elapsedMs: 0, cpuMs: 0, mebibytes: 0 };
  let previous = read();
  const sample = () => {
    const current = read();
    for (const name of ['elapsedMs', 'cpuMs'] as const)
      peak[name] = Math.max(peak[name], current[name] - previous[name]);
    previous = current;
  };
  setInterval(sample, intervalMs).unref();
  setInterval(() => {
    peak.mebibytes = Math.max(peak.mebibytes, (memoryMegabytes(process.pid, 'RssAnon') * 1e6) / 2 ** 20);
  }, 10 * intervalMs).unref();
  process.on('SIGUSR2', () => {
    sample();
    writeFileSync(path.join(directory, `${process.pid}.peak`), JSON.stringify(peak));
    Object.assign(peak, { elapsedMs: 0, cpuMs: 0, mebibytes: 0 });
  });
}

if (process.argv[1]?.endsWith('cli/local/main.js') === true)
  process.execPath = path.join(directory, 'start-process');
else if (isMainThread) monitor();

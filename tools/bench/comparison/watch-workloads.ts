/** Workloads that measure the delivery of watch events. */
import { times } from '../harness/indexing.js';
import { summarize } from '../harness/statistics.js';
import { secondsSince, sleep } from '../harness/timing.js';
import type { Api } from '../systems/system.js';
import type { Reading } from './results.js';

const value = Buffer.alloc(256, 'v');
const watcherCount = 1_000;

/** Measures the median time from starting a write until another client receives its event, in milliseconds. */
export async function measureEventLatency(system: Api, seconds: number): Promise<Reading> {
  const writer = await system.connect(0);
  let onEvent: () => void = () => undefined;
  const watcher = await system.watch(1, { key: 'event/', isPrefix: true }, () => onEvent());
  const latencies: number[] = [];
  for (const start = performance.now(); secondsSince(start) < seconds;) {
    const sentAt = performance.now();
    const received = new Promise<number>((resolve) => (onEvent = () => resolve(performance.now() - sentAt)));
    await writer.put(`event/${latencies.length % 1_000}`, value);
    latencies.push(await received);
  }
  watcher.close();
  writer.close();
  return { value: summarize(latencies).median, failed: 0, firstError: null };
}

/** Measures server CPU time per delivered event, in microseconds. Each watcher has its own connection. */
export async function measureEventCpu(system: Api, seconds: number): Promise<Reading> {
  const target = { key: 'watched', isPrefix: false };
  const watchers: { close(): void }[] = [];
  let [expected, received] = [0, 0];
  const open = (index: number) => system.watch(watchers.length + index, target, (more) => (received += more));
  while (watchers.length < watcherCount) watchers.push(...(await Promise.all(times(100, open))));
  const writer = await system.connect(0);
  const cpuBefore = system.processes.cpuMicros();
  for (const start = performance.now(); secondsSince(start) < seconds;) {
    await writer.put(target.key, value);
    expected += watcherCount;
    const writtenAt = performance.now();
    while (received < expected) {
      if (secondsSince(writtenAt) > 60) throw new Error(`${expected - received} events did not arrive`);
      await sleep(0.001);
    }
  }
  const cpuMicros = system.processes.cpuMicros() - cpuBefore;
  for (const client of [...watchers, writer]) client.close();
  return { value: cpuMicros / expected, failed: 0, firstError: null };
}

/** Watch benchmarks: event latency and server cost per watcher. */
import type { Subject, Watcher } from './subject.js';

const value = Buffer.alloc(256, 'v');
const openedAtOnce = 200;
const events = 20;
const patienceMs = 60_000;

/** Returns the median time from starting a write until another client receives its event, in milliseconds. */
export async function timeToEvent(subject: Subject, seconds: number): Promise<number> {
  const writer = await subject.connect(0);
  let told: () => void = () => undefined;
  const watcher = await subject.watch(1, { text: 'event/', isPrefix: true }, () => told());
  const times: number[] = [];
  const endAt = performance.now() + seconds * 1_000;
  for (let number = 0; performance.now() < endAt; number += 1) {
    const startedAt = performance.now();
    const seen = new Promise<void>((resolve) => (told = resolve)).then(() => performance.now() - startedAt);
    await writer.put(`event/${number % 1_000}`, value);
    times.push(await seen);
  }
  watcher.close();
  writer.close();
  return times.sort((a, b) => a - b)[Math.floor(times.length / 2)] ?? NaN;
}

export interface CrowdCost {
  /** Server CPU time per watcher and event. */
  cpuMicros: number;
  /** Server memory per watcher. */
  kilobytes: number;
}

/** Measures the cost of `count` watchers on one key, each with its own connection. */
export async function costOfWatchers(subject: Subject, count: number): Promise<CrowdCost> {
  const { processes } = subject;
  const key = 'watched/by-many';
  let told = 0;
  const bytesBefore = processes.residentBytes();
  const watchers: Watcher[] = [];
  const open = async () => {
    while (watchers.length < count) {
      const place = watchers.length;
      watchers.push({ close: () => undefined });
      watchers[place] = await subject.watch(place, { text: key, isPrefix: false }, (more) => (told += more));
    }
  };
  await Promise.all(Array.from({ length: openedAtOnce }, open));
  const writer = await subject.connect(0);
  const cpuBefore = processes.cpuMicros();
  for (let event = 1; event <= events; event += 1) {
    await writer.put(key, value);
    await until(() => told >= event * count);
  }
  const cpuMicros = (processes.cpuMicros() - cpuBefore) / (events * count);
  const kilobytes = (processes.residentBytes() - bytesBefore) / 1_000 / count;
  for (const watcher of watchers) watcher.close();
  writer.close();
  return { cpuMicros, kilobytes };
}

async function until(isSo: () => boolean): Promise<void> {
  const giveUpAt = performance.now() + patienceMs;
  while (!isSo()) {
    if (performance.now() > giveUpAt) throw new Error('some watchers were not told of a write');
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

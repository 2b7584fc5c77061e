/** The definition of a workload that runs on both Kvorum and etcd, and the parts that workloads share. */
import { measure, type Load, type Sample } from '../harness/closed-loop.js';
import { times } from '../harness/indexing.js';
import { retry } from '../harness/timing.js';
import type { ClientProcess } from '../systems/client-process.js';
import type { Api } from '../systems/system.js';
import type { Benchmark, Reading } from './results.js';

/** A running system and one way of connecting to it. */
export interface Subject {
  api: Api;
  /** The system's Node.js client library. */
  library: ClientProcess;
  /** Number of keys in each small key set. */
  keys: number;
  /** Number of keys in the large key set. */
  largeKeys: number;
}

export interface Timing {
  seconds: number;
  /** Duration of unmeasured load directly before the measurement. */
  leadInSeconds: number;
}

export interface Workload {
  /** Whether the workload causes background work that continues after its requests have completed. */
  writes: boolean;
  /** Whether the workload uses the large key set, which is loaded after the other workloads have finished. */
  isLarge?: boolean;
  /** Whether the workload chooses its own connections, and therefore has no result for etcd's leader. */
  choosesServers?: boolean;
  /** Writes the keys that the workload needs. Each distinct function is called once per system. */
  preload?: (subject: Subject) => Promise<void>;
  run(subject: Subject, timing: Timing): Promise<Reading>;
}

export interface WorkloadBenchmark extends Benchmark {
  workload: Workload;
  /** Workload on Kvorum that is the reference. By default, the reference is the same workload on etcd. */
  reference?: Workload;
}

export const value = Buffer.alloc(256, 'v');

export function toReading({ perSecond, slowestClientSteps, failed, firstError }: Sample): Reading {
  return { value: perSecond, slowestClientSteps, failed, firstError };
}

export function closedLoop<Client extends { close(): void }>(
  defineLoad: (subject: Subject) => Load<Client>,
): Workload['run'] {
  return async (subject, { seconds, leadInSeconds }) =>
    toReading(await measure(subject.api.processes, defineLoad(subject), seconds, leadInSeconds));
}

/** Returns a key that sorts by `index`. */
export function numberedKey(prefix: string, index: number): string {
  return prefix + String(index).padStart(8, '0');
}

/** Writes `count` numbered keys in key order. */
export async function loadKeys(api: Api, prefix: string, count: number): Promise<void> {
  let next = 0;
  const runClient = async (client: number) => {
    const connection = await api.connect(client);
    while (next < count) {
      const keys = times(Math.min(500, count - next), () => numberedKey(prefix, next++));
      await retry(() => connection.load(keys, value));
    }
    connection.close();
  };
  await Promise.all(times(6, runClient));
}

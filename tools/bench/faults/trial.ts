/** Runs one trial: starts a cluster, probes it with reads and writes, and holds one fault. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { roundRobin } from '../harness/indexing.js';
import { atFixedRate } from '../harness/open-loop.js';
import { retry, sleep } from '../harness/timing.js';
import {
  baselineMs,
  isLinearizable,
  isTimely,
  startedBetween,
  summarizePath,
  target,
  type Call,
  type PathResult,
} from './analysis.js';
import { catalog, type FaultName } from './catalog.js';
import {
  startEtcd,
  startKvorum,
  type ProbeClient,
  type ProbedCluster,
  type StateChange,
} from './clusters.js';
import { isInService } from './service.js';
import { clientNode, TestBed, type TestBedOptions } from './test-bed.js';

export interface Trial {
  system: 'kvorum' | 'etcd';
  fault: FaultName;
  run: number;
}

export interface TrialOptions extends Trial, TestBedOptions {
  workers: number;
  durationMs: number;
}

/** The measurements of a trial. Times are relative to `startedAt`, the start of the fault. */
export interface Measurement {
  startedAt: string;
  victim: string;
  paths: PathResult[];
  isLinearizable: boolean;
  stateChanges: StateChange[];
  evictions: string[];
}

export type Outcome = Measurement | { inconclusive: string };

const intervalMs = 20;
/** Time for the first requests, which are slow and therefore not part of the baseline. */
const warmUpMs = 500;
/** A longer stall of this process could make a request miss its deadline. */
const maxStallMs = 700;

/** Runs a trial. The cluster and the fault continue until this process exits. Throws if it is inconclusive. */
export async function runTrial(options: TrialOptions): Promise<Measurement> {
  const { durationMs, logDirectory } = options;
  const { inject, diskCalls, valueBytes = 100 } = catalog[options.fault];
  mkdirSync(logDirectory, { recursive: true });
  const bed = await TestBed.create(options, diskCalls);
  const cluster = await (options.system === 'etcd' ? startEtcd(bed) : startKvorum(bed, options.workers));
  const { servers, controller } = cluster;
  await bed.processes.waitUntilReady('the Service', () =>
    Promise.resolve(servers.every(isInService) || null),
  );
  const calls = startProbe(cluster, valueBytes);
  await sleep((warmUpMs + baselineMs) / 1_000);
  const victim = await retry(async () => {
    const host = await cluster.findVictim();
    // The most recent calls may still be in flight.
    const baseline = startedBetween(calls, performance.now() - baselineMs, performance.now() - 200);
    if (host === undefined || !baseline.every(isTimely) || !servers.every(isInService))
      throw new Error('the cluster is unhealthy without a fault');
    return host;
  });

  const stalls = monitorEventLoopDelay({ resolution: intervalMs });
  stalls.enable();
  const [faultMs, startedAt] = [performance.now(), new Date().toISOString()];
  const others = [...bed.hosts.filter((host) => host !== victim), clientNode];
  inject({ victim, controller, peers: servers.filter((host) => host !== victim), others });
  await sleep((durationMs + target.deadlineMs) / 1_000);
  if (stalls.max / 1e6 > maxStallMs)
    throw new Error(`the probe stalled for ${Math.round(stalls.max / 1e6)} ms`);
  if (victim.hasUnusedDiskFault() || controller?.hasUnusedDiskFault() === true)
    throw new Error('the disk fault did not affect any system call');

  const history = calls.map((call) => ({
    ...call,
    startMs: call.startMs - faultMs,
    endMs: call.endMs - faultMs,
  }));
  writeFileSync(
    path.join(logDirectory, 'history.jsonl'),
    history.map((call) => JSON.stringify(call)).join('\n'),
  );
  return {
    startedAt,
    victim: victim.name,
    paths: Object.keys(cluster.paths).map((name) => summarizePath(history, name, durationMs)),
    isLinearizable: isLinearizable(history),
    stateChanges: cluster.stateChanges
      .map((change) => ({ ...change, atMs: change.atMs - faultMs }))
      .filter(({ atMs }) => atMs >= 0),
    evictions: cluster.evictions(),
  };
}

/** Starts alternating writes and reads on every path. Returns the history, which keeps growing. */
function startProbe({ paths, keys }: ProbedCluster, valueBytes: number): Call[] {
  const calls: Call[] = [];
  const execute = async (client: ProbeClient, call: Call) => {
    if (call.value === null) call.value = (await client.get(call.key))?.trimEnd() ?? null;
    else await client.put(call.key, call.value.padEnd(valueBytes));
    call.endMs = performance.now();
  };
  atFixedRate(intervalMs, (index) => {
    Object.entries(paths).forEach(([name, clients], offset) => {
      // The paths use a key at different times, so that they read each other's writes.
      const key = roundRobin(keys, (index >> 1) + 5 * offset);
      const kind = index % 2 === 0 ? 'get' : 'put';
      const value = kind === 'put' ? String(calls.length) : null;
      const call: Call = { path: name, kind, key, value, startMs: performance.now(), endMs: Infinity };
      calls.push(call);
      // Each pass over the keys pairs them with different clients.
      const client = roundRobin(clients, (index % (2 * keys.length)) + Math.floor(index / (2 * keys.length)));
      execute(client, call).catch((error: unknown) => (call.error = String(error)));
    });
  });
  return calls;
}

/**
 * Runs workloads on Kvorum and etcd in alternating turns. Both systems stay up throughout, and each finishes its
 * background work before the other is measured.
 */
import { defaultLimits } from '../../../core/limits.js';
import type { Harness } from '../harness/harness.js';
import { sleep } from '../harness/timing.js';
import { ClientProcess } from '../systems/client-process.js';
import { etcdApi } from '../systems/etcd-api.js';
import { clientUrls, etcd } from '../systems/etcd.js';
import { kvorumApi } from '../systems/kvorum-api.js';
import type { Cluster } from '../systems/kvorum.js';
import { failedReading, type Comparison, type Reading } from './results.js';
import type { Subject, Workload, WorkloadBenchmark } from './workloads.js';

export interface RoundOptions {
  rounds: number;
  /** Duration of each measurement, in seconds. */
  duration: number;
  /** Total duration of the warm-up of each system, in seconds. 0 also disables the lead-ins. */
  warmUp: number;
  keys: number;
}

/** A system, the workloads that it runs, and their results by round. */
interface Side {
  subject: Subject;
  /** Time for which the system may defer the work that a write causes. */
  deferSeconds: number;
  steps: Map<Workload, { id: string; readings: Reading[] }>;
}

const leadInSeconds = 0.5;

/** Measures `benchmarks` on `cluster`. Starts etcd if a benchmark needs it, and stops it afterwards. */
export async function runRounds(
  benchmarks: readonly WorkloadBenchmark[],
  cluster: Cluster,
  options: RoundOptions,
  harness: Harness,
): Promise<Comparison[]> {
  const library = new ClientProcess('kvorum', cluster.urls);
  const subject = { api: kvorumApi(cluster), endpoint: cluster.endpoint, library, keys: options.keys };
  const own: Side = { subject, deferSeconds: defaultLimits.applyDelayMs / 1_000, steps: new Map() };
  const needsEtcd = benchmarks.some(({ reference }) => reference === undefined);
  const other = needsEtcd ? await startEtcd(options.keys, harness) : own;
  const comparisons = benchmarks.map(({ workload, reference, ...benchmark }) => ({
    benchmark,
    isAgainstEtcd: reference === undefined,
    own: addStep(own, workload, benchmark.id),
    reference: reference
      ? addStep(own, reference, `${benchmark.id} (reference)`)
      : addStep(other, workload, benchmark.id),
  }));
  const sides = [...new Set([own, other])];
  try {
    for (const side of sides) await warmUp(side, options, harness);
    for (let round = 1; round <= options.rounds; round += 1) {
      for (const side of round % 2 === 1 ? sides : sides.toReversed()) {
        harness.log(`round ${round} of ${options.rounds}: ${side.subject.api.name}`);
        await runTurn(side, options, harness);
      }
    }
  } finally {
    for (const side of sides) side.subject.library.close();
    if (needsEtcd) await other.subject.api.processes.stop();
  }
  return comparisons;
}

async function startEtcd(keys: number, harness: Harness): Promise<Side> {
  const port = harness.port + 20;
  const { processes, endpoints } = await etcd.start(harness, port);
  const library = new ClientProcess('etcd', clientUrls(port));
  const subject = { api: etcdApi(processes, port), endpoint: endpoints[0], library, keys };
  // etcd commits its backend transaction every 100 ms.
  return { subject, deferSeconds: 0.1, steps: new Map() };
}

/** Schedules a workload unless it is already scheduled, and returns the list that receives its readings. */
function addStep({ steps }: Side, workload: Workload, id: string): Reading[] {
  const step = steps.get(workload) ?? { id, readings: [] };
  steps.set(workload, step);
  return step.readings;
}

async function warmUp(side: Side, options: RoundOptions, harness: Harness): Promise<void> {
  const { subject, steps } = side;
  harness.log(`loading keys and warming up: ${subject.api.name}`);
  for (const preload of new Set([...steps.keys()].map((workload) => workload.preload)))
    await preload?.(subject);
  if (options.warmUp === 0) return;
  const timing = { seconds: options.warmUp / steps.size, leadInSeconds: 0 };
  // A failure here is reported when it recurs in a measurement.
  for (const workload of steps.keys()) await workload.run(subject, timing).catch(() => undefined);
  await waitUntilIdle(side);
}

/** Runs the reads before the writes, whose background work would otherwise slow them down. */
async function runTurn(side: Side, options: RoundOptions, harness: Harness): Promise<void> {
  const steps = [...side.steps].sort(([a], [b]) => Number(a.writes) - Number(b.writes));
  for (const [workload, { id, readings }] of steps) {
    // Writes are measured only once their deferred work competes with them.
    const leadIn = Math.max(leadInSeconds, workload.writes ? side.deferSeconds : 0);
    const timing = { seconds: options.duration, leadInSeconds: options.warmUp === 0 ? 0 : leadIn };
    const reading = await workload.run(side.subject, timing).catch(failedReading);
    harness.logRow({ benchmark: id, ...reading });
    readings.push(reading);
  }
  if (options.warmUp > 0 && steps.some(([{ writes }]) => writes)) await waitUntilIdle(side);
}

/** Waits for the deferred work to start, then up to 8 seconds until the system uses at most 15% of one core. */
async function waitUntilIdle({ subject, deferSeconds }: Side): Promise<void> {
  await sleep(deferSeconds);
  for (let attempt = 0; attempt < 16; attempt += 1)
    if ((await subject.api.processes.cpuPercent(0.5)) <= 15) return;
}

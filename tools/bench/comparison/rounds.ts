/**
 * Runs workloads on Kvorum and etcd in alternating turns. Both systems stay up throughout, and each finishes its
 * background work before the other is measured.
 */
import { defaultLimits } from '../../../core/limits.js';
import type { Harness } from '../harness/harness.js';
import { secondsSince, sleep } from '../harness/timing.js';
import { ClientProcess } from '../systems/client-process.js';
import { etcdApis } from '../systems/etcd-api.js';
import { clientUrls, etcd } from '../systems/etcd.js';
import { kvorumApi } from '../systems/kvorum-api.js';
import type { Cluster } from '../systems/kvorum.js';
import { failedReading, type Comparison, type Reading } from './results.js';
import type { Subject, Workload, WorkloadBenchmark } from './workload.js';

export interface RoundOptions {
  rounds: number;
  /** Duration of each measurement, in seconds. */
  duration: number;
  /** Total duration of the warm-up of each system, in seconds. 0 also disables the lead-ins. */
  warmUp: number;
  keys: number;
  largeKeys: number;
}

/** One measurement of each round, and its results. */
interface Step {
  id: string;
  subject: Subject;
  workload: Workload;
  readings: Reading[];
}

/** A system and the measurements of its turn. */
interface Side {
  subject: Subject;
  /** The same system with all clients on its leader, if it has one. */
  leader?: Subject;
  /** Time for which the system may defer the work that a write causes. */
  deferSeconds: number;
  steps: Step[];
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
  const subject = { api: kvorumApi(cluster), library, keys: options.keys, largeKeys: options.largeKeys };
  const own: Side = { subject, deferSeconds: defaultLimits.applyDelayMs / 1_000, steps: [] };
  const needsEtcd = benchmarks.some(({ reference }) => reference === undefined);
  const other = needsEtcd ? await startEtcd(options, harness) : own;
  const comparisons = benchmarks.map(({ workload, reference, ...benchmark }): Comparison => {
    const { id } = benchmark;
    const common = { benchmark, isAgainstEtcd: reference === undefined, own: addStep(own, workload, id) };
    if (reference) return { ...common, reference: addStep(own, reference, `${id} (reference)`) };
    const leader =
      workload.choosesServers === true ? undefined : addStep(other, workload, `${id} (leader)`, other.leader);
    return { ...common, leader, reference: addStep(other, workload, id) };
  });
  const sides = [...new Set([own, other])];
  try {
    // The large key set is loaded last, so that it does not affect the other results.
    for (const isLarge of [false, true]) {
      const isDue = ({ workload }: Step) => (workload.isLarge ?? false) === isLarge;
      const due = sides.map((side) => ({ ...side, steps: side.steps.filter(isDue) }));
      await alternate(
        due.filter(({ steps }) => steps.length > 0),
        options,
        harness,
      );
    }
  } finally {
    for (const side of sides) side.subject.library.close();
    if (needsEtcd) await other.subject.api.processes.stop();
  }
  return comparisons;
}

async function alternate(sides: readonly Side[], options: RoundOptions, harness: Harness): Promise<void> {
  for (const side of sides) await warmUp(side, options, harness);
  for (let round = 1; round <= options.rounds; round += 1) {
    for (const side of round % 2 === 1 ? sides : sides.toReversed()) {
      harness.log(`round ${round} of ${options.rounds}: ${side.subject.api.name}`);
      await runTurn(side, options, harness);
    }
  }
}

async function startEtcd({ keys, largeKeys }: RoundOptions, harness: Harness): Promise<Side> {
  const port = harness.port + 20;
  const { processes } = await etcd.start(harness, port);
  const { anyMember, leader } = etcdApis(processes, port);
  const subject = { api: anyMember, library: new ClientProcess('etcd', clientUrls(port)), keys, largeKeys };
  // etcd commits its backend transaction every 100 ms.
  return { subject, leader: { ...subject, api: leader }, deferSeconds: 0.1, steps: [] };
}

/** Schedules a workload unless it is already scheduled, and returns the list that receives its readings. */
function addStep(side: Side, workload: Workload, id: string, subject = side.subject): Reading[] {
  const known = side.steps.find((step) => step.workload === workload && step.subject === subject);
  const readings = known?.readings ?? [];
  if (known === undefined) side.steps.push({ id, subject, workload, readings });
  return readings;
}

async function warmUp(side: Side, options: RoundOptions, harness: Harness): Promise<void> {
  const { steps } = side;
  const startedAt = performance.now();
  harness.log(`loading keys and warming up: ${side.subject.api.name}`);
  for (const preload of new Set(steps.map(({ workload }) => workload.preload)))
    await preload?.(side.leader ?? side.subject);
  harness.logRow({ 'load time, s': secondsSince(startedAt) });
  if (options.warmUp === 0) return;
  const timing = { seconds: options.warmUp / steps.length, leadInSeconds: 0 };
  // A failure here is reported when it recurs in a measurement.
  for (const { subject, workload } of steps) await workload.run(subject, timing).catch(() => undefined);
  await waitUntilIdle(side);
}

/** Runs the reads before the writes, whose background work would otherwise slow them down. */
async function runTurn(side: Side, options: RoundOptions, harness: Harness): Promise<void> {
  const steps = side.steps.toSorted((a, b) => Number(a.workload.writes) - Number(b.workload.writes));
  for (const { id, subject, workload, readings } of steps) {
    // Writes are measured only once their deferred work competes with them.
    const leadIn = Math.max(leadInSeconds, workload.writes ? side.deferSeconds : 0);
    const timing = { seconds: options.duration, leadInSeconds: options.warmUp === 0 ? 0 : leadIn };
    const reading = await workload.run(subject, timing).catch(failedReading);
    harness.logRow({ benchmark: id, ...reading });
    readings.push(reading);
  }
  if (options.warmUp > 0 && steps.some(({ workload }) => workload.writes)) await waitUntilIdle(side);
}

/** Waits for the deferred work to start, then up to 8 seconds until the system uses at most 15% of one core. */
async function waitUntilIdle({ subject, deferSeconds }: Side): Promise<void> {
  await sleep(deferSeconds);
  for (let attempt = 0; attempt < 16; attempt += 1)
    if ((await subject.api.processes.cpuPercent(0.5)) <= 15) return;
}

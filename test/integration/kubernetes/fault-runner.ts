/** Runs an operator scenario with a given set of faults, and checks the outcome. */
import type { ApiRequest } from '../../../operator/kubernetes/api/api-transport.js';
import type { TransportFaults } from '../../support/fake-api/memory-transport.js';
import { ModelCluster } from './model-cluster.js';
import { SafetyChecker } from './safety-checker.js';
import { findUnfinishedWork, type Scenario } from './scenarios.js';

const withinMs = 180_000;

export interface Run {
  cluster: ModelCluster;
  checker: SafetyChecker;
  tookMs: number;
  /** The operator's writes since the scenario started. */
  writes: ApiRequest[];
  /** Number of writes before the scenario started. */
  writesBefore: number;
}

export interface Variant {
  /** Faults for the operator that is active when the scenario starts. */
  faults?: TransportFaults;
  /** Replaces the operator this many ms into the scenario. The new one sees state that is `oldByMs` stale. */
  restartAtMs?: number;
  oldByMs?: number;
  second?: boolean;
}

export async function runScenario(scenario: Scenario, variant: Variant): Promise<Run> {
  const cluster = new ModelCluster();
  cluster.workloads.localVolumes = scenario.localVolumes === true;
  const checker = new SafetyChecker(cluster);
  if (scenario.spec !== null) {
    cluster.createCluster(scenario.spec);
    const founder = cluster.startOperator();
    const start = { ...scenario, image: 'kvorum:1', missing: 0, workers: cluster.wanted };
    await cluster.time.runUntil(() => findUnfinishedWork(cluster, start) === '', withinMs);
    const problem = findUnfinishedWork(cluster, start);
    if (problem !== '') throw new Error(`it was never created: ${problem}`);
    cluster.writeAll();
    void founder.operator.stop();
    await cluster.time.run(500);
    founder.kill();
  }
  const faults = variant.faults ?? {};
  const first = cluster.startOperator({
    ...faults,
    killed: () => cluster.after(500, () => cluster.startOperator()),
  });
  if (scenario.spec !== null) await cluster.time.run(2_000);
  if (variant.second === true) cluster.startOperator({ ownLease: true });
  const startedAt = cluster.now;
  const writesBefore = first.transport.writes;
  scenario.begin(cluster, checker);
  cluster.keepWriting();
  if (variant.restartAtMs !== undefined) {
    await cluster.time.run(variant.restartAtMs);
    const oldVersion = cluster.versionAt(cluster.now - (variant.oldByMs ?? 0));
    first.kill();
    cluster.startOperator({ oldVersion, ownLease: true });
  }
  await cluster.time.runUntil(() => findUnfinishedWork(cluster, scenario) === '', withinMs);
  // Keeps running, because a cluster that has not settled can still violate an invariant.
  await cluster.time.run(5_000);
  await cluster.time.runUntil(() => findUnfinishedWork(cluster, scenario) === '', 30_000);
  const writes = first.transport.requests.slice(writesBefore);
  return { cluster, checker, tookMs: cluster.now - startedAt, writes, writesBefore };
}

/** Returns the run's safety violations, unfinished work and lost writes. Empty if the run passed. */
export function findProblems({ cluster, checker }: Run, scenario: Scenario): string[] {
  const lost = cluster.lostWrites();
  return [
    ...checker.violations,
    ...(findUnfinishedWork(cluster, scenario) === '' ? [] : [findUnfinishedWork(cluster, scenario)]),
    ...(lost.length === 0 ? [] : [`${lost.length} acknowledged writes are lost`]),
  ];
}

/** Runs the scenario with each variant, and returns one line per failed variant. */
export async function runVariants(scenario: Scenario, variants: [string, Variant][]): Promise<string[]> {
  const found: string[] = [];
  for (const [name, variant] of variants) {
    const run = await runScenario(scenario, variant);
    const problems = findProblems(run, scenario);
    if (problems.length > 0) found.push(`${name}: ${problems.slice(0, 3).join('; ')}`);
  }
  return found;
}

type Moment = 'before' | 'after';

/**
 * Returns variants that kill the operator before or after each of its writes. Writes are numbered per object,
 * and only those from `first` to `last` are used.
 */
export async function killVariants(
  scenario: Scenario,
  moments: readonly Moment[],
  first: number,
  last: number,
): Promise<[string, Variant][]> {
  const { writes, writesBefore } = await runScenario(scenario, {});
  const seen = new Map<string, number>();
  return writes.flatMap((request, index): [string, Variant][] => {
    const count = (seen.get(request.path) ?? 0) + 1;
    seen.set(request.path, count);
    if (count < first || count > last) return [];
    const desired = writesBefore + index + 1;
    return moments.map((moment) => [
      `${moment} write ${index + 1}, ${request.method} ${request.path}`,
      { faults: { killAt: (write) => (write === desired ? moment : null) } },
    ]);
  });
}

/**
 * Returns a variant that replaces the operator after `restartAtMs` with one whose state is `oldByMs` stale.
 */
export function withStaleCache(restartAtMs: number, oldByMs: number): [string, Variant] {
  return [`after ${restartAtMs} ms, older by ${oldByMs} ms`, { restartAtMs, oldByMs }];
}

/**
 * Runs one seed: starts a cluster, runs clients under fault injection, and then ends all faults. The cluster
 * must recover within a time limit and pass every checker.
 */
import { enableAllRules } from '../../core/safety-rules.js';
import { partitionOf } from '../../core/ring/hash.js';
import { setThresholds } from '../../core/performance-thresholds.js';
import { prefixes } from '../support/workloads/keys.js';
import { mutateClient } from './applications/client-mutations.js';
import { installVirtualRuntime } from './applications/virtual-runtime.js';
import { AvailabilityCheck } from './availability/availability-check.js';
import type { AvailabilityCase } from './availability/availability-profile.js';
import { heldByProbes } from './availability/probes.js';
import { keyBytes } from './client.js';
import { Coverage } from './coverage.js';
import { describeReplicas, findRecoveryObstacle, finalPartitions } from './recovery.js';
import { PermanentFaultInjector, type PermanentFault } from './permanent-fault.js';
import { checkAcknowledgedWrites, checkEqualReplicas } from './checkers/final-state.js';
import type { Finding } from './checkers/history.js';
import { checkBySearch, searchStepsMax } from './checkers/linearization-search.js';
import { checkConsistentCuts } from './checkers/consistent-cuts.js';
import { checkRelaxedReads } from './checkers/relaxed-reads.js';
import { checkVersions } from './checkers/version-witness.js';
import { checkVersionUniqueness } from './checkers/version-uniqueness.js';
import { Nemesis } from './nemesis.js';
import { addVariety, swarmProfile, type Profile } from './profile.js';
import { Random } from './random.js';
import { SimulationFailure } from './scheduler.js';
import { World } from './world.js';
import { earliestDeadline } from '../../core/protocol/model/row-metadata.js';
import { memoryPools } from '../../core/memory/memory-budget.js';

export interface SeedOptions {
  seed: number;
  /** Applies a mutation once the cluster is up. It is reverted when the seed ends. */
  mutate?: (() => void) | undefined;
  /** Changes the seed's own profile. */
  adapt?: ((profile: Profile, random: Random) => void) | undefined;
  trace?: ((line: string) => void) | undefined;
}

export interface SeedResult {
  seed: number;
  digest: string;
  events: number;
  calls: number;
  /** The check that failed and its reason; null if the seed passed. */
  failure: { found: string; reason: string } | null;
  coverage: [string, number][];
}

const startBoundMs = 20_000;
const healBoundMs = 90_000;
const callsAfterHealing = 8;
/** Long enough that a reset of the TTL clock cannot be explained by the interval of its checkpoints. */
const idleMs = 12_000;

/** Runs one seed. Calls must not overlap, because a seed replaces global timers, thresholds and rules. */
export async function runSeed({ seed, mutate, adapt, trace }: SeedOptions): Promise<SeedResult> {
  const random = new Random(seed, 'seed');
  const profile = swarmProfile(random.fork('profile'));
  (adapt ?? addVariety)(profile, random.fork('recipe'));
  const coverage = new Coverage();
  enableAllRules();
  setThresholds(profile.applications.thresholds);
  const world = new World({ profile, random: random.fork('world'), coverage, trace: trace ?? null });
  let failure: SeedResult['failure'] = null;
  const abort = (error: unknown) => world.scheduler.abort(error);
  process.on('unhandledRejection', abort);
  const restoreRuntime = installVirtualRuntime();
  try {
    await new SeedRun(world, random, mutate).run();
  } catch (error) {
    failure = describe(error);
    if (trace !== undefined) for (const line of describeReplicas(world)) trace(line);
  } finally {
    // A failure can leave callbacks queued, which must not start real timers.
    await new Promise((resolve) => setImmediate(resolve));
    restoreRuntime();
    process.off('unhandledRejection', abort);
    enableAllRules();
    mutateClient(null);
    setThresholds();
  }
  world.end();
  const { writes, reads } = world.applications.workloads.history;
  return {
    seed,
    digest: world.scheduler.digest,
    events: world.scheduler.executed,
    calls: world.history.length + writes.length + reads.length,
    failure,
    coverage: [...coverage.counts],
  };
}

function describe(error: unknown): { found: string; reason: string } {
  if (error instanceof SimulationFailure) return { found: error.found, reason: error.reason };
  const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { found: 'exception', reason };
}

class SeedRun {
  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly mutate: (() => void) | undefined,
  ) {}

  async run(): Promise<void> {
    const { world } = this;
    const { profile, coverage, applications } = world;
    coverage.count(`storage: ${profile.storage}`);
    if (profile.faultless) coverage.count('run without faults');
    if (profile.controllers > 1) coverage.count('two controllers');
    await this.startCluster();
    this.mutate?.();
    await (profile.availability === undefined ? this.chaos() : this.holdFault(profile.availability));
    await this.probeWatchers();
    if (profile.lasting !== null) await this.workBeside(profile.lasting);
    if (profile.applications.restartsWhenIdle) await this.restartWhenIdle();
    if (world.clients.length > 0) {
      if (profile.availability === undefined) await this.workAfterHealing();
      await this.readEverything();
    }
    await this.waitForRecovery('the final recovery', healBoundMs);
    if (applications.isCheckable)
      await this.awaitTask('reading the final state', applications.workloads.readFinalState());
    applications.check();
    await this.awaitTask('stopping the watchers', applications.workloads.stopWatchers());
    await this.waitForRecovery('access policy propagation', healBoundMs, () => world.access.difference());
    await this.waitForRecovery('the cleanup of internal rows and deadlines', healBoundMs, () =>
      this.leftoverRecord(),
    );
    await this.waitForRecovery('transaction cleanup', healBoundMs, () => this.leftoverTransaction());
    await this.waitForRecovery('the release of memory', healBoundMs, () => this.leftoverReservation());
    // A clock checkpoint can still be in flight, and it leaves no row that the previous wait would see.
    await this.waitForRecovery('the last checkpoint', healBoundMs);
    this.check();
  }

  /**
   * Starts the cluster and waits until it is ready. An unreliable ring store can fail any number of updates in a
   * row, so its faults are suspended after `startBoundMs`, and the bound applies from then on.
   */
  private async startCluster(): Promise<void> {
    const { world } = this;
    const { profile } = world.ringStore;
    const { unknownChance, conflictChance } = profile;
    const unreliableMs = unknownChance + conflictChance > 0 ? startBoundMs : 0;
    world.start();
    await this.waitForRecovery('startup', unreliableMs + startBoundMs, () => {
      if (world.scheduler.now >= unreliableMs)
        Object.assign(profile, { unknownChance: 0, conflictChance: 0 });
      return findRecoveryObstacle(world);
    });
    Object.assign(profile, { unknownChance, conflictChance });
  }

  /** Runs the clients under faults, and then ends the faults and waits until the cluster has recovered. */
  private async chaos(): Promise<void> {
    const { world } = this;
    const { profile, applications, scheduler } = world;
    const nemesis = new Nemesis(world, this.random.fork('nemesis'));
    const { callsMax, count } = profile.clients;
    for (const client of world.clients) client.start(Math.ceil(callsMax / count));
    applications.workloads.start();
    if (profile.faultless) applications.setHealthy(true);
    else applications.startFaults();
    nemesis.start();
    if (profile.upgrades) world.upgrade.begin();
    if (profile.restoresAll) world.restoration.begin(profile.chaosMs, () => nemesis.forgetImages());
    if (profile.losesMost) world.disaster.begin(profile.chaosMs, () => nemesis.rest());
    await this.pass(profile.chaosMs);
    nemesis.stop();
    world.heal();
    const stopped = applications.workloads.stopWriters();
    await scheduler.advanceTo(applications.endFaults());
    await this.waitForRecovery('recovery', healBoundMs);
    applications.setHealthy(true);
    await this.awaitTask('stopping the writers', stopped);
  }

  private async holdFault(chosen: AvailabilityCase): Promise<void> {
    const { world } = this;
    await new AvailabilityCheck(world, this.random.fork('availability'), chosen).run();
    while (world.clients.some((client) => client.busy)) await this.pass(100);
    await this.waitForRecovery('recovery', healBoundMs);
  }

  /** Injects a permanent fault and checks that the rest of the cluster serves all clients. */
  private async workBeside(fault: PermanentFault): Promise<void> {
    const { world } = this;
    world.applications.setHealthy(false);
    const broken = new PermanentFaultInjector(
      world,
      this.random.fork('lasting fault').shuffled(world.nodes),
      fault,
    );
    broken.begin();
    await this.waitForRecovery(`recovery during a permanent fault (${fault})`, healBoundMs, () =>
      broken.difference(),
    );
    world.applications.setHealthy(true);
    world.entrances = world.nodes.filter((node) => !broken.affected.includes(node));
    await this.workAfterHealing();
    await this.probeWatchers();
    world.entrances = world.nodes;
    world.applications.setHealthy(false);
    broken.end();
    await this.waitForRecovery('recovery after the permanent fault', healBoundMs);
    world.applications.setHealthy(true);
  }

  /** Restarts each worker in turn while a TTL runs and no client writes. */
  private async restartWhenIdle(): Promise<void> {
    const { world } = this;
    const { applications, coverage, clients } = world;
    coverage.count('restart of an idle cluster');
    for (const client of clients) client.start(0);
    const key = `${prefixes.sessions}idle`;
    await this.awaitTask('writing a TTL', applications.workloads.writeWithTtl(key, (1.5 * idleMs) / 1_000));
    await this.pass(idleMs);
    applications.setHealthy(false);
    for (const node of world.nodes) {
      node.stop('killed');
      node.start();
      await this.waitForRecovery(`the restart of ${node.id}`, healBoundMs);
    }
    applications.setHealthy(true);
    await this.awaitTask('reading a TTL', applications.workloads.readTtl(key));
  }

  private async probeWatchers(): Promise<void> {
    const { applications } = this.world;
    if (applications.isCheckable)
      await this.awaitTask('probing the watchers', applications.workloads.probeWatchers());
  }

  private pass(ms: number): Promise<void> {
    return this.world.scheduler.advanceTo(this.world.scheduler.now + ms);
  }

  private async waitForRecovery(
    phase: string,
    boundMs: number,
    findObstacle = () => findRecoveryObstacle(this.world),
  ): Promise<void> {
    const { scheduler } = this.world;
    const until = scheduler.now + boundMs;
    let difference: string | undefined = 'not checked yet';
    while (difference !== undefined) {
      if (scheduler.now >= until)
        throw new SimulationFailure('liveness', `timed out in ${phase}: ${difference}`);
      this.world.isQuiescing = scheduler.now > until - boundMs / 2;
      await this.pass(200);
      difference = findObstacle();
    }
    this.world.isQuiescing = false;
    if (scheduler.tracing) this.world.note('run', `completed ${phase}`);
  }

  /** Advances time until a task of the applications has finished. */
  private awaitTask(phase: string, task: Promise<void>): Promise<void> {
    let state: string | undefined = 'an application call has not returned';
    void task.then(() => (state = undefined));
    return this.waitForRecovery(phase, healBoundMs, () => state);
  }

  /** Describes an internal record of a TTL, claim, dependency or transaction that should have been removed by now. */
  private leftoverRecord(): string | undefined {
    // Imported keys expire by the wall clock, which may have jumped. Unfinished jobs may be delayed.
    // The availability probes never release their locks and claims.
    const mayRemain = (key: string) =>
      [prefixes.copies, prefixes.queues, heldByProbes].some((part) => key.includes(part));
    for (const { partition, replicas } of finalPartitions(this.world)) {
      const rows = replicas.flatMap(({ table }) => [...table.rows]);
      const [left] =
        rows.find(
          ([key, { metadata }]) =>
            key.startsWith('\0') || (earliestDeadline(metadata) < Infinity && !mayRemain(key)),
        ) ?? [];
      if (left !== undefined) return `partition ${partition} still has ${JSON.stringify(left)}`;
    }
    return undefined;
  }

  private leftoverTransaction(): string | undefined {
    const busy = this.world.nodes.find(({ run }) => run?.worker.hasTransactionState === true);
    return busy && `${busy.id} still has a lock, an attempt or an unfinished commit`;
  }

  private leftoverReservation(): string | undefined {
    for (const { id, run } of this.world.nodes) {
      const pool = memoryPools.find((name) => (run?.worker.memory.utilization(name) ?? 0) !== 0);
      if (pool !== undefined) return `${id} still has a reservation in the ${pool} pool`;
    }
    return undefined;
  }

  /** Runs more calls on the recovered cluster. Any failed call fails the seed. */
  private async workAfterHealing(): Promise<void> {
    const { clients, profile } = this.world;
    for (const client of clients) client.start(0);
    await this.pass(2 * profile.limits.requestDeadlineMs);
    for (const client of clients) client.start(callsAfterHealing);
    while (clients.some((client) => client.busy)) await this.pass(100);
    const failed = clients.reduce((sum, client) => sum + client.failed, 0);
    if (failed > 0) throw new SimulationFailure('availability', `${failed} calls failed after recovery`);
  }

  /** Reads every key once more, which exposes any lost acknowledged write. */
  private async readEverything(): Promise<void> {
    const { world } = this;
    const reader = world.clients[0];
    let unread = world.profile.clients.keys;
    for (let index = 1; index <= world.profile.clients.keys; index += 1) {
      const text = `k${index}`;
      const operation = {
        text,
        key: keyBytes(text),
        consistency: 'linearizable' as const,
        minVersion: null,
        headOnly: false,
      };
      reader?.read(operation, (call) => {
        unread -= 1;
        if (call.result.type === 'failed') {
          throw new SimulationFailure('liveness', `key ${text} cannot be read after recovery`);
        }
      });
    }
    while (unread > 0) await this.pass(50);
  }

  private check(): void {
    const { world } = this;
    const { invariants, profile } = world;
    const { restoration } = world;
    const { kept, lost } = world.disaster.withoutLost(restoration.renewed(world.history));
    const history = kept.filter(({ key }) => !world.retryWindow.unchecked.has(key));
    const lostCalls = [...restoration.renewed(restoration.lostCalls), ...lost];
    const partitions = finalPartitions(world);
    const verdict = (found: string, finding: Finding) => {
      if (finding !== undefined) throw new SimulationFailure(found, finding);
    };
    verdict('unsafe recovery', world.disaster.abandonedDisks.check(lost));
    verdict('versions', checkVersions(history));
    verdict('versions', checkVersionUniqueness(lostCalls, history));
    verdict('consistent cuts', checkConsistentCuts(history, world.cuts.taken));
    verdict(
      'relaxed reads',
      checkRelaxedReads(history, (partition, version) => invariants.isCommitted(partition, version)),
    );
    world.transactions.check(world.applications.workloads.history);
    verdict('equal replicas', checkEqualReplicas(partitions));
    verdict(
      'acknowledged writes',
      checkAcknowledgedWrites(history, (_partition, key) => {
        const partition = partitionOf(keyBytes(key), profile.partitions);
        const row = partitions[partition]?.replicas[0]?.table.rows.get(key);
        return row === undefined ? null : { version: { epoch: row.epoch, seq: row.seq }, value: row.value };
      }),
    );
    verdict('linearizability', checkBySearch(history, searchStepsMax, lostCalls));
  }
}

/**
 * One seed from beginning to end: a cluster comes up, clients work on it while faults happen, everything is
 * healed, and then it has to become whole within a bound and be right in the eyes of every checker.
 */
import { mendRules } from '../../core/rules.js';
import { partitionOf } from '../../core/ring/hash.js';
import { keyBytes } from './client.js';
import { Coverage } from './coverage.js';
import { describeReplicas, differenceFromWhole, finalPartitions } from './healing.js';
import { BrokenPart } from './lasting-fault.js';
import { checkAcknowledgedWrites, checkEqualReplicas } from './checkers/final-state.js';
import type { Finding } from './checkers/history.js';
import { checkBySearch, searchStepsMax } from './checkers/linearization-search.js';
import { checkMarks } from './checkers/marks.js';
import { checkRelaxedReads } from './checkers/relaxed-reads.js';
import { checkVersions } from './checkers/version-witness.js';
import { checkVersionsAcrossLives } from './checkers/versions-across-lives.js';
import { Nemesis } from './nemesis.js';
import type { LastingFault, Profile } from './profile.js';
import { addVariety, swarmProfile } from './profile.js';
import { Random } from './random.js';
import { SimulationFailure } from './scheduler.js';
import { World } from './world.js';

export interface SeedOptions {
  seed: number;
  /** Plants a bug once the cluster is up; the rules hold again when the seed is over. */
  plant?: (() => void) | undefined;
  /** Changes the seed's own profile. */
  adapt?: ((profile: Profile, random: Random) => void) | undefined;
  trace?: ((line: string) => void) | undefined;
}

export interface SeedResult {
  seed: number;
  digest: string;
  events: number;
  calls: number;
  /** What found what; null if all is well. */
  failure: { found: string; reason: string } | null;
  coverage: [string, number][];
}

const startBoundMs = 20_000;
const healBoundMs = 90_000;
const callsAfterHealing = 8;

export function runSeed({ seed, plant, adapt, trace }: SeedOptions): SeedResult {
  const random = new Random(seed, 'seed');
  const profile = swarmProfile(random.fork('profile'));
  (adapt ?? addVariety)(profile, random.fork('recipe'));
  const coverage = new Coverage();
  mendRules();
  const world = new World({ profile, random: random.fork('world'), coverage, trace: trace ?? null });
  let failure: SeedResult['failure'] = null;
  try {
    new SeedRun(world, random, plant).run();
  } catch (error) {
    failure = describe(error);
    if (trace !== undefined) for (const line of describeReplicas(world)) trace(line);
  } finally {
    mendRules();
  }
  world.end();
  return {
    seed,
    digest: world.scheduler.digest,
    events: world.scheduler.executed,
    calls: world.history.length,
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
    private readonly plant: (() => void) | undefined,
  ) {}

  run(): void {
    const { world } = this;
    const { profile, coverage } = world;
    coverage.count(`storage: ${profile.storage}`);
    if (profile.faultless) coverage.count('run without faults');
    if (profile.controllers > 1) coverage.count('two controllers');
    world.start();
    this.awaitWhole('start', startBoundMs);
    this.plant?.();
    const nemesis = new Nemesis(world, this.random.fork('nemesis'));
    const { callsMax, count } = profile.clients;
    for (const client of world.clients) client.start(Math.ceil(callsMax / count));
    nemesis.start();
    if (profile.restoresAll) world.restoration.begin(profile.chaosMs, () => nemesis.forgetImages());
    if (profile.losesMost) world.disaster.begin(profile.chaosMs, () => nemesis.rest());
    world.scheduler.runUntil(world.scheduler.now + profile.chaosMs);
    nemesis.stop();
    world.heal();
    this.awaitWhole('healing', healBoundMs);
    if (profile.lasting !== null) this.workBeside(profile.lasting);
    this.workAfterHealing();
    this.readEverything();
    this.awaitWhole('end', healBoundMs);
    this.awaitWhole('watching', healBoundMs, () => this.untold());
    this.awaitWhole('rights', healBoundMs, () => world.access.difference());
    this.awaitWhole('expiry', healBoundMs, () => {
      const tables = finalPartitions(world);
      const rowsOf = (partition: number) =>
        (tables[partition]?.replicas ?? []).map(({ table }) => table.rows);
      // Of locks and jobs that nobody holds any more. The attempt count of a waiting job stays for days.
      const attemptCount = '\0a';
      const isHidden = (rows: ReadonlyMap<string, unknown>) =>
        [...rows.keys()].some((key) => key.startsWith('\0') && !key.includes(attemptCount));
      const left = tables.findIndex((_, partition) => rowsOf(partition).some(isHidden));
      if (left >= 0) return `hidden names are left in partition ${left}`;
      return world.together.lockLeft((partition, key) => rowsOf(partition).some((rows) => rows.has(key)));
    });
    // A clock checkpoint can still be in flight, and it leaves no row that the previous wait would see.
    this.awaitWhole('the last checkpoint', healBoundMs);
    this.checker();
  }

  /** A part of the cluster stays broken: the rest serves everybody. */
  private workBeside(fault: LastingFault): void {
    const { world } = this;
    const broken = new BrokenPart(world, this.random.fork('lasting fault'), fault);
    this.awaitWhole(`beside a lasting fault (${fault})`, healBoundMs, () => broken.difference());
    world.entrances = broken.others;
    this.workAfterHealing();
    world.entrances = world.nodes;
    world.heal();
    this.awaitWhole('the end of the lasting fault', healBoundMs);
  }

  private awaitWhole(phase: string, boundMs: number, look = () => differenceFromWhole(this.world)): void {
    const { scheduler } = this.world;
    const until = scheduler.now + boundMs;
    let difference: string | undefined = 'nothing yet';
    while (difference !== undefined) {
      if (scheduler.now >= until) throw new SimulationFailure('not whole', `${phase}: ${difference}`);
      scheduler.runUntil(scheduler.now + 200);
      difference = look();
    }
    if (scheduler.tracing) this.world.note('run', `whole after ${phase}`);
  }

  private untold(): string | undefined {
    for (const watcher of this.world.watchers) {
      const missing = watcher.missing();
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  /** What fails in a cluster that is whole again fails the seed. */
  private workAfterHealing(): void {
    const { scheduler, clients, profile } = this.world;
    for (const client of clients) client.start(0);
    scheduler.runUntil(scheduler.now + 2 * profile.limits.requestDeadlineMs);
    for (const client of clients) client.start(callsAfterHealing);
    while (clients.some((client) => client.busy)) scheduler.runUntil(scheduler.now + 100);
    const failed = clients.reduce((sum, client) => sum + client.failed, 0);
    if (failed > 0)
      throw new SimulationFailure('too little done', `${failed} calls failed after the healing`);
  }

  /** Every key is read once more: an acknowledged write that is gone shows here at the latest. */
  private readEverything(): void {
    const { world } = this;
    const reader = world.clients[0];
    let unread = world.profile.clients.keys;
    for (let index = 1; index <= world.profile.clients.keys; index += 1) {
      const text = `k${index}`;
      const operation = {
        text,
        key: keyBytes(text),
        consistency: 'linearizable' as const,
        atLeast: null,
        headOnly: false,
      };
      reader?.read(operation, (call) => {
        unread -= 1;
        if (call.result.type === 'failed') {
          throw new SimulationFailure('not whole', `key ${text} cannot be read after the healing`);
        }
      });
    }
    while (unread > 0) world.scheduler.runUntil(world.scheduler.now + 50);
  }

  private checker(): void {
    const { world } = this;
    const { invariants, profile } = world;
    const { restoration } = world;
    const { kept, lost } = world.disaster.withoutLost(restoration.renewed(world.history));
    const history = kept.filter(({ key }) => !world.repeats.unchecked.has(key));
    const lostCalls = [...restoration.renewed(restoration.lostCalls), ...lost];
    const partitions = finalPartitions(world);
    const verdict = (found: string, finding: Finding) => {
      if (finding !== undefined) throw new SimulationFailure(found, finding);
    };
    verdict('accepted loss', world.disaster.givenUp.checker(lost));
    verdict('versions', checkVersions(history));
    verdict('versions', checkVersionsAcrossLives(lostCalls, history));
    verdict('marks', checkMarks(history, world.marks.taken));
    verdict(
      'relaxed reads',
      checkRelaxedReads(history, (partition, version) => invariants.isCommitted(partition, version)),
    );
    verdict('equal replicas', checkEqualReplicas(partitions));
    verdict(
      'acknowledged writes',
      checkAcknowledgedWrites(history, (_partition, key) => {
        const partition = partitionOf(keyBytes(key), profile.partitions);
        const row = partitions[partition]?.replicas[0]?.table.rows.get(key);
        return row === undefined ? null : { version: { epoch: row.epoch, seq: row.seq }, value: row.value };
      }),
    );
    const { restoresAll, losesMost } = profile;
    if (!restoresAll && !losesMost) {
      const valueOf = (partition: number, key: string) =>
        partitions[partition]?.replicas[0]?.table.rows.get(key)?.value ?? null;
      verdict('transactions', world.together.checkCounters(valueOf));
      verdict(
        'jobs',
        world.together.jobs.lost((partition) => partitions[partition]?.replicas[0]?.table.rows.keys() ?? []),
      );
    }
    verdict('search', checkBySearch(history, searchStepsMax, lostCalls));
  }
}

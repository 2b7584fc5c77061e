/**
 * The first ring of a store that is made from a backup. Where all workers say that they hold neither a ring
 * nor data, each is ordered to make a store from its part of the backup, beside the empty one that it runs
 * with. Nothing is served, and nothing is decided, until all of these are whole. Then one compare-and-swap
 * makes the ring, which names them and no others: whoever finds his own among them ends and starts with it.
 *
 *   look for the backup ─▶ each worker loads its part ─▶ the ring names the new stores ─▶ they are taken
 *
 * So an empty store cannot become a voter, whoever is killed when: what the ring names came into being with
 * its data. Each step follows from what the workers tell, so another controller goes on with it.
 */
import { parseInstant } from '../../backup/restorable.js';
import { failureText, isPermanentFailure, isSameOrder } from '../../backup/restore-message.js';
import type { FoundBackup, RestoreOrder, RestoreReport } from '../../backup/restore-message.js';
import { clockValue, epochsPerSecond } from '../../ring/epoch-values.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import { holds } from '../../rules.js';
import type { Emit } from '../control-event.js';
import type { WorkerDirectory, WorkerFacts } from '../workers/worker-directory.js';
import { restoredEpoch } from './epoch-clock.js';
import { commonFormat } from './format-gate.js';
import { firstRing } from './first-ring.js';
import type { ClusterShape } from './first-ring.js';

export type RestoreStep = { type: 'wait'; awaited: string } | { type: 'create'; record: RingRecord };

interface Plan {
  backup: FoundBackup;
  epoch: number;
  /** Names the workers, and not their stores yet. */
  ring: RingRecord;
  orders: ReadonlyMap<WorkerId, RestoreOrder>;
  /** The workers that it was made for. */
  workers: string;
}

interface Answer extends RestoreReport {
  /** Of the run that gave it. */
  runId: string;
}

const askEveryMs = 1_000;
/** A clock may be so far behind the one that the backup was made by. */
const clockSlackMs = 60_000;
/** What was begun longer ago is begun anew: the lost store may have gone on since. */
const epochsPerDay = 86_400 * epochsPerSecond;

export class RingFromBackup {
  private readonly answers = new Map<WorkerId, Answer>();
  private plan: Plan | null = null;
  private askedAt = -Infinity;
  private requestId = 0;

  constructor(
    /** A `WantedRestore` as JSON. */
    private readonly wanted: string,
    private readonly shape: ClusterShape,
    private readonly workers: WorkerDirectory,
    private readonly emit: Emit,
  ) {}

  answered(worker: WorkerId, report: RestoreReport): void {
    const runId = this.workers.get(worker)?.runId ?? '';
    this.answers.set(worker, { ...report, runId });
  }

  /** To be called while there is no ring document, and no worker holds data. */
  step(now: number, wall: number): RestoreStep {
    const expected = this.workers.all().filter((facts) => facts.expected !== null);
    const silent = expected.filter((facts) => !facts.complete || facts.liveness !== 'alive');
    if (expected.length === 0 || silent.length > 0) return wait(`${namesOf(silent)} to say what they hold`);
    this.ask(expected, now);
    const answers = expected.flatMap((facts) => this.answerOf(facts) ?? []);
    const failures = expected.map((facts) => ({ id: facts.id, text: this.answerOf(facts)?.failed ?? '' }));
    const failure =
      failures.find(({ text }) => isPermanentFailure(text)) ?? failures.find(({ text }) => text !== '');
    if (failure !== undefined) return wait(failureText(failure.id, failure.text));
    if (answers.length < expected.length || answers.some(({ found }) => found === null))
      return wait('the workers to find the backup that is to be restored');
    const plan = this.planFor(expected, answers, wall);
    if (typeof plan === 'string') return wait(plan);
    if (this.plan !== plan) {
      this.plan = plan;
      this.askedAt = -Infinity;
      this.ask(expected, now);
    }
    return this.proceed(plan, expected);
  }

  private ask(workers: readonly WorkerFacts[], now: number): void {
    if (now - this.askedAt < askEveryMs) return;
    this.askedAt = now;
    this.requestId += 1;
    const { requestId, wanted } = this;
    for (const { id } of workers) {
      const order = this.plan?.orders.get(id) ?? null;
      this.emit({
        type: 'send',
        worker: id,
        via: null,
        request: { type: 'restore', requestId, wanted, order },
      });
    }
  }

  /** Of its present run alone. */
  private answerOf({ id, runId }: WorkerFacts): Answer | null {
    const answer = this.answers.get(id);
    return answer?.runId === runId ? answer : null;
  }

  /**
   * What has been begun goes on, also what another controller ordered meanwhile: of two, the newer. A
   * sentence where a person has to put something right first.
   */
  private planFor(expected: readonly WorkerFacts[], answers: readonly Answer[], wall: number): Plan | string {
    const workers = expected.map(({ id }) => id).join();
    const recently = clockValue(wall) - epochsPerDay;
    const begun = answers
      .filter(({ made }) => made !== null && made.epoch > recently)
      .sort((a, b) => (b.made?.epoch ?? 0) - (a.made?.epoch ?? 0))[0];
    const isNewest = (begun?.made?.epoch ?? 0) <= (this.plan?.epoch ?? 0);
    if (this.plan?.workers === workers && isNewest) return this.plan;
    const backup = (begun ?? answers[0])?.found ?? null;
    if (backup === null) return 'the workers to find the backup that is to be restored';
    if (wall < backup.endedAtMs - clockSlackMs) {
      return `a clock that is right: that of the controller shows a time before the backup was made`;
    }
    const epoch = begun?.made?.epoch ?? restoredEpoch(backup.highestEpoch, wall);
    const { clusterId, replicationFactor } = this.shape;
    const shape = { clusterId, replicationFactor, partitionCount: backup.partitionCount };
    const ring = firstRing(shape, { version: epoch, epoch }, expected, expected);
    const orders = new Map<WorkerId, RestoreOrder>();
    for (const { id } of expected) {
      const partitions = ring.partitions.flatMap(({ voters }, partition) =>
        voters.some((voter) => voter.id === id) ? [partition] : [],
      );
      orders.set(id, { folder: backup.folder, epoch, partitions });
    }
    return { backup, epoch, ring, orders, workers };
  }

  private proceed(plan: Plan, expected: readonly WorkerFacts[]): RestoreStep {
    const stores = new Map<WorkerId, string>();
    let loaded = 0;
    let wanted = 0;
    for (const facts of expected) {
      const order = plan.orders.get(facts.id);
      const { made = null, found = null } = this.answerOf(facts) ?? {};
      wanted += order?.partitions.length ?? 0;
      if (order === undefined || made === null || !isSameOrder(order, made)) continue;
      if (found?.folder !== order.folder) continue;
      loaded += made.loaded;
      if (made.storeId !== '') stores.set(facts.id, made.storeId);
    }
    if (!holds('restored-before-ring')) {
      for (const { id, storeId } of expected) if (!stores.has(id)) stores.set(id, storeId);
    }
    if (stores.size < expected.length) {
      const share = Math.floor((100 * loaded) / Math.max(1, wanted));
      return wait(
        `the backup of ${parseInstant(plan.backup.folder).folder.split('/').at(-1) ?? ''} to be loaded, ${share} % so far`,
      );
    }
    return { type: 'create', record: { ...ringOf(plan, stores), formatVersion: commonFormat(expected) } };
  }
}

/** As if all stores had been synced in one epoch: the first real configuration comes about like any other. */
function ringOf({ ring, epoch }: Plan, stores: ReadonlyMap<WorkerId, string>): RingRecord {
  const partitions = ring.partitions.map(({ voters: wanted }) => {
    const voters = wanted.map(({ id }) => ({ id, storeId: stores.get(id) ?? '' }));
    const [first = { id: '', storeId: '' }] = voters;
    return { epoch, attempt: epoch, primary: { ...first, bootCount: 0 }, voters, learners: [] };
  });
  return { ...ring, partitions };
}

function wait(awaited: string): RestoreStep {
  return { type: 'wait', awaited };
}

function namesOf(workers: readonly WorkerFacts[]): string {
  return workers.length === 0 ? 'workers' : workers.map(({ id }) => id).join(', ');
}

/**
 * One planning pass over the ring. Unavailable partitions get a primary first, then the placement is moved
 * towards the desired one. The individual planners are pure, and this module executes their plans.
 */
import type { RingRecord } from '../../ring/ring-record.js';
import type { ControllerComponents } from '../controller-components.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import { isWorkerStable } from '../workers/worker-directory.js';
import { DesiredPlacement } from './desired-placement.js';
import { planFailovers } from './plan-failover.js';
import { planStorageCleanup } from './plan-storage-cleanup.js';
import { planHandovers } from './plan-handover.js';
import { canStartVoterReplacement, planReplacements } from './plan-voter-replacement.js';
import type { PlannerInput } from './planner-input.js';

const replacementsMax = 8;
/**
 * Time for which rebalancing of replicas and primaries is deferred after another controller has changed the
 * ring configuration, in milliseconds.
 */
const othersPauseMs = 5_000;

export class Planner {
  private readonly desired: DesiredPlacement;
  private readonly conditions = new ConditionTimer();
  /** Time at which the planner last looked for non-urgent work, such as handovers and voter replacements. */
  private improvedAt: number | null = null;
  /** Whether the controller is shutting down, and starts no work that can wait for the next one. */
  finishing = false;

  constructor(private readonly components: ControllerComponents) {
    this.desired = new DesiredPlacement(components.limits.replacementDelayMs);
  }

  plan(record: RingRecord, now: number): void {
    const { edits, stores, reserved, role, retries, requests, health, reconfigurations } = this.components;
    if (role.hasLease) this.administer(record, now);
    else stores.adoptVerdicts();
    reserved.maintain(record, role.isActing, now);
    const view = this.view(record, now);
    const failovers = planFailovers(view, {
      isOwnAttempt: (partition, attempt) => retries.isOwnAttempt(partition, attempt),
      isInBackoff: (partition) => retries.isInBackoff('failover', partition, now),
      excluded: (partition) => retries.excluded(partition),
      graceMs: retries.graceMs,
      latestAttempt: (partition) => reserved.latestAttempt(record, partition),
      hasPublishedRing: (worker) => requests.hasPublishedRing(worker),
    });
    health.update(view, failovers.withoutQuorum);
    if (role.hasLease) edits.acceptLoss(view);
    this.start(failovers.tasks, record, now);
    this.improvedAt ??= now;
    if (!this.finishing && !reconfigurations.hasFailoverPriority(this.improvedAt, now))
      this.improve(view, record, now);
    this.conditions.sweep();
    this.components.schedule.isQuiet =
      reconfigurations.batches.length === 0 &&
      this.conditions.isEmpty &&
      view.workers.all().every(isWorkerStable);
    view.workers.prune((id) => record.members[id] !== undefined);
  }

  /** Verifies disks, and updates the members, the metadata and the data format. */
  private administer(record: RingRecord, now: number): void {
    const { edits, formats, stores, updater } = this.components;
    edits.updateMembers(record);
    stores.compare(record, updater.knownSince);
    if (stores.isDue(now)) edits.saveMetadata();
    if (formats.isDue(record, now)) edits.enableLatestFormat();
  }

  /**
   * Starts the controller's non-urgent work, after failovers have been planned. It cleans up unused storage,
   * and moves replicas and primary roles toward the desired placement.
   */
  private improve(view: PlannerInput, record: RingRecord, now: number): void {
    const { edits, requests, retries, reconfigurations, role } = this.components;
    this.improvedAt = now;
    const isInBackoff = (partition: number) =>
      retries.isInBackoff('move', partition, now) || edits.isChanging(partition);
    if (!role.hasLease) {
      if (reconfigurations.canBegin('move')) this.start(planHandovers(view, isInBackoff), record, now);
      return;
    }
    for (const { worker, request } of planStorageCleanup(view)) requests.send(worker, request);
    const replacements = planReplacements(view, isInBackoff, edits.count);
    for (const change of replacements.changes) edits.changeLearner(record, change);
    if (reconfigurations.canBegin('move')) this.start(planHandovers(view, isInBackoff), record, now);
    if (reconfigurations.canBegin('replace')) {
      const startable = replacements.tasks.filter((task) => canStartVoterReplacement(view, task));
      this.start(startable.slice(0, replacementsMax), record, now);
    }
  }

  /** Starts the tasks that the controller's role allows. Elections get their own batch, which never waits for the ring store. */
  private start(tasks: readonly ReconfigurationTask[], record: RingRecord, now: number): void {
    const { updater, reserved, role, schedule } = this.components;
    if (!role.isActing) return;
    const allowed = tasks.filter(
      ({ kind, replacement }) => role.hasLease || (kind !== 'first' && replacement === null),
    );
    const others = allowed.filter((task) => !reserved.covers(record, task));
    this.startBatch(
      allowed.filter((task) => reserved.covers(record, task)),
      record,
      now,
    );
    const kind = others[0]?.kind;
    if (kind === undefined || updater.unreadable !== '') return;
    if (updater.epochs.canAllocate(record.epochCounter, kind === 'move' || kind === 'replace'))
      this.startBatch(others, record, now);
    else schedule.planImmediately();
  }

  private startBatch(tasks: readonly ReconfigurationTask[], record: RingRecord, now: number): void {
    const { stats, reconfigurations, workers } = this.components;
    const free = reconfigurations.startable(tasks);
    const [first] = free;
    if (first === undefined) return;
    const { kind, reason } = first;
    const fields = { event: 'reconfiguration_started', kind, partitions: free.length, reason } as const;
    this.components.logEvent('reconfiguration started', fields);
    stats.tasksStarted(free, record, workers, now);
    reconfigurations.begin(free, record, now);
  }

  view(record: RingRecord, now: number): PlannerInput {
    const { updater, limits, reconfigurations, retries, stores, health, workers, reserved, role } =
      this.components;
    const { othersChanges } = updater;
    return {
      now,
      limits,
      record,
      workers,
      desired: this.desired.of(record, workers, othersChanges.count, now),
      unsettled: now - othersChanges.at < othersPauseMs || reserved.isStoreFailing || !role.hasLease,
      hasLoss: stores.hasLoss,
      moveFailures: (partition) => retries.moveFailures(partition),
      archivedSeq: this.components.archivedSeq,
      isBusy: (partition) => reconfigurations.isReconfiguring(partition),
      isSettling: (partition) => health.settling.isSettling(partition, now),
      isAboutToServe: (partition) => health.settling.isAboutToServe(partition, now),
      unavailableReason: (partition) => health.unavailableReason(partition, now),
      hasLostData: (partition) => health.hasLostData(partition),
      lastsMs: (key) => this.conditions.lastsMs(key, now),
    };
  }
}

/**
 * Measures how long conditions have held continuously across the controller's planning passes. A condition
 * that is not queried during a pass is reset.
 */
class ConditionTimer {
  private readonly since = new Map<string, number>();
  private touched = new Set<string>();

  lastsMs(key: string, now: number): number {
    this.touched.add(key);
    const since = this.since.get(key) ?? now;
    this.since.set(key, since);
    return now - since;
  }

  /** Whether no condition is currently being timed. */
  get isEmpty(): boolean {
    return this.since.size === 0;
  }

  /** Ends a planning pass, and resets the timer of every condition that was not queried during the pass. */
  sweep(): void {
    for (const key of this.since.keys()) {
      if (!this.touched.has(key)) this.since.delete(key);
    }
    this.touched = new Set();
  }
}

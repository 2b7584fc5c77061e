/**
 * One planning pass over the ring. Unavailable partitions get a primary first, then the placement is moved
 * towards the desired one. The individual planners are pure, and this module executes their plans.
 */
import type { RingRecord } from '../../ring/ring-record.js';
import type { ControllerComponents } from '../controller-components.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import { hasFailoverPriority, isReconfigurationActive } from '../reconfiguration/priority.js';
import { maxConcurrentBatches } from '../reconfiguration/active-reconfigurations.js';
import { ConditionTimer } from '../workers/condition-timer.js';
import { isWorkerStable } from '../workers/worker-directory.js';
import { DesiredPlacement } from './desired-placement.js';
import { planFailovers } from './plan-failover.js';
import { planStorageCleanup } from './plan-storage-cleanup.js';
import { planHandovers } from './plan-rebalance.js';
import { canStartTask, planReplacements } from './plan-replacement.js';
import type { PlannerInput } from './planner-input.js';

const replacementsMax = 8;
/** How long optional changes are deferred after another controller has changed the ring. */
const othersPauseMs = 5_000;

export class Planner {
  private readonly desired: DesiredPlacement;
  private readonly conditions = new ConditionTimer();
  /** Time of the last search for planned changes. */
  private improvedAt: number | null = null;
  /** Whether the controller is shutting down, and starts no work that can wait for the next one. */
  finishing = false;

  constructor(private readonly parts: ControllerComponents) {
    this.desired = new DesiredPlacement(parts.limits.replacementDelayMs);
  }

  plan(record: RingRecord, now: number): void {
    const { edits, formats, stores, document, retries, requests, watch, reconfigurations } = this.parts;
    edits.updateMembers(record);
    stores.compare(record, document.knownSince);
    if (stores.isDue(now)) edits.keepNotes();
    if (formats.isDue(record, now)) edits.allowNewestFormat();
    const view = this.view(record, now);
    const needs = planFailovers(view, {
      isOwnAttempt: (partition, attempt) => retries.isOwnAttempt(partition, attempt),
      isResting: (partition) => retries.isResting('failover', partition, now),
      leftOut: (partition) => retries.leftOut(partition),
      graceMs: retries.graceMs,
      publishedVersion: requests.publishedVersion,
    });
    watch.look(view, needs.withoutQuorum);
    edits.acceptLoss(view);
    this.start(needs.tasks, record, now);
    this.improvedAt ??= now;
    if (!this.finishing && !hasFailoverPriority(reconfigurations.batches, this.improvedAt, now))
      this.improve(view, record, now);
    this.conditions.sweep();
    this.parts.schedule.isQuiet =
      reconfigurations.batches.length === 0 &&
      this.conditions.isEmpty &&
      view.workers.all().every(isWorkerStable);
    view.workers.forget((id) => record.members[id] !== undefined);
  }

  /** Starts the changes that move the placement towards the desired one. Failovers were started earlier. */
  private improve(view: PlannerInput, record: RingRecord, now: number): void {
    const { edits, requests, retries, reconfigurations } = this.parts;
    this.improvedAt = now;
    for (const { worker, request } of planStorageCleanup(view)) requests.send(worker, request);
    const isResting = (partition: number) =>
      retries.isResting('move', partition, now) || edits.isChanging(partition);
    const replacements = planReplacements(view, isResting, edits.count);
    for (const change of replacements.changes) edits.changeLearner(record, change);
    const mayBegin = (kind: ReconfigurationTask['kind']) =>
      !isReconfigurationActive(reconfigurations.batches, kind) &&
      reconfigurations.batches.length < maxConcurrentBatches;
    if (mayBegin('move')) this.start(planHandovers(view, isResting), record, now);
    if (mayBegin('replace')) {
      const startable = replacements.tasks.filter((task) => canStartTask(view, task));
      this.start(startable.slice(0, replacementsMax), record, now);
    }
  }

  private start(tasks: readonly ReconfigurationTask[], record: RingRecord, now: number): void {
    const { document, measured, reconfigurations, schedule, workers } = this.parts;
    const free = reconfigurations.startable(tasks);
    const [first] = free;
    if (first === undefined) return;
    const { kind, reason } = first;
    if (!document.epochs.isFree(record.epochCounter, kind === 'move' || kind === 'replace')) {
      schedule.planAtOnce();
      return;
    }
    this.parts.logEvent('reconfiguration begins', {
      event: 'reconfiguration_started',
      kind,
      partitions: free.length,
      reason,
    });
    measured.tasksBegan(free, record, workers, now);
    reconfigurations.begin(free, record, now);
  }

  view(record: RingRecord, now: number): PlannerInput {
    const { document, limits, reconfigurations, retries, stores, watch, workers } = this.parts;
    const { othersChanges } = document;
    return {
      now,
      limits,
      record,
      workers,
      desired: this.desired.of(record, workers, othersChanges.count, now),
      unsettled: now - othersChanges.at < othersPauseMs,
      hasLoss: stores.hasLoss,
      moveFailures: (partition) => retries.moveFailures(partition),
      isBusy: (partition) => reconfigurations.isAtWorkOn(partition),
      isSettling: (partition) => watch.isSettling(partition, now),
      isAboutToServe: (partition) => watch.isAboutToServe(partition, now),
      unservedBecause: (partition) => watch.unservedBecause(partition, now),
      hasLostData: (partition) => watch.hasLostData(partition),
      lastsMs: (key) => this.conditions.lastsMs(key, now),
    };
  }
}

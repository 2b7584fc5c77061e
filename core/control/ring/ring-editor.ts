/**
 * Updates of the ring configuration that need no new epoch, such as changes of worker addresses, the
 * replication factor and learners. Each is queued on the `RingUpdater`, and applied only if its precondition
 * still holds.
 */
import type { LogFields } from '../../log-event.js';
import { minReleaseForFormat, latestDataFormat } from '../../ring/data-format.js';
import {
  includesReplica,
  isSameReplicaIdentity,
  type RingRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { allWorkersReadLatestFormat } from './data-format-upgrade-gate.js';
import { withDesiredMembers } from './membership.js';
import {
  dataLossConfirmedEvent,
  findUnconfirmedDataLoss,
  matchesDataLossToken,
  applyConfirmedDataLoss,
  type UnconfirmedDataLoss,
} from '../planning/unsafe-recovery.js';
import type { PlannerInput } from '../planning/planner-input.js';
import type { LearnerChange } from '../reconfiguration-task.js';
import type { RingChange } from './ring-updater.js';
import { isLocalStoreVerified, type WorkerRecord } from '../workers/worker-directory.js';
import type { ControllerComponents } from '../controller-components.js';

/** Identifies an edit. A number stands for a change of that partition's learners. */
type Edit = 'members' | 'loss' | 'format' | number;

/** The wait between the confirmation of a data loss and its application. */
interface Confirmation {
  /** Monotonic time after which workers that have not reported are ignored. */
  deadline: number;
  /** Each worker's `completeReports` at the time of the confirmation. */
  reports: ReadonlyMap<WorkerId, number>;
}

export class RingEditor {
  private readonly pending = new Set<Edit>();
  private isSavingMetadata = false;
  /** The token of the data loss that the last planning pass found, and the one that an administrator had supplied. */
  private offeredToken: string | undefined;
  private suppliedToken = '';
  /** Null unless that loss is confirmed. */
  private confirmation: Confirmation | null = null;

  constructor(
    private readonly components: ControllerComponents,
    private readonly confirmedLossToken: () => string | null,
  ) {}

  /** Returns whether adding or removing a learner of this partition is pending. */
  isChanging(partition: number): boolean {
    return this.pending.has(partition);
  }

  /** Number of partitions with a pending change of their learners. */
  get count(): number {
    return [...this.pending].filter((edit) => typeof edit === 'number').length;
  }

  updateMembers(record: RingRecord): void {
    const { workers, topology } = this.components;
    const { replicationFactor } = topology;
    const apply = (current: RingRecord) => withDesiredMembers(current, workers, replicationFactor);
    if (!this.pending.has('members') && apply(record) !== null) this.queue('members', { apply });
  }

  /**
   * Performs unsafe recovery: reinitializes the partitions that have lost a majority of their disks. Does
   * nothing unless an administrator has supplied the confirmation token that matches the current data loss.
   * It then waits, for at most the replacement delay, for a new report from every worker that is not dead.
   */
  acceptLoss(view: PlannerInput): void {
    const { updater, requests, limits } = this.components;
    const token = this.confirmedLossToken();
    const loss = this.findConfirmedLoss(view, token ?? this.suppliedToken);
    if (loss === null || this.pending.has('loss')) return;
    const { deadline, reports } = (this.confirmation ??= this.beginConfirmation(view));
    const unreported = view.workers.all().filter((worker) => owesReport(worker, reports));
    if (unreported.length > 0 && view.now < deadline) {
      for (const worker of unreported)
        if (view.now - worker.reportRequestedAt >= limits.heartbeatIntervalMs)
          requests.requestFullReport(worker, view.now);
      return;
    }
    // The wait continues while the token is unknown, but the administrator may have removed it.
    if (token === null) return;
    updater.assumeLatest();
    // A disk may return at any time. Unless the write starts right away, a later planning pass must decide again.
    const change = {
      apply: (current: RingRecord) => applyConfirmedDataLoss(current, loss),
      expiresAt: view.now,
    };
    const { message, fields } = dataLossConfirmedEvent(loss);
    const names = unreported.map(({ id }) => id).join();
    this.queue('loss', change, { message, fields: { ...fields, unreported: names } });
  }

  /**
   * Returns the current data loss if the supplied token matches it. A change of either cancels the confirmation. So
   * does an outage of the ring store, during which the local store of a returning worker cannot be checked.
   */
  private findConfirmedLoss(view: PlannerInput, supplied: string): UnconfirmedDataLoss | null {
    const loss = findUnconfirmedDataLoss(view);
    const hasChanged = loss?.code !== this.offeredToken || supplied !== this.suppliedToken;
    this.offeredToken = loss?.code;
    this.suppliedToken = supplied;
    const isReadable = this.components.updater.unreadable === '';
    if (hasChanged || !isReadable) this.confirmation = null;
    if (loss === null) return null;
    // Incremental heartbeats omit the positions of a log, on which the token and the choice of survivors depend.
    for (const worker of hasChanged ? view.workers.all() : [])
      if (worker.connected) this.components.requests.requestFullReport(worker, view.now);
    if (matchesDataLossToken(loss, supplied)) return isReadable ? loss : null;
    if (hasChanged && supplied !== '')
      this.components.logEvent('data loss token does not match', { supplied, current: loss.code });
    return null;
  }

  /** Makes a confirmed data loss wait for new reports again. */
  cancelConfirmation(): void {
    this.confirmation = null;
  }

  /** Starts the wait for workers that may have a more up-to-date replica. */
  private beginConfirmation({ workers, now }: PlannerInput): Confirmation {
    const timeoutMs = this.components.limits.replacementDelayMs;
    this.components.logEvent('data loss token received; waiting for worker reports', { timeoutMs });
    const reports = new Map(workers.all().map((worker) => [worker.id, worker.completeReports]));
    return { deadline: now + timeoutMs, reports };
  }

  /** Enables the latest data format. Afterwards workers write data that the previous release cannot read. */
  enableLatestFormat(): void {
    if (this.pending.has('format')) return;
    const format = latestDataFormat();
    const apply = (current: RingRecord) =>
      current.formatVersion < format && allWorkersReadLatestFormat(current, this.components.workers)
        ? { ...current, formatVersion: format }
        : null;
    const fields = { format, minRollbackVersion: minReleaseForFormat(format) };
    this.queue('format', { apply }, { message: 'data format upgraded', fields });
  }

  /** Persists the ring metadata without changing the ring. */
  saveMetadata(): void {
    if (this.isSavingMetadata) return;
    this.isSavingMetadata = true;
    this.components.updater.queue({
      apply: (current) => current,
      done: () => (this.isSavingMetadata = false),
    });
  }

  changeLearner(record: RingRecord, change: LearnerChange): void {
    const { partition, learner, action, reason } = change;
    const epoch = record.partitions[partition]?.epoch ?? 0;
    const apply = (current: RingRecord) =>
      this.components.reconfigurations.isReconfiguring(partition)
        ? null
        : withLearner(current, change, epoch);
    const message = action === 'add' ? 'learner added' : 'learner dropped';
    const event = action === 'add' ? 'learner_added' : 'learner_dropped';
    this.queue(partition, { apply }, { message, fields: { event, partition, worker: learner.id, reason } });
  }

  /** Queues an edit. Once it has been persisted, logs `event` and publishes the new ring. */
  private queue(
    edit: Edit,
    change: Omit<RingChange, 'done'>,
    event?: { message: string; fields: LogFields },
  ): void {
    const { updater, schedule, requests } = this.components;
    this.pending.add(edit);
    updater.queue({
      ...change,
      done: (outcome, _record, now) => {
        this.pending.delete(edit);
        if (outcome !== 'swapped') return;
        if (event !== undefined) this.components.logEvent(event.message, event.fields);
        schedule.planImmediately();
        requests.publish(now);
        requests.connect();
      },
    });
  }
}

/** Returns whether a worker that is not dead has yet to send a new full report, or to have its local store checked. */
function owesReport(worker: WorkerRecord, reports: Confirmation['reports']): boolean {
  if (worker.liveness === 'dead') return false;
  const isChecked = isLocalStoreVerified(worker) || worker.distrustReason !== '';
  return !isChecked || !worker.complete || worker.completeReports === reports.get(worker.id);
}

/** Returns the ring with a learner added or removed, or null if the partition has changed since planning. */
function withLearner(record: RingRecord, change: LearnerChange, epoch: number): RingRecord | null {
  const current = record.partitions[change.partition];
  if (current?.epoch !== epoch || current.attempt !== epoch) return null;
  const present = includesReplica(current.learners, change.learner);
  if (present === (change.action === 'add')) return null;
  if (change.action === 'add' && includesReplica(current.voters, change.learner)) return null;
  const { id, storeId } = change.learner;
  const learners = present
    ? current.learners.filter((learner) => !isSameReplicaIdentity(learner, change.learner))
    : [...current.learners, { id, storeId }];
  const partitions = [...record.partitions];
  partitions[change.partition] = { ...current, learners };
  return { ...record, partitions };
}

/**
 * Updates of the ring configuration that need no new epoch, such as changes of worker addresses, the
 * replication factor and learners. Each is queued on the `RingUpdater`, and applied only if its precondition
 * still holds.
 */
import type { LogFields } from '../../log-event.js';
import { latestDataFormat } from '../../ring/data-format.js';
import {
  includesReplica,
  minRollbackVersion,
  isSameReplicaIdentity,
  type RingRecord,
} from '../../ring/ring-record.js';
import type { ClusterTopology } from './ring-bootstrap.js';
import { allWorkersReadLatestFormat } from './data-format-upgrade-gate.js';
import { withDesiredMembers } from './membership.js';
import {
  dataLossConfirmedEvent,
  findUnconfirmedDataLoss,
  matchesDataLossToken,
  applyConfirmedDataLoss,
} from '../planning/unsafe-recovery.js';
import type { PlannerInput } from '../planning/planner-input.js';
import type { LearnerChange } from '../reconfiguration-task.js';
import type { RingUpdater } from './ring-updater.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';

interface Dependencies {
  logEvent(message: string, fields: LogFields): void;
  isBusy(partition: number): boolean;
  confirmedLossToken(): string;
  /** Called after the ring has been changed. */
  changed(now: number): void;
}

export class RingEditor {
  private isAcceptingLoss = false;
  private readonly changingLearners = new Set<number>();
  private membersChanging = false;
  private isRaisingFormat = false;
  private isSavingMetadata = false;

  constructor(
    private readonly topology: Pick<ClusterTopology, 'replicationFactor'>,
    private readonly updater: RingUpdater,
    private readonly workers: WorkerDirectory,
    private readonly dependencies: Dependencies,
  ) {}

  /** Returns whether adding or removing a learner of this partition is pending. */
  isChanging(partition: number): boolean {
    return this.changingLearners.has(partition);
  }

  get count(): number {
    return this.changingLearners.size;
  }

  updateMembers(record: RingRecord): void {
    const { workers } = this;
    const { replicationFactor } = this.topology;
    if (this.membersChanging || withDesiredMembers(record, workers, replicationFactor) === null) return;
    this.membersChanging = true;
    this.updater.queue({
      apply: (current) => withDesiredMembers(current, workers, replicationFactor),
      done: (outcome, _record, now) => {
        this.membersChanging = false;
        if (outcome === 'swapped') this.dependencies.changed(now);
      },
    });
  }

  /**
   * Performs unsafe recovery: reinitializes the partitions that have lost a majority of their disks. Does
   * nothing unless an administrator has supplied the confirmation token that matches the current data loss.
   */
  acceptLoss(view: PlannerInput): void {
    const loss =
      this.isAcceptingLoss || this.updater.unreadable !== '' ? null : findUnconfirmedDataLoss(view);
    if (loss === null || !matchesDataLossToken(loss, this.dependencies.confirmedLossToken())) return;
    this.isAcceptingLoss = true;
    this.updater.assumeLatest();
    this.updater.queue({
      apply: (current) => applyConfirmedDataLoss(current, loss),
      done: (outcome, _record, now) => {
        this.isAcceptingLoss = false;
        if (outcome !== 'swapped') return;
        const { message, fields } = dataLossConfirmedEvent(loss);
        this.dependencies.logEvent(message, fields);
        this.dependencies.changed(now);
      },
    });
  }

  /** Enables the latest data format. Afterwards workers write data that the previous release cannot read. */
  enableLatestFormat(): void {
    if (this.isRaisingFormat) return;
    this.isRaisingFormat = true;
    this.updater.queue({
      apply: (current) =>
        current.formatVersion < latestDataFormat() && allWorkersReadLatestFormat(current, this.workers)
          ? { ...current, formatVersion: latestDataFormat() }
          : null,
      done: (outcome, record, now) => {
        this.isRaisingFormat = false;
        if (outcome !== 'swapped') return;
        const fields = { format: latestDataFormat(), minRollbackVersion: minRollbackVersion(record) };
        this.dependencies.logEvent('data format upgraded', fields);
        this.dependencies.changed(now);
      },
    });
  }

  /** Persists the ring metadata without changing the ring. */
  saveMetadata(): void {
    if (this.isSavingMetadata) return;
    this.isSavingMetadata = true;
    this.updater.queue({ apply: (current) => current, done: () => (this.isSavingMetadata = false) });
  }

  changeLearner(record: RingRecord, change: LearnerChange): void {
    const { partition, learner, action, reason } = change;
    const epoch = record.partitions[partition]?.epoch ?? 0;
    this.changingLearners.add(partition);
    this.updater.queue({
      apply: (current) => (this.dependencies.isBusy(partition) ? null : withLearner(current, change, epoch)),
      done: (outcome, _record, now) => {
        this.changingLearners.delete(partition);
        if (outcome !== 'swapped') return;
        const message = action === 'add' ? 'learner added' : 'learner dropped';
        const event = action === 'add' ? 'learner_added' : 'learner_dropped';
        this.dependencies.logEvent(message, { event, partition, worker: learner.id, reason });
        this.dependencies.changed(now);
      },
    });
  }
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

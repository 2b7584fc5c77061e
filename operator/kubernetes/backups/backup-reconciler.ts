/**
 * Reconciler for KvorumBackup and KvorumBackupSchedule objects. Runs the requested backups one at a time, and
 * creates KvorumBackup objects according to the schedules. It runs only in the active operator. After an
 * operator failover, backups that were in progress are marked as failed.
 */
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import { locationOf, type BackupRunner } from '../../backup/backup-runner.js';
import { nextScheduledTime } from '../../backup/cron-schedule.js';
import type { ClusterEventSink } from '../../events/event-batcher.js';
import type { BackupStats } from '../../metrics/backup-stats.js';
import { objectPath, kvorumApiVersion } from '../api/resource-paths.js';
import { ReconcileLoop, type ReconcileLoopOptions } from '../reconcile-loop.js';
import { restoredByVeleroMessage, veleroExcludeLabels } from '../objects/velero.js';
import { updateStatus, saveObject } from '../object-requests.js';
import type { StatusUpdate } from '../schemas/parse-fields.js';
import {
  isBackupFinished,
  parseBackup,
  parseSchedule,
  scheduleLabel,
  type BackupStatus,
  type KvorumBackup,
  type KvorumBackupSchedule,
} from './backup-objects.js';
import {
  latestDueBackupTime,
  failedBackupStatus,
  isScheduleActive,
  hasPendingBackup,
  nextPendingBackup,
  recordedFailures,
  retentionPolicy,
  scheduledBackupName,
  buildBackupStatus,
  excessFailedBackups,
  expiredBackupObjects,
} from './plan-backups.js';
import type { TestRestoreReconciler } from './test-restore-reconciler.js';
import { describeApiFailure, hasErrorStatus } from '../api/api-transport.js';
import { compareByCreationTime } from '../api/api-objects.js';

export interface BackupReconcilerOptions extends ReconcileLoopOptions {
  /** Returns the `BackupRunner` of the running controller, or null if no controller is running. */
  backups: () => BackupRunner | null;
  /** Returns the backup target of the KvorumCluster, or null if it has none. */
  target: () => TargetSpec | null;
  stats: BackupStats;
  emit: ClusterEventSink;
  /** Reconciler for test restores; null disables them. */
  tests: Pick<TestRestoreReconciler, 'reconcileOnce' | 'problemOf'> | null;
}

const retryMs = 10_000;
const queued = 'Waiting for another backup to finish.';
const noTarget = 'The KvorumCluster has no backup target: set spec.backup.target.';
const neverDue = 'schedule: the expression matches no future date';
const interrupted = 'The backup was interrupted by an operator restart or failover.';

export class BackupReconciler extends ReconcileLoop<'kvorumbackups' | 'kvorumbackupschedules'> {
  /**
   * The backup target and the UID of the latest successful backup, as JSON, as of the last run of the
   * retention policy. The policy runs again when either value changes. After a failed run this is '', which
   * forces a retry.
   */
  private listedState = '';
  /**
   * The last listing that was started, and the time before which it is not repeated. A change of the target
   * starts another one immediately. So does a new runner, because the old one never responds after the
   * controller has restarted.
   */
  private listing: { runner: BackupRunner; state: string; retryAt: number } | null = null;
  private listingError = '';
  /** UIDs of backups whose final event was emitted. Prevents duplicates while the watch cache lags. */
  private readonly notified = new Set<string>();

  constructor(private readonly options: BackupReconcilerOptions) {
    super(options, ['kvorumbackups', 'kvorumbackupschedules']);
  }

  override start(): void {
    this.listedState = '';
    super.start();
  }

  protected async reconcile(): Promise<void> {
    const { backups, cluster } = this.options;
    const runner = backups();
    if (runner === null) return;
    const found = this.all('kvorumbackups').map(parseBackup);
    const own = found.filter((backup) => backup.cluster === cluster);
    for (const uid of this.notified) if (!own.some((backup) => backup.uid === uid)) this.notified.delete(uid);
    for (const backup of own) await this.updateProgress(backup, runner);
    const pending = runner.current === null ? nextPendingBackup(own) : null;
    if (pending !== null) await this.startBackup(pending, runner);
    for (const backup of own) {
      const isQueued = backup.status.phase === undefined && backup !== pending;
      if (isQueued) await this.writeStatus(backup, { phase: 'Pending', message: queued });
    }
    const all = this.all('kvorumbackupschedules').map(parseSchedule);
    const schedules = all.filter((schedule) => schedule.cluster === cluster);
    for (const schedule of schedules) await this.reconcileSchedule(schedule, own);
    const { stats, target } = this.options;
    stats.schedules = schedules.filter(isScheduleActive);
    stats.hasTarget = target() !== null;
    stats.recordedFailures = recordedFailures(own);
    this.applyRetention(schedules, own, runner);
    // Stop at the first failed request: the next reconciliation continues.
    for (const { name } of excessFailedBackups(own)) if (!(await this.remove(name))) break;
    await this.options.tests?.reconcileOnce(schedules, own);
  }

  private async updateProgress(backup: KvorumBackup, runner: BackupRunner): Promise<void> {
    const { id = '', phase = 'Pending' } = backup.status;
    if (isBackupFinished(backup) || phase === 'Pending') return;
    const { timers, emit } = this.options;
    const progress = runner.progress(id);
    const wall = timers.wall();
    const status =
      progress === null
        ? failedBackupStatus(backup, interrupted, wall)
        : buildBackupStatus(progress, backup.status, wall);
    if (!(await this.writeStatus(backup, status)) || status.phase === phase || this.notified.has(backup.uid))
      return;
    if (status.phase !== 'Verifying') this.notified.add(backup.uid);
    const message = status.message ?? '';
    if (status.phase === 'Completed')
      emit('Normal', 'BackupCompleted', `Completed backup ${backup.name} (${status.size ?? ''})`);
    else if (status.phase === 'Partial' || status.phase === 'Failed')
      emit('Warning', `Backup${status.phase}`, `${backup.name}: ${message}`);
  }

  private async startBackup(backup: KvorumBackup, runner: BackupRunner): Promise<void> {
    const { target, timers, emit } = this.options;
    const spec = target();
    const wall = timers.wall();
    if (spec === null || backup.isFromVelero) {
      const reason = backup.isFromVelero ? restoredByVeleroMessage : noTarget;
      await this.writeStatus(backup, failedBackupStatus(backup, reason, wall));
      return;
    }
    const { timeoutMs, keepUntilMs } = backup;
    const started = runner.start({ target: spec, timeoutMs, keepUntilMs });
    if ('refused' in started) {
      await this.writeStatus(backup, { phase: 'Pending', message: started.refused });
      return;
    }
    emit('Normal', 'BackupStarted', `Started backup ${backup.name}`);
    const progress = runner.progress(started.id);
    if (progress === null) return;
    // If this write fails, the object stays pending and is started again, which at worst creates an extra
    // backup.
    await this.writeStatus(backup, { ...buildBackupStatus(progress, {}, wall), target: locationOf(spec) });
  }

  private async reconcileSchedule(schedule: KvorumBackupSchedule, own: KvorumBackup[]): Promise<void> {
    const { timers, cluster } = this.options;
    const wall = timers.wall();
    const { name, cron, timeZone, timeout } = schedule;
    try {
      const due = latestDueBackupTime(schedule, wall);
      if (due !== null && !hasPendingBackup(schedule, own)) {
        const labels = { [scheduleLabel]: name, ...veleroExcludeLabels };
        const metadata = { name: scheduledBackupName(schedule, due), labels };
        const spec = { cluster, timeout };
        const body = { apiVersion: kvorumApiVersion, kind: 'KvorumBackup', metadata, spec };
        const created = await saveObject(this.options, 'kvorumbackups', body);
        // A 409 means that the object already exists, which counts as success.
        if (created.type !== 'done' && !hasErrorStatus(created, 409)) {
          const message = `Cannot create the KvorumBackup: ${describeApiFailure(created)}`;
          if (created.type === 'refused') await this.writeSchedule(schedule, { nextMs: due, message });
          return;
        }
      }
      const nextMs = nextScheduledTime(cron, timeZone, wall);
      const message = nextMs === null ? neverDue : (this.options.tests?.problemOf(schedule) ?? '');
      await this.writeSchedule(schedule, { lastMs: due ?? undefined, nextMs, message });
    } catch (error) {
      await this.writeSchedule(schedule, { nextMs: null, message: `schedule: ${(error as Error).message}` });
    }
  }

  private async writeSchedule(
    { name, status }: KvorumBackupSchedule,
    { lastMs, nextMs, message }: { lastMs?: number; nextMs: number | null; message: string },
  ): Promise<void> {
    const lastScheduleTime = lastMs === undefined ? status.lastScheduleTime : new Date(lastMs).toISOString();
    const nextScheduleTime = nextMs === null ? null : new Date(nextMs).toISOString();
    const update = { lastScheduleTime, nextScheduleTime, message };
    await updateStatus(this.options, 'kvorumbackupschedules', { name, status }, update);
  }

  /**
   * Lists the stored backups and applies the combined retention policy of all schedules. This happens after
   * each successful backup, when the backup target changes, and when this operator becomes the active one.
   */
  private applyRetention(schedules: KvorumBackupSchedule[], own: KvorumBackup[], runner: BackupRunner): void {
    const { timers, warn } = this.options;
    const target = this.options.target();
    const successful = own.filter(({ status }) => status.phase === 'Completed');

    const state = JSON.stringify([target, successful.sort(compareByCreationTime).at(-1)?.uid]);
    if (this.listedState !== state) this.listedState = '';
    if (target === null || this.listedState === state) return;
    const { listing: last } = this;
    if (last?.runner === runner && last.state === state && timers.now() < last.retryAt) return;
    const listing = { runner, state, retryAt: Infinity };
    this.listing = listing;
    const policy = successful.length === 0 ? null : retentionPolicy(schedules, own, timers.wall());
    runner.list(target, policy, ({ expired, reason }) => {
      for (const { name } of expiredBackupObjects(own, expired)) void this.remove(name);
      if (this.listing !== listing) return;
      listing.retryAt = reason === '' ? -Infinity : timers.now() + retryMs;
      this.listedState = reason === '' ? state : '';
      if (reason !== '' && reason !== this.listingError) warn('cannot list the backups', { reason });
      this.listingError = reason;
    });
  }

  /** Deletes a KvorumBackup object. Returns false if the request failed. */
  private async remove(name: string): Promise<boolean> {
    const { transport, namespace } = this.options;
    const path = objectPath('kvorumbackups', namespace, name);
    return (await transport.request({ method: 'DELETE', path })).type === 'done';
  }

  /** Writes the status if it has changed. Returns false if the write failed. */
  private writeStatus(backup: KvorumBackup, status: StatusUpdate<BackupStatus>): Promise<boolean> {
    return updateStatus(this.options, 'kvorumbackups', backup, status);
  }
}

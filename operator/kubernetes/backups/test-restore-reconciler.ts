/**
 * Reconciler for test restores. At the interval set in a schedule, a Job restores the latest successful
 * backup into a temporary cluster. The result is recorded in the status of the backup and of the schedule. It
 * runs only in the active operator; after an operator failover, the new one picks up the existing Job.
 */
import type { ClusterEventSink } from '../../events/event-batcher.js';
import type { BackupStats } from '../../metrics/backup-stats.js';
import { apiListItems, type ApiList, type Condition } from '../api/api-objects.js';
import {
  describeApiFailure,
  hasErrorStatus,
  type ApiContext,
  type LogFunction,
} from '../api/api-transport.js';
import { collectionPath, objectPath, type Resource } from '../api/resource-paths.js';
import { patchStatus, getObject, saveObject } from '../object-requests.js';
import type { KvorumCluster } from '../objects/cluster-spec.js';
import type { KvorumBackup, KvorumBackupSchedule } from './backup-objects.js';
import {
  testedBackupAnnotation,
  isJobFinished,
  findTestRestoreReport,
  testRestoreJob,
  type Job,
  type TestRestoreReport,
} from './test-restore-job.js';
import { parseTime, formatTime } from '../../timestamps.js';

export interface TestRestoreReconcilerOptions extends ApiContext {
  /** Returns the KvorumCluster, or null if it is not known yet. */
  cluster: () => KvorumCluster | null;
  stats: BackupStats;
  emit: ClusterEventSink;
  warn: LogFunction;
}

/** Interval at which the state of the test restore Jobs is read from the API server, in milliseconds. */
const pollMs = 10_000;
/**
 * Delay before a failed test restore is retried, in milliseconds. If the schedule's regular test interval is
 * shorter, that interval is used instead.
 */
const retryMs = 86_400_000;
const missingReport: TestRestoreReport = {
  ...{ backup: '', keys: 0, seconds: 0 },
  reason: 'The test restore Job reported no result: its pod was killed or could not start.',
};

export class TestRestoreReconciler {
  private polledAt = -Infinity;
  /**
   * Time of the last test restore attempt, by schedule name. It prevents a duplicate test while the watch
   * cache still shows the old status.
   */
  private readonly attemptedAtMs = new Map<string, number>();

  constructor(private readonly options: TestRestoreReconcilerOptions) {}

  /**
   * Starts due tests and records finished ones. Call it periodically with all of the cluster's schedules and
   * backups.
   */
  async reconcileOnce(
    schedules: readonly KvorumBackupSchedule[],
    backups: readonly KvorumBackup[],
  ): Promise<void> {
    const { timers } = this.options;
    const testing = schedules.flatMap((schedule) =>
      schedule.testIntervalMs === null ? [] : { schedule, everyMs: schedule.testIntervalMs },
    );
    this.updateStats(testing);
    if (timers.now() - this.polledAt < pollMs) return;
    this.polledAt = timers.now();
    for (const { schedule, everyMs } of testing) {
      const job = await this.getJob(schedule);
      if (job === 'unknown') continue;
      if (job !== null && isJobFinished(job)) await this.recordResult(schedule, backups, job);
      else if (job === null && this.isDue(schedule, everyMs)) await this.startJob(schedule, backups);
    }
  }

  /**
   * Updates the test restore metrics. If several backup schedules run test restores, the metrics describe the
   * one whose next test is due first.
   */
  private updateStats(testing: readonly { schedule: KvorumBackupSchedule; everyMs: number }[]): void {
    const due = testing.map(({ schedule: { createdAtMs, status }, everyMs }) => {
      const lastMs = parseTime(status.lastSuccessfulTestTime);
      return { everyMs, lastMs, sinceMs: Math.max(lastMs, createdAtMs) };
    });
    const [first] = due.sort((a, b) => a.sinceMs + a.everyMs - b.sinceMs - b.everyMs);
    this.options.stats.setTestSchedule(first ?? { everyMs: 0, lastMs: 0, sinceMs: 0 });
  }

  private isDue({ name, status }: KvorumBackupSchedule, everyMs: number): boolean {
    const attemptedAtMs = Math.max(this.attemptedAtMs.get(name) ?? 0, parseTime(status.lastTestTime));
    const hasFailed = attemptedAtMs > parseTime(status.lastSuccessfulTestTime);
    const pauseMs = hasFailed ? Math.min(retryMs, everyMs) : everyMs;
    return this.options.timers.wall() >= attemptedAtMs + pauseMs;
  }

  private async getJob(schedule: KvorumBackupSchedule): Promise<Job | null | 'unknown'> {
    const response = await getObject(this.options, 'jobs', jobName(schedule));
    if (response.type === 'done') return response.body as Job;
    return hasErrorStatus(response, 404) ? null : 'unknown';
  }

  private async startJob(schedule: KvorumBackupSchedule, backups: readonly KvorumBackup[]): Promise<void> {
    const { emit, warn } = this.options;
    const cluster = this.options.cluster();
    const target = cluster?.spec.backup.target ?? null;
    const latest = latestSuccessful(backups);
    if (cluster === null || target === null || latest === undefined) return;
    const { decryptionSecret } = schedule;
    const tested = { name: jobName(schedule), backup: latest.status.id ?? '', target, decryptionSecret };
    const response = await saveObject(this.options, 'jobs', testRestoreJob(cluster, tested));
    if (response.type === 'done')
      emit('Normal', 'TestRestoreStarted', `Started a test restore of ${latest.name}`);
    else warn('cannot create the test restore Job', { reason: describeApiFailure(response) });
  }

  private async recordResult(
    schedule: KvorumBackupSchedule,
    backups: readonly KvorumBackup[],
    job: Job,
  ): Promise<void> {
    const { transport, namespace, timers, emit } = this.options;
    const name = jobName(schedule);
    const query = { labelSelector: `job-name=${name}` };
    const found = await transport.request({ method: 'GET', path: collectionPath('pods', namespace), query });
    if (found.type !== 'done') return;
    const report = findTestRestoreReport(apiListItems(found.body as ApiList)) ?? missingReport;
    const id = report.backup === '' ? job.metadata?.annotations?.[testedBackupAnnotation] : report.backup;
    const backup = backups.find(({ status }) => id !== undefined && status.id === id);
    const isSuccess = report.reason === '';
    const wallMs = timers.wall();
    const now = new Date(wallMs).toISOString();
    const summary = `restored and verified ${report.keys} keys in ${report.seconds} s`;
    const text = isSuccess ? summary : report.reason;
    if (backup !== undefined && !(await this.setCondition(backup, isSuccess, text, wallMs))) return;
    const success = isSuccess ? { lastSuccessfulTestTime: now } : {};
    const result = { lastTestTime: now, testMessage: text, ...success };
    if (!(await this.patch('kvorumbackupschedules', schedule.name, result))) return;
    this.attemptedAtMs.set(schedule.name, wallMs);
    const message = `${backup?.name ?? id ?? 'a backup'}: ${text}`;
    if (isSuccess) emit('Normal', 'TestRestored', message);
    else emit('Warning', 'TestRestoreFailed', message);
    const path = objectPath('jobs', namespace, name);
    await transport.request({ method: 'DELETE', path, body: { propagationPolicy: 'Background' } });
  }

  private setCondition(
    backup: KvorumBackup,
    isSuccess: boolean,
    message: string,
    wallMs: number,
  ): Promise<boolean> {
    const condition: Required<Condition> = {
      type: 'TestRestored',
      status: isSuccess ? 'True' : 'False',
      reason: isSuccess ? 'Restored' : 'NotRestored',
      ...{ message, observedGeneration: 1, lastTransitionTime: formatTime(wallMs) },
    };
    const others = (backup.status.conditions ?? []).filter(({ type }) => type !== condition.type);
    return this.patch('kvorumbackups', backup.name, { conditions: [...others, condition] });
  }

  private async patch(resource: Resource, name: string, status: object): Promise<boolean> {
    const response = await patchStatus(this.options, resource, name, { status });
    // If the object was deleted, there is no status to update.
    return response.type === 'done' || hasErrorStatus(response, 404);
  }
}

function jobName({ name }: Pick<KvorumBackupSchedule, 'name'>): string {
  return `${name}-test-restore`;
}

function latestSuccessful(backups: readonly KvorumBackup[]): KvorumBackup | undefined {
  const successful = backups.filter(({ status }) => status.phase === 'Completed' && (status.id ?? '') !== '');
  return successful.sort((a, b) => ((a.status.id ?? '') < (b.status.id ?? '') ? 1 : -1))[0];
}

/**
 * Reconciler for test restores. At the interval set in a schedule, a Job restores the latest successful
 * backup into a temporary cluster. The result is recorded in the status of the backup and of the schedule. It
 * runs only in the active operator; after an operator failover, the new one picks up the existing Job.
 */
import type { ClusterEventSink } from '../../events/event-batcher.js';
import type { BackupStats } from '../../metrics/backup-stats.js';
import { isTerminating, nameOf, uidOf, type Condition, type Pod } from '../api/api-objects.js';
import {
  describeApiFailure,
  hasErrorStatus,
  type ApiContext,
  type LogFunction,
} from '../api/api-transport.js';
import { objectPath, type Resource } from '../api/resource-paths.js';
import { listObjects, patchStatus, getObject, saveObject } from '../object-requests.js';
import type { KvorumCluster } from '../objects/cluster-spec.js';
import { digestOf, withDigest } from '../objects/object-digest.js';
import { podFailureReason, toStatusLine } from '../objects/pod-failure-reason.js';
import { explainPendingPod, explainRejection, podFromTemplate } from '../pod-diagnosis.js';
import type { KvorumBackup, KvorumBackupSchedule } from './backup-objects.js';
import {
  testedBackupAnnotation,
  isBlockedBySidecar,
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
 * shorter, that interval is used instead. A test is retried immediately if its settings have changed.
 */
const retryMs = 86_400_000;
const missingReport: TestRestoreReport = {
  ...{ backup: '', keys: 0, seconds: 0 },
  reason: 'The test restore Job reported no result: its pod was killed or could not start.',
};

export class TestRestoreReconciler {
  private polledAt = -Infinity;
  /**
   * The last test restore attempt, by schedule name. It prevents a duplicate test while the watch
   * cache still shows the old status.
   */
  private readonly attempts = new Map<string, { atMs: number; digest: string }>();
  /** Why the test restore cannot start, by schedule name. */
  private problems = new Map<string, string>();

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
    const problems = new Map<string, string>();
    for (const { schedule, everyMs } of testing) {
      const problem = await this.reconcileSchedule(schedule, everyMs, backups);
      if (problem === '') continue;
      const message = `The test restore cannot start: ${problem}`;
      if (this.problemOf(schedule) === '') this.options.emit('Warning', 'TestRestoreBlocked', message);
      problems.set(schedule.name, message);
    }
    this.problems = problems;
  }

  /** Returns why the schedule's test restore cannot start, or '' if nothing is known to prevent it. */
  problemOf({ name }: KvorumBackupSchedule): string {
    return this.problems.get(name) ?? '';
  }

  /** Advances the test restore of one schedule. Returns why it cannot start, or ''. */
  private async reconcileSchedule(
    schedule: KvorumBackupSchedule,
    everyMs: number,
    backups: readonly KvorumBackup[],
  ): Promise<string> {
    const job = await this.getJob(schedule);
    if (job === 'unknown') return '';
    const latest = latestSuccessful(backups);
    const desired = latest === undefined ? null : this.desiredJob(schedule, latest);
    if (job === null) {
      const isDue = desired !== null && this.isDue(schedule, everyMs, digestOf(desired));
      return isDue ? this.startJob(desired, latest?.name ?? '') : '';
    }
    const query = { labelSelector: `job-name=${nameOf(job)}` };
    const pods: Pod[] | null = await listObjects(this.options, 'pods', query);
    if (pods === null) return '';
    if (isJobFinished(job) || pods.some(isBlockedBySidecar))
      await this.recordResult(schedule, backups, job, pods);
    else if (pods.some(({ status }) => status?.phase === 'Running' || status?.phase === 'Succeeded'))
      return '';
    // The pod template of a Job is immutable, so corrected settings need a new Job.
    else if (desired !== null && digestOf(desired) !== digestOf(job)) await this.deleteJob(job);
    else return this.explainStall(job, pods);
    return '';
  }

  /** Returns why a Job has no running pod, or '' if one may still start. */
  private async explainStall(job: Job, pods: readonly Pod[]): Promise<string> {
    const { options } = this;
    const pod = pods.find((one) => one.status?.phase === 'Pending' && !isTerminating(one));
    if (pod !== undefined)
      return podFailureReason(pod, options.timers.wall(), await explainPendingPod(options, pod));
    const owner = { ...job, apiVersion: 'batch/v1', kind: 'Job' };
    return explainRejection(options, 'pods', podFromTemplate(owner, job.spec?.template, nameOf(job)));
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
    this.options.stats.testSchedule = first ?? { everyMs: 0, lastMs: 0, sinceMs: 0 };
  }

  private isDue({ name, status }: KvorumBackupSchedule, everyMs: number, digest: string): boolean {
    const attempt = this.attempts.get(name);
    const attemptedAtMs = Math.max(attempt?.atMs ?? 0, parseTime(status.lastTestTime));
    const hasFailed = attemptedAtMs > parseTime(status.lastSuccessfulTestTime);
    const isCorrected = ![attempt?.digest, status.lastTestDigest ?? digest].includes(digest);
    if (hasFailed && isCorrected) return true;
    const pauseMs = hasFailed ? Math.min(retryMs, everyMs) : everyMs;
    return this.options.timers.wall() >= attemptedAtMs + pauseMs;
  }

  private async getJob(schedule: KvorumBackupSchedule): Promise<Job | null | 'unknown'> {
    const response = await getObject(this.options, 'jobs', jobName(schedule));
    if (response.type === 'done') return response.body as Job;
    return hasErrorStatus(response, 404) ? null : 'unknown';
  }

  /** Returns the Job that tests `backup`, or null if the cluster has no backup target. */
  private desiredJob(schedule: KvorumBackupSchedule, backup: KvorumBackup): Job | null {
    const cluster = this.options.cluster();
    const target = cluster?.spec.backup.target ?? null;
    if (cluster === null || target === null) return null;
    const { decryptionSecret } = schedule;
    const tested = { name: jobName(schedule), backup: backup.status.id ?? '', target, decryptionSecret };
    const job = testRestoreJob(cluster, tested);
    // The digest covers only the spec, so that a new backup does not count as a change of the settings.
    const { metadata } = withDigest<Job>({ spec: job.spec });
    const annotations = { ...job.metadata?.annotations, ...metadata?.annotations };
    return { ...job, metadata: { ...job.metadata, annotations } };
  }

  /** Creates the Job. Returns why that failed, or ''. */
  private async startJob(job: Job, backup: string): Promise<string> {
    const { emit, warn } = this.options;
    const response = await saveObject(this.options, 'jobs', job);
    if (response.type === 'done') {
      emit('Normal', 'TestRestoreStarted', `Started a test restore of ${backup}`);
      return '';
    }
    const reason = toStatusLine(describeApiFailure(response));
    warn('cannot create the test restore Job', { reason });
    return `its Job cannot be created: ${reason}`;
  }

  private async deleteJob(job: Job): Promise<void> {
    const { transport, namespace } = this.options;
    const body = { propagationPolicy: 'Background', preconditions: { uid: uidOf(job) } };
    await transport.request({ method: 'DELETE', path: objectPath('jobs', namespace, nameOf(job)), body });
  }

  private async recordResult(
    schedule: KvorumBackupSchedule,
    backups: readonly KvorumBackup[],
    job: Job,
    pods: readonly Pod[],
  ): Promise<void> {
    const { timers, emit } = this.options;
    const report = findTestRestoreReport(pods) ?? missingReport;
    const id = report.backup === '' ? job.metadata?.annotations?.[testedBackupAnnotation] : report.backup;
    const backup = backups.find(({ status }) => id !== undefined && status.id === id);
    const isSuccess = report.reason === '';
    const wallMs = timers.wall();
    const now = new Date(wallMs).toISOString();
    const summary = `restored and verified ${report.keys} keys in ${report.seconds} s`;
    const text = isSuccess ? summary : report.reason;
    if (backup !== undefined && !(await this.setCondition(backup, isSuccess, text, wallMs))) return;
    const success = isSuccess ? { lastSuccessfulTestTime: now } : {};
    const result = { lastTestTime: now, lastTestDigest: digestOf(job), testMessage: text, ...success };
    if (!(await this.patch('kvorumbackupschedules', schedule.name, result))) return;
    this.attempts.set(schedule.name, { atMs: wallMs, digest: digestOf(job) });
    const message = `${backup?.name ?? id ?? 'a backup'}: ${text}`;
    if (isSuccess) emit('Normal', 'TestRestored', message);
    else emit('Warning', 'TestRestoreFailed', message);
    await this.deleteJob(job);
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

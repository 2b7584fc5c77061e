/**
 * Reconciler for test restores. At the interval set in a schedule, a Job restores the latest successful
 * backup into a temporary cluster. The result is recorded in the status of the backup and of the schedule. It
 * runs only in the active operator; after an operator failover, the new one picks up the existing Job.
 */
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import type { ClusterEventSink } from '../../events/event-batcher.js';
import type { BackupStats } from '../../metrics/backup-stats.js';
import type { Timers } from '../../ports.js';
import { itemsOf, type ApiList, type Condition } from '../api/api-objects.js';
import { describeApiFailure, type ApiTransport } from '../api/api-transport.js';
import { collectionPath, objectPath } from '../api/resource-paths.js';
import { fieldManager } from '../field-manager.js';
import { patchStatus } from '../patch-status.js';
import type { KvorumCluster } from '../objects/cluster-spec.js';
import type { KvorumBackup, KvorumBackupSchedule } from './backup-objects.js';
import {
  backupAnnotation,
  isJobFinished,
  findTestRestoreReport,
  testRestoreJob,
  type Job,
  type TestRestoreReport,
} from './test-restore-job.js';

export interface TestRestoreReconcilerOptions {
  transport: ApiTransport;
  timers: Timers;
  namespace: string;
  /** Returns the KvorumCluster, or null if it is not known yet. */
  cluster: () => KvorumCluster | null;
  measured: BackupStats;
  tell: ClusterEventSink;
  warn: (message: string, fields: Record<string, string>) => void;
}

/** Interval at which Jobs are polled. */
const lookMs = 10_000;
/** Maximum delay before a failed test restore is retried. */
const againMs = 86_400_000;
const killed: TestRestoreReport = {
  ...{ backup: '', keys: 0, seconds: 0 },
  reason: 'The test restore Job reported no result: its pod was killed or could not start.',
};

export class TestRestoreReconciler {
  private lookedAt = -Infinity;
  /**
   * Time of the last attempt, by schedule name. Covers the time until the watch cache shows the new status.
   */
  private readonly triedMs = new Map<string, number>();

  constructor(private readonly options: TestRestoreReconcilerOptions) {}

  /**
   * Starts due tests and records finished ones. Call it periodically with all of the cluster's schedules and
   * backups.
   */
  async pass(schedules: readonly KvorumBackupSchedule[], backups: readonly KvorumBackup[]): Promise<void> {
    const { timers } = this.options;
    const testing = schedules.flatMap((schedule) =>
      schedule.testEveryMs === null ? [] : { schedule, everyMs: schedule.testEveryMs },
    );
    this.measure(testing);
    if (timers.now() - this.lookedAt < lookMs) return;
    this.lookedAt = timers.now();
    for (const { schedule, everyMs } of testing) {
      const job = await this.job(schedule);
      if (job === 'unknown') continue;
      if (job !== null && isJobFinished(job)) await this.ended(schedule, backups, job);
      else if (job === null && this.isDue(schedule, everyMs)) await this.begin(schedule, backups);
    }
  }

  /** Updates the metrics from the schedule whose test is due first. */
  private measure(testing: readonly { schedule: KvorumBackupSchedule; everyMs: number }[]): void {
    const due = testing.map(({ schedule: { createdAtMs, status }, everyMs }) => {
      const lastMs = timeOf(status.lastSuccessfulTestTime);
      return { everyMs, lastMs, sinceMs: Math.max(lastMs, createdAtMs) };
    });
    const [first] = due.sort((a, b) => a.sinceMs + a.everyMs - b.sinceMs - b.everyMs);
    this.options.measured.tested(first ?? { everyMs: 0, lastMs: 0, sinceMs: 0 });
  }

  private isDue({ name, status }: KvorumBackupSchedule, everyMs: number): boolean {
    const triedMs = Math.max(this.triedMs.get(name) ?? 0, timeOf(status.lastTestTime));
    const hasFailed = triedMs > timeOf(status.lastSuccessfulTestTime);
    const pauseMs = hasFailed ? Math.min(againMs, everyMs) : everyMs;
    return this.options.timers.wall() >= triedMs + pauseMs;
  }

  private async job(schedule: KvorumBackupSchedule): Promise<Job | null | 'unknown'> {
    const { transport, namespace } = this.options;
    const path = objectPath('jobs', namespace, jobName(schedule));
    const reply = await transport.request({ method: 'GET', path });
    if (reply.type === 'done') return reply.body as Job;
    return reply.type === 'refused' && reply.status === 404 ? null : 'unknown';
  }

  private async begin(schedule: KvorumBackupSchedule, backups: readonly KvorumBackup[]): Promise<void> {
    const { transport, namespace, tell, warn } = this.options;
    const cluster = this.options.cluster();
    const target: TargetSpec | null = cluster?.spec.backup.target ?? null;
    const newest = newestGood(backups);
    if (cluster === null || target === null || newest === undefined) return;
    const name = jobName(schedule);
    const { testIdentity: identity } = schedule;
    const body = testRestoreJob(cluster, { name, backup: newest.status.id ?? '', target, identity });
    const path = collectionPath('jobs', namespace);
    const reply = await transport.request({ method: 'POST', path, query: { fieldManager }, body });
    if (reply.type === 'done')
      tell('Normal', 'TestRestoreStarted', `Started a test restore of ${newest.name}`);
    else warn('no test restore', { reason: describeApiFailure(reply) });
  }

  private async ended(
    schedule: KvorumBackupSchedule,
    backups: readonly KvorumBackup[],
    job: Job,
  ): Promise<void> {
    const { transport, namespace, timers, tell } = this.options;
    const name = jobName(schedule);
    const query = { labelSelector: `job-name=${name}` };
    const found = await transport.request({ method: 'GET', path: collectionPath('pods', namespace), query });
    if (found.type !== 'done') return;
    const report = findTestRestoreReport(itemsOf(found.body as ApiList)) ?? killed;
    const id = report.backup === '' ? job.metadata?.annotations?.[backupAnnotation] : report.backup;
    const backup = backups.find(({ status }) => id !== undefined && status.id === id);
    const isGood = report.reason === '';
    const wallMs = timers.wall();
    const now = new Date(wallMs).toISOString();
    const text = isGood ? `restored and verified ${report.keys} keys in ${report.seconds} s` : report.reason;
    if (backup !== undefined && !(await this.note(backup, isGood, text, now))) return;
    const tried = {
      lastTestTime: now,
      testMessage: text,
      ...(isGood ? { lastSuccessfulTestTime: now } : {}),
    };
    if (!(await this.patch('kvorumbackupschedules', schedule.name, tried))) return;
    this.triedMs.set(schedule.name, wallMs);
    const what = backup?.name ?? id ?? 'a backup';
    tell(isGood ? 'Normal' : 'Warning', isGood ? 'TestRestored' : 'TestRestoreFailed', `${what}: ${text}`);
    const path = objectPath('jobs', namespace, name);
    await transport.request({ method: 'DELETE', path, body: { propagationPolicy: 'Background' } });
  }

  private note(
    { name, status }: KvorumBackup,
    isGood: boolean,
    message: string,
    now: string,
  ): Promise<boolean> {
    const condition: Required<Condition> = {
      type: 'TestRestored',
      status: isGood ? 'True' : 'False',
      reason: isGood ? 'Restored' : 'NotRestored',
      ...{ message, observedGeneration: 1, lastTransitionTime: now.replace(/\.\d+Z$/, 'Z') },
    };
    const others = (status.conditions ?? []).filter(({ type }) => type !== condition.type);
    return this.patch('kvorumbackups', name, { conditions: [...others, condition] });
  }

  private async patch(
    resource: 'kvorumbackups' | 'kvorumbackupschedules',
    name: string,
    status: object,
  ): Promise<boolean> {
    const reply = await patchStatus(this.options, resource, name, { status });
    // If the object was deleted, there is no status to update.
    return reply.type === 'done' || (reply.type === 'refused' && reply.status === 404);
  }
}

function jobName({ name }: Pick<KvorumBackupSchedule, 'name'>): string {
  return `${name}-test-restore`;
}

function newestGood(backups: readonly KvorumBackup[]): KvorumBackup | undefined {
  const good = backups.filter(({ status }) => status.phase === 'Completed' && (status.id ?? '') !== '');
  return good.sort((a, b) => ((a.status.id ?? '') < (b.status.id ?? '') ? 1 : -1))[0];
}

function timeOf(text: string | undefined): number {
  const time = Date.parse(text ?? '');
  return Number.isNaN(time) ? 0 : time;
}

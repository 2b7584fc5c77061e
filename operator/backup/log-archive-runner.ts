/**
 * Runs continuous archiving of the replication log, which point-in-time recovery needs. This module runs in
 * the controller and drives the state machine in `core/backup/log-archive-coordinator.ts`, which makes the
 * decisions. It passes that state machine timer ticks, worker reports and the log positions of the
 * partitions.
 *
 * Archiving restarts when the cluster is recreated, or when an administrator has confirmed a data loss.
 * `BaseBackupScheduler` starts the full backups on which the archived log is replayed.
 */
import { crc32 } from 'node:zlib';
import { LogArchiveCoordinator } from '../../core/backup/log-archive-coordinator.js';
import type { LogArchiveCommand, LogArchiveReport } from '../../core/backup/log-archive-message.js';
import { timelineDirectory } from '../../core/backup/target-layout.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import type { ControllerStatusInput } from '../../core/control/status/controller-status-input.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import { toAsciiJson } from '../../platform/http/response.js';
import type { LogArchiveStats } from '../metrics/log-archive-stats.js';
import {
  ConsistentCutAdapter,
  toSourceSelectionInput,
  type BackupRunner,
  type BackupRunnerOptions,
} from './backup-runner.js';
import { BaseBackupScheduler } from './base-backup-scheduler.js';

/** The desired configuration of the log archive. */
export interface LogArchiveSpec {
  target: TargetSpec;
  /** Interval between restore points, in milliseconds. */
  everyMs: number;
  /** Length of the point-in-time recovery window, in milliseconds. 0 disables the log archive. */
  keepMs: number;
}

export interface LogArchiveRunnerOptions extends Omit<BackupRunnerOptions, 'stats' | 'send'> {
  /** Unique ID of this controller. */
  id: string;
  stats: LogArchiveStats;
  backups: Pick<BackupRunner, 'start' | 'list' | 'current' | 'configure'>;
  send: (worker: WorkerId, command: LogArchiveCommand) => void;
}

interface RunningArchive {
  /**
   * Identifies the settings with which archiving was started: the backup target, the directory within it and the
   * timeline. Archiving restarts when any of them changes.
   */
  key: string;
  archive: LogArchiveCoordinator;
  bases: BaseBackupScheduler;
  losses: number;
  /** Number of workers that were shutting down at the last tick. */
  leaving: number;
  /** Whether the final restore point before shutdown has been requested. */
  isFinal: boolean;
}

const tickMs = 250;

/** Starts, drives and stops the log archive according to the desired configuration. */
export class LogArchiveRunner {
  private spec: LogArchiveSpec | null = null;
  private running: RunningArchive | null = null;
  private tickedAt = -Infinity;
  private reason = '';
  private sessionCount = 0;

  constructor(private readonly options: LogArchiveRunnerOptions) {}

  /** Sets the desired configuration, or null if there is no backup target. Idempotent. */
  configure(spec: LogArchiveSpec | null): void {
    this.spec = spec !== null && spec.keepMs > 0 ? spec : null;
    this.options.backups.configure(spec);
  }

  /** Whether the log archive is neither configured nor running. */
  get isIdle(): boolean {
    return this.spec === null && this.running === null;
  }

  /** Returns the position through which a partition's log is archived, or Infinity if archiving is disabled. */
  archivedSeq(partition: number): number {
    return this.spec === null ? Infinity : (this.running?.archive.archivedSeq(partition) ?? 0);
  }

  /** Advances the log archive. Call it on every controller tick. */
  tick(): void {
    const { clock, view, stats } = this.options;
    const now = clock.now();
    if (this.isIdle || now - this.tickedAt < tickMs) return;
    this.tickedAt = now;
    const state = view();
    const input = toSourceSelectionInput(state);
    const running = this.ensureRunning(state);
    if (running === null || this.spec === null) return;
    stats.recordActive(clock.wall(), this.spec.everyMs);
    running.archive.setInterval(this.spec.everyMs);
    this.requestShutdownRestorePoint(running, state);
    this.execute(running.archive.tick(now, input));
    this.updateStats(running);
    running.bases.tick(now, this.spec.keepMs);
  }

  private ensureRunning({ record, life, branch, halted }: ControllerStatusInput): RunningArchive | null {
    const { spec, options } = this;
    const { clusterId, deploymentId, release, takeCut } = options;
    if (spec === null || halted !== '') {
      this.end();
      return null;
    }
    if (record === null) return null;
    const target = toAsciiJson(spec.target);
    const directory = timelineDirectory(clusterId, life, deploymentId);
    const { everyMs } = spec;
    const key = JSON.stringify([target, directory, branch]);
    if (this.running?.key === key) return this.running;
    this.end();
    const cut = new ConsistentCutAdapter(takeCut);
    this.sessionCount += 1;
    const run = `${options.id}-log-${this.sessionCount}`;
    const archive = new LogArchiveCoordinator({
      run,
      target,
      directory,
      release,
      branch,
      everyMs,
      cut,
      crc32,
    });
    const bases = new BaseBackupScheduler(archive, spec.target, options);
    this.running = { key, archive, bases, losses: 0, leaving: 0, isFinal: false };
    return this.running;
  }

  private execute(commands: ReturnType<LogArchiveCoordinator['tick']>): void {
    for (const { worker, command } of commands) this.options.send(worker, command);
  }

  private updateStats(running: RunningArchive): void {
    const { stats, log } = this.options;
    const { latestRestorePointMs: latestCutMs, lossCount, reason } = running.archive;
    stats.latestCutMs = latestCutMs;
    stats.problem = reason;
    if (lossCount > running.losses) {
      stats.gaps += lossCount - running.losses;
      running.losses = lossCount;
      log('the archived log has a gap', { count: lossCount });
    }
    if (reason !== '' && reason !== this.reason)
      log('log archiving stalled', { event: 'log_archive_stalled', reason });
    this.reason = reason;
  }

  /**
   * Archives the latest writes before workers exit. Requests a restore point (a point in time to which the
   * cluster can be recovered) whenever another worker starts to shut down. If all connected workers are
   * shutting down, requests one after another, because no worker will be left to archive the log later.
   */
  private requestShutdownRestorePoint(running: RunningArchive, { workers }: ControllerStatusInput): void {
    const connected = workers.all().filter((input) => input.connected);
    const leaving = connected.filter((input) => input.leaving).length;
    const areAllLeaving = leaving > 0 && leaving === connected.length;
    const isIdle = !running.archive.hasPendingRequest && !running.isFinal;
    if (leaving > running.leaving || (areAllLeaving && isIdle)) running.archive.requestRestorePoint();
    running.leaving = leaving;
  }

  /**
   * Archives the latest writes before the controller stops, by requesting a final restore point. While the
   * result is `pending`, keep calling both this method and `tick`.
   *
   * @returns `written` once a restore point includes all writes acknowledged before the first call, and
   *   has a base backup; `impossible` if the log is not being archived or no worker is connected.
   */
  finish(): 'pending' | 'written' | 'impossible' {
    const { running } = this;
    if (running === null) return 'impossible';
    if (!running.isFinal) running.archive.requestRestorePoint();
    running.isFinal = true;
    if (!running.archive.hasPendingRequest && running.bases.hasBase) return 'written';
    const workers = this.options.view().workers.all();
    return workers.some(({ connected }) => connected) ? 'pending' : 'impossible';
  }

  handleReport(worker: WorkerId, report: LogArchiveReport): void {
    const { clock, view, stats } = this.options;
    if (report.type === 'stored') stats.bytes += report.bytes;
    if (report.type === 'unusableBase') this.running?.bases.handleUnusableBase(report);
    if (report.type === 'previousPointMissing') this.running?.bases.handleFileLoss();
    this.running?.archive.handleReport(worker, report, clock.now(), toSourceSelectionInput(view()));
  }

  handleDisconnect(worker: WorkerId): void {
    this.running?.archive.disconnected(worker, this.options.clock.now());
  }

  private end(): void {
    this.execute(this.running?.archive.end() ?? []);
    this.stop();
  }

  /**
   * Stops archiving when the controller stops. Workers keep their archiving state for the next controller.
   */
  stop(): void {
    this.running?.bases.stop();
    this.running = null;
    this.options.stats.reset();
  }
}

/**
 * Runs the log archive in the controller while one is configured, and restarts it for each cluster
 * incarnation and timeline. The state machine in `core/backup/log-archive.ts` makes the decisions; this
 * module feeds it ticks, worker reports and consistent cuts. `BaseBackupScheduler` starts a full backup when the
 * archive has no base.
 */
import { LogArchive } from '../../core/backup/log-archive.js';
import type { LogArchiveCommand, LogArchiveReport } from '../../core/backup/log-archive-message.js';
import type { ConsistentCut } from '../../core/backup/consistent-cut.js';
import { timelineDirectory } from '../../core/backup/target-layout.js';
import type { SourceSelectionInput } from '../../core/backup/source-selection.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import type { ControllerView } from '../../core/control/status/controller-view.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import { toAsciiJson } from '../../platform/http/response.js';
import type { LogArchiveStats } from '../metrics/log-archive-stats.js';
import type { Clock } from '../ports.js';
import { ConsistentCutAdapter, type BackupRunner } from './backup-runner.js';
import { BaseBackupScheduler } from './base-backup-scheduler.js';

/** The desired configuration of the log archive. */
export interface LogArchiveSpec {
  target: TargetSpec;
  /** Interval between restore points, in milliseconds. */
  everyMs: number;
  /** Length of the point-in-time recovery window, in milliseconds. 0 disables the log archive. */
  keepMs: number;
}

export interface LogArchiveRunnerOptions {
  /** Unique ID of this controller. */
  id: string;
  clusterId: string;
  home: string;
  release: string;
  clock: Clock;
  measured: LogArchiveStats;
  backups: Pick<BackupRunner, 'begin' | 'survey' | 'current' | 'configure'>;
  view: () => ControllerView;
  takeMark: (done: (outcome: ConsistentCut | { refused: string }) => void) => void;
  send: (worker: WorkerId, order: LogArchiveCommand) => void;
  note: (message: string, fields: Record<string, string | number>) => void;
}

interface Running {
  /** Identifies the target, cluster incarnation, timeline and interval. A change restarts the archive. */
  place: string;
  archive: LogArchive;
  bases: BaseBackupScheduler;
  losses: number;
  /** Number of workers that were shutting down at the last tick. */
  leaving: number;
  /** The final restore point has been requested. */
  isFinal: boolean;
}

const tickMs = 250;

/** Starts, drives and stops the log archive according to the desired configuration. */
export class LogArchiveRunner {
  private wish: LogArchiveSpec | null = null;
  private running: Running | null = null;
  private tickedAt = -Infinity;
  private reason = '';
  private runs = 0;

  constructor(private readonly options: LogArchiveRunnerOptions) {}

  /** Sets the desired configuration, or null if there is no backup target. Idempotent. */
  want(wish: LogArchiveSpec | null): void {
    this.wish = wish !== null && wish.keepMs > 0 ? wish : null;
    this.options.backups.configure(wish);
  }

  /** Whether the log archive is neither configured nor running. */
  get isIdle(): boolean {
    return this.wish === null && this.running === null;
  }

  /** Advances the log archive. Call it on every controller tick. */
  tick(): void {
    const { clock, view, measured } = this.options;
    const now = clock.now();
    if (this.isIdle || now - this.tickedAt < tickMs) return;
    this.tickedAt = now;
    const seen = view();
    const facts = factsOf(seen);
    const running = this.keepRunning(seen);
    if (running === null || this.wish === null) return;
    measured.wanted(clock.wall(), this.wish.everyMs);
    this.markBeforeExit(running, seen);
    this.act(running.archive.tick(now, facts));
    this.measure(running);
    // A backup that starts now would be cancelled.
    if (!running.isFinal) running.bases.tick(now, this.wish.keepMs);
  }

  private keepRunning({ record, life, branch, halted }: ControllerView): Running | null {
    const { wish, options } = this;
    const { clusterId, home, release, takeMark } = options;
    if (wish === null || halted !== '') {
      this.end();
      return null;
    }
    if (record === null) return null;
    const target = toAsciiJson(wish.target);
    const folder = timelineDirectory(clusterId, life, home);
    const { everyMs } = wish;
    const place = JSON.stringify([target, folder, branch, everyMs]);
    if (this.running?.place === place) return this.running;
    this.end();
    const mark = new ConsistentCutAdapter(takeMark);
    const archive = new LogArchive({ run: this.newRun(), target, folder, release, branch, everyMs, mark });
    const bases = new BaseBackupScheduler(archive, wish.target, options);
    this.running = { place, archive, bases, losses: 0, leaving: 0, isFinal: false };
    return this.running;
  }

  private newRun(): string {
    this.runs += 1;
    return `${this.options.id}-log-${this.runs}`;
  }

  private act(orders: ReturnType<LogArchive['tick']>): void {
    for (const { worker, order } of orders) this.options.send(worker, order);
  }

  private measure(running: Running): void {
    const { measured, note } = this.options;
    const { markedMs, lossCount, reason } = running.archive;
    measured.markedMs = markedMs;
    measured.problem = reason;
    if (lossCount > running.losses) {
      measured.gaps += lossCount - running.losses;
      running.losses = lossCount;
      note('the archived log has a gap', { count: lossCount });
    }
    if (reason !== '' && reason !== this.reason)
      note('log archiving stalled', { event: 'log_archive_stalled', reason });
    this.reason = reason;
  }

  /**
   * Requests a restore point when a worker starts to shut down. While all workers shut down, restore points
   * are written continuously, because their last writes cannot be archived later.
   */
  private markBeforeExit(running: Running, { workers }: ControllerView): void {
    const connected = workers.all().filter((facts) => facts.connected);
    const leaving = connected.filter((facts) => facts.leaving).length;
    const areAllLeaving = leaving > 0 && leaving === connected.length;
    const isIdle = !running.archive.hasPendingRequest && !running.isFinal;
    if (leaving > running.leaving || (areAllLeaving && isIdle)) running.archive.requestMark();
    running.leaving = leaving;
  }

  /**
   * Writes a final restore point before the controller stops. Call it repeatedly while the controller ticks.
   *
   * @returns `written` once a restore point includes all writes acknowledged before the first call;
   *   `impossible` if the log is not archived or no worker is connected.
   */
  finish(): 'pending' | 'written' | 'impossible' {
    const { running } = this;
    if (running === null) return 'impossible';
    if (!running.isFinal) running.archive.requestMark();
    running.isFinal = true;
    if (!running.archive.hasPendingRequest) return 'written';
    return this.options
      .view()
      .workers.all()
      .some(({ connected }) => connected)
      ? 'pending'
      : 'impossible';
  }

  reported(worker: WorkerId, report: LogArchiveReport): void {
    const { clock, view, measured } = this.options;
    if (report.type === 'stored') measured.bytes += report.bytes;
    if (report.type === 'unusableBase') this.running?.bases.unusable(report);
    if (report.type === 'broken') this.running?.bases.filesLost();
    this.running?.archive.reported(worker, report, clock.now(), factsOf(view()));
  }

  disconnected(worker: WorkerId): void {
    this.running?.archive.disconnected(worker, this.options.clock.now());
  }

  private end(): void {
    this.act(this.running?.archive.end() ?? []);
    this.stop();
  }

  /**
   * Stops archiving when the controller stops. Workers keep their archiving state for the next controller.
   */
  stop(): void {
    this.running?.bases.stop();
    this.running = null;
    this.options.measured.ended();
  }
}

function factsOf({ record, workers, view }: ControllerView): SourceSelectionInput | null {
  return record === null || view === null ? null : { record, workers };
}

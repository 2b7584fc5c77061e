/**
 * Coordinates restoring keys from a backup into the running cluster, one restore at a time. A worker performs
 * the restore. If it disconnects or cannot continue, another worker resumes after the last completed
 * partition.
 */
import { Buffer } from 'node:buffer';
import {
  emptyKeyRestoreCounts,
  addKeyRestoreCounts,
  type KeyRestoreCounts,
  type KeyRestoreCommand,
  type KeyRestoreReport,
} from '../../core/backup/key-restore-message.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { formatRestoreSpec } from '../../core/backup/restore-spec.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import { randomId } from '../../platform/random.js';
import { availableWorkers, type BackupRunnerOptions } from './backup-runner.js';

/** A request to restore keys. */
export interface KeyRestoreRequest {
  /** Caller-chosen ID of the restore. */
  id: string;
  target: TargetSpec;
  /** ID of the cluster that the backup was taken from. */
  sourceCluster: string;
  /** Backup ID; '' selects the latest complete backup. */
  backup: string;
  /** Target time for point-in-time recovery; null restores the backup as it is. */
  atMs: number | null;
  prefix: string;
  existing: 'keep' | 'replace';
  isDryRun: boolean;
}

export interface KeyRestoreProgress {
  state: KeyRestoreReport['state'];
  /** Why the restore is waiting or has failed; otherwise ''. */
  reason: string;
  /** Backup ID; '' until the backup has been resolved. */
  backup: string;
  instantMs: number | null;
  partitions: number;
  /** Number of completed partitions. */
  done: number;
  counts: KeyRestoreCounts;
  /** Examples of keys that were created or overwritten. */
  changed: string[];
  /**
   * A sample of the keys that the restore did not overwrite, although their current value differs from the
   * value in the backup.
   */
  kept: string[];
}

export interface KeyRestoreRunnerOptions extends Pick<BackupRunnerOptions, 'clock' | 'view'> {
  send: (worker: WorkerId, command: KeyRestoreCommand) => void;
}

interface ActiveRestore {
  request: KeyRestoreRequest;
  progress: KeyRestoreProgress;
  /**
   * The progress of the restore at the time when it was assigned to the current worker. A restore moves to
   * another worker after a failure, and that worker's reports are added to this value.
   */
  before: KeyRestoreProgress;
  run: string;
  /** The assigned worker, or null if there is none. */
  worker: WorkerId | null;
  previousWorker: WorkerId | null;
  reportedAt: number;
  /** Time at which the restore last made progress. */
  progressedAt: number;
  retryAt: number;
}

const retryMs = 5_000;
/**
 * Time without a progress report, in milliseconds, after which the worker that runs a key restore is
 * considered unresponsive. Workers report every second.
 */
const reportTimeoutMs = 15_000;
/**
 * Time without progress after which a key restore fails, in milliseconds. It is long enough for an
 * administrator to fix problems such as bad credentials.
 */
const stallTimeoutMs = 600_000;

/** The initial progress of a restore. */
export const initialKeyRestoreProgress: KeyRestoreProgress = {
  state: 'working',
  ...{ reason: '', backup: '', instantMs: null, partitions: 0, done: 0 },
  ...{ counts: emptyKeyRestoreCounts, changed: [], kept: [] },
};

/** Maximum number of finished restores kept in memory, so that callers can persist their results. */
const maxRecent = 20;

/** Assigns the current key restore to a worker and accumulates its progress across reassignments. */
export class KeyRestoreRunner {
  private current: ActiveRestore | null = null;
  private readonly recent = new Map<string, KeyRestoreProgress>();

  constructor(private readonly options: KeyRestoreRunnerOptions) {}

  /** ID of the restore in progress, or null if there is none. */
  get currentId(): string | null {
    return this.current?.request.id ?? null;
  }

  /** Returns the progress or final result of a restore, or null if the ID is unknown. */
  progress(id: string): KeyRestoreProgress | null {
    const { current } = this;
    return current?.request.id === id ? current.progress : (this.recent.get(id) ?? null);
  }

  /**
   * Starts a restore.
   *
   * @param before - The progress made under a previous controller, from which the restore resumes.
   */
  start(request: KeyRestoreRequest, before: KeyRestoreProgress = initialKeyRestoreProgress): void {
    const now = this.options.clock.now();
    const working = { ...before, state: 'working', reason: '' } as const;
    this.current = {
      ...{ request, progress: working, before: working, run: '', worker: null, previousWorker: null },
      ...{ reportedAt: now, progressedAt: now, retryAt: now },
    };
    this.tick();
  }

  /** Cancels the restore in progress, if any. */
  cancel(): void {
    this.releaseWorker();
    this.current = null;
  }

  private releaseWorker(): void {
    const { current } = this;
    const worker = current?.worker ?? null;
    if (current === null || worker === null) return;
    this.options.send(worker, { type: 'end', run: current.run });
    current.worker = null;
  }

  /**
   * Assigns the current key restore to a worker, or detects that the assigned worker is unresponsive. Call it
   * on every controller tick.
   */
  tick(): void {
    const { current } = this;
    if (current === null) return;
    const now = this.options.clock.now();
    if (current.worker === null && now >= current.retryAt) this.assignWorker(current, now);
    else if (current.worker !== null && now - current.reportedAt > reportTimeoutMs)
      this.interrupt(`${current.worker} stopped responding.`);
  }

  private assignWorker(current: ActiveRestore, now: number): void {
    const { request, progress } = current;
    const available = availableWorkers(this.options.view());
    // Prefer a different worker than in the previous attempt.
    const worker = available.find(({ id }) => id !== current.previousWorker) ?? available[0];
    if (worker === undefined) return this.interrupt('No worker is available.');
    const run = randomId();
    current.run = run;
    current.worker = worker.id;
    current.previousWorker = worker.id;
    current.reportedAt = now;
    current.before = progress;
    const { target, sourceCluster, backup, existing, isDryRun } = request;
    // Resume at the original recovery point, even if later backups have appeared since.
    const atMs = backup === '' ? (progress.instantMs ?? request.atMs) : request.atMs;
    this.options.send(worker.id, {
      type: 'work',
      ...{ run, wanted: formatRestoreSpec({ target, store: sourceCluster, backup }), atMs },
      ...{ prefix: Buffer.from(request.prefix), existing, isDryRun, from: progress.done },
    });
  }

  handleReport(worker: WorkerId, report: KeyRestoreReport): void {
    const { current } = this;
    if (current?.worker !== worker || current.run !== report.run) return;
    const now = this.options.clock.now();
    const { before, progress } = current;
    const next = mergeProgress(before, report);
    current.reportedAt = now;
    if (next.done > progress.done || totalKeys(next) > totalKeys(progress)) current.progressedAt = now;
    current.progress = next;
    if (report.state === 'waiting') this.interrupt(report.reason);
    else if (report.state !== 'working') this.end(current, next);
  }

  private interrupt(reason: string): void {
    const { current } = this;
    if (current === null) return;
    const now = this.options.clock.now();
    this.releaseWorker();
    current.retryAt = now + retryMs;
    current.progress = { ...current.progress, state: 'waiting', reason };
    if (now - current.progressedAt > stallTimeoutMs)
      this.end(current, { ...current.progress, state: 'failed' });
  }

  private end({ request }: ActiveRestore, progress: KeyRestoreProgress): void {
    this.current = null;
    this.recent.set(request.id, progress);
    const [oldest] = this.recent.keys();
    if (this.recent.size > maxRecent && oldest !== undefined) this.recent.delete(oldest);
  }

  handleDisconnect(worker: WorkerId): void {
    if (this.current?.worker === worker) this.interrupt(`${worker} disconnected.`);
  }
}

function mergeProgress(before: KeyRestoreProgress, report: KeyRestoreReport): KeyRestoreProgress {
  const { state, reason, id, instantMs, partitions, done } = report;
  const sample = (known: readonly string[], names: readonly Uint8Array[]) =>
    known.length > 0 ? [...known] : names.map((name) => Buffer.from(name).toString('utf8'));
  return {
    ...{ state, reason, backup: id === '' ? before.backup : id, instantMs: instantMs ?? before.instantMs },
    partitions: Math.max(before.partitions, partitions),
    done: Math.max(before.done, done),
    counts: addKeyRestoreCounts(before.counts, report.counts),
    changed: sample(before.changed, report.changed),
    kept: sample(before.kept, report.kept),
  };
}

function totalKeys({ counts }: KeyRestoreProgress): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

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
import type { ControllerView } from '../../core/control/status/controller-view.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import { randomId } from '../../platform/random.js';
import type { Clock } from '../ports.js';

/** A request to restore keys. */
export interface KeyRestoreRequest {
  /** Caller-chosen ID of the restore. */
  id: string;
  target: TargetSpec;
  /** ID of the source cluster. */
  store: string;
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
  /**
   * Sample of the keys that were restored or overwritten. `kept` samples those that differ and were skipped.
   */
  changed: string[];
  kept: string[];
}

export interface KeyRestoreRunnerOptions {
  clock: Clock;
  view: () => ControllerView;
  send: (worker: WorkerId, order: KeyRestoreCommand) => void;
}

interface Current {
  wish: KeyRestoreRequest;
  progress: KeyRestoreProgress;
  /** Progress at the time the current worker started. */
  before: KeyRestoreProgress;
  run: string;
  /** The assigned worker, or null if there is none. */
  worker: WorkerId | null;
  last: WorkerId | null;
  heardAt: number;
  /** Time at which the restore last made progress. */
  movedAt: number;
  restUntil: number;
}

const restMs = 5_000;
/** Timeout for a worker's progress reports, which it sends every second. */
const silentMs = 15_000;
/**
 * A restore fails after this long without progress. It leaves time to fix problems such as bad credentials.
 */
const patienceMs = 600_000;

/** The initial progress of a restore. */
export const initialKeyRestoreProgress: KeyRestoreProgress = {
  state: 'working',
  ...{ reason: '', backup: '', instantMs: null, partitions: 0, done: 0 },
  ...{ counts: emptyKeyRestoreCounts, changed: [], kept: [] },
};

/** Maximum number of finished restores kept in memory, so that callers can persist their results. */
const recentMax = 20;

/** Assigns the current key restore to a worker and accumulates its progress across reassignments. */
export class KeyRestoreRunner {
  private current: Current | null = null;
  private readonly recent = new Map<string, KeyRestoreProgress>();

  constructor(private readonly options: KeyRestoreRunnerOptions) {}

  /** ID of the restore in progress, or null if there is none. */
  get busyWith(): string | null {
    return this.current?.wish.id ?? null;
  }

  /** Returns the progress or final result of a restore, or null if the ID is unknown. */
  progress(id: string): KeyRestoreProgress | null {
    const { current } = this;
    return current?.wish.id === id ? current.progress : (this.recent.get(id) ?? null);
  }

  /**
   * Starts a restore.
   *
   * @param before - The progress made under a previous controller, from which the restore resumes.
   */
  begin(wish: KeyRestoreRequest, before: KeyRestoreProgress = initialKeyRestoreProgress): void {
    const now = this.options.clock.now();
    const working = { ...before, state: 'working', reason: '' } as const;
    this.current = {
      ...{ wish, progress: working, before: working, run: '', worker: null, last: null },
      ...{ heardAt: now, movedAt: now, restUntil: now },
    };
    this.tick();
  }

  /** Cancels the restore in progress, if any. */
  cancel(): void {
    this.letGo();
    this.current = null;
  }

  private letGo(): void {
    const { current } = this;
    const worker = current?.worker ?? null;
    if (current === null || worker === null) return;
    this.options.send(worker, { type: 'end', run: current.run });
    current.worker = null;
  }

  /** Assigns a worker or detects an unresponsive one. Call it on every controller tick. */
  tick(): void {
    const { current } = this;
    if (current === null) return;
    const now = this.options.clock.now();
    if (current.worker === null && now >= current.restUntil) this.give(current, now);
    else if (current.worker !== null && now - current.heardAt > silentMs)
      this.interrupted(`${current.worker} stopped responding.`);
  }

  private give(current: Current, now: number): void {
    const { wish, progress } = current;
    const able = this.options
      .view()
      .workers.all()
      .filter(({ connected, liveness, runId }) => connected && liveness === 'alive' && runId !== '');
    // Prefer a different worker than in the previous attempt.
    const worker = able.find(({ id }) => id !== current.last) ?? able[0];
    if (worker === undefined) return this.interrupted('No worker is available.');
    const run = randomId();
    Object.assign(current, { run, worker: worker.id, last: worker.id, heardAt: now, before: progress });
    const { target, store, backup, existing, isDryRun } = wish;
    // Resume at the original recovery point, even if later backups have appeared since.
    const atMs = backup === '' ? (progress.instantMs ?? wish.atMs) : wish.atMs;
    this.options.send(worker.id, {
      type: 'work',
      ...{ run, wanted: formatRestoreSpec({ target, store, backup }), atMs },
      ...{ prefix: Buffer.from(wish.prefix), existing, isDryRun, from: progress.done },
    });
  }

  reported(worker: WorkerId, report: KeyRestoreReport): void {
    const { current } = this;
    if (current?.worker !== worker || current.run !== report.run) return;
    const now = this.options.clock.now();
    const { before, progress } = current;
    const next = progressAfter(before, report);
    current.heardAt = now;
    if (next.done > progress.done || countOf(next) > countOf(progress)) current.movedAt = now;
    current.progress = next;
    if (report.state === 'waiting') this.interrupted(report.reason);
    else if (report.state !== 'working') this.end(current, next);
  }

  private interrupted(reason: string): void {
    const { current } = this;
    if (current === null) return;
    const now = this.options.clock.now();
    this.letGo();
    current.restUntil = now + restMs;
    current.progress = { ...current.progress, state: 'waiting', reason };
    if (now - current.movedAt > patienceMs) this.end(current, { ...current.progress, state: 'failed' });
  }

  private end({ wish }: Current, progress: KeyRestoreProgress): void {
    this.current = null;
    this.recent.set(wish.id, progress);
    const [oldest] = this.recent.keys();
    if (this.recent.size > recentMax && oldest !== undefined) this.recent.delete(oldest);
  }

  disconnected(worker: WorkerId): void {
    if (this.current?.worker === worker) this.interrupted(`${worker} disconnected.`);
  }
}

function progressAfter(before: KeyRestoreProgress, report: KeyRestoreReport): KeyRestoreProgress {
  const { state, reason, id, instantMs, partitions, done } = report;
  const textsOf = (names: readonly Uint8Array[]) => names.map((name) => Buffer.from(name).toString('utf8'));
  const some = (known: readonly string[], names: readonly Uint8Array[]) =>
    known.length > 0 ? [...known] : textsOf(names);
  return {
    ...{ state, reason, backup: id === '' ? before.backup : id, instantMs: instantMs ?? before.instantMs },
    partitions: Math.max(before.partitions, partitions),
    done: Math.max(before.done, done),
    counts: addKeyRestoreCounts(before.counts, report.counts),
    changed: some(before.changed, report.changed),
    kept: some(before.kept, report.kept),
  };
}

function countOf({ counts }: KeyRestoreProgress): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

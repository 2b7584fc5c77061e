/**
 * Keys of a backup on their way back into the store that runs: at most one restore at a time. A worker does
 * the work; when it is lost, or cannot go on, another one goes on from the last partition that was done.
 */
import { Buffer } from 'node:buffer';
import { noKeys, sumOf } from '../../core/backup/key-restore-message.js';
import type { KeyCounts, KeyRestoreOrder, KeyRestoreReport } from '../../core/backup/key-restore-message.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { formatWanted } from '../../core/backup/wanted-restore.js';
import type { ControllerView } from '../../core/control/status/controller-view.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import { randomId } from '../../platform/random.js';
import type { Clock } from '../ports.js';

export interface KeyRestoreWish {
  /** Of whoever wishes it. */
  id: string;
  target: TargetSpec;
  /** The cluster that was backed up. */
  store: string;
  /** Its name; '' for the newest that is whole. */
  backup: string;
  /** Not null: the store as it was then. */
  atMs: number | null;
  prefix: string;
  existing: 'keep' | 'replace';
  isDryRun: boolean;
}

export interface KeyRestoreProgress {
  state: KeyRestoreReport['state'];
  /** Why it waits or has failed; '' if it does neither. */
  reason: string;
  /** Name of the backup; '' until it is found. */
  backup: string;
  instantMs: number | null;
  partitions: number;
  /** So many of them. */
  done: number;
  counts: KeyCounts;
  /** Some keys that came back or were replaced, and some that differ and stay. */
  changed: string[];
  kept: string[];
}

export interface KeyRestoresOptions {
  clock: Clock;
  view: () => ControllerView;
  send: (worker: WorkerId, order: KeyRestoreOrder) => void;
}

interface Current {
  wish: KeyRestoreWish;
  progress: KeyRestoreProgress;
  /** As it was when the present worker began. */
  before: KeyRestoreProgress;
  run: string;
  /** Null: none works on it now. */
  worker: WorkerId | null;
  last: WorkerId | null;
  heardAt: number;
  /** When it came forward last. */
  movedAt: number;
  restUntil: number;
}

const restMs = 5_000;
/** A worker tells every second. */
const silentMs = 15_000;
/** What does not come forward for so long has failed: credentials may be put right until then. */
const patienceMs = 600_000;

export const nothingDone: KeyRestoreProgress = {
  state: 'working',
  ...{ reason: '', backup: '', instantMs: null, partitions: 0, done: 0 },
  ...{ counts: noKeys, changed: [], kept: [] },
};

/** Of those that are over: until somebody has written down how they ended. */
const recentMax = 20;

export class KeyRestores {
  private current: Current | null = null;
  private readonly recent = new Map<string, KeyRestoreProgress>();

  constructor(private readonly options: KeyRestoresOptions) {}

  /** Whose keys are being brought back; null if nobody's. */
  get busyWith(): string | null {
    return this.current?.wish.id ?? null;
  }

  /** How far it is, or how it ended; null if nothing is known of it. */
  progress(id: string): KeyRestoreProgress | null {
    const { current } = this;
    return current?.wish.id === id ? current.progress : (this.recent.get(id) ?? null);
  }

  /** `before`: what an earlier controller has brought back of it. */
  begin(wish: KeyRestoreWish, before: KeyRestoreProgress = nothingDone): void {
    const now = this.options.clock.now();
    const working = { ...before, state: 'working', reason: '' } as const;
    this.current = {
      ...{ wish, progress: working, before: working, run: '', worker: null, last: null },
      ...{ heardAt: now, movedAt: now, restUntil: now },
    };
    this.tick();
  }

  /** Nobody wants it any more. */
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

  /** To be called with each tick of the controller. */
  tick(): void {
    const { current } = this;
    if (current === null) return;
    const now = this.options.clock.now();
    if (current.worker === null && now >= current.restUntil) this.give(current, now);
    else if (current.worker !== null && now - current.heardAt > silentMs)
      this.interrupted(`${current.worker} says nothing more.`);
  }

  private give(current: Current, now: number): void {
    const { wish, progress } = current;
    const able = this.options
      .view()
      .workers.all()
      .filter(({ connected, liveness, runId }) => connected && liveness === 'alive' && runId !== '');
    // Another one than the last, if there is any.
    const worker = able.find(({ id }) => id !== current.last) ?? able[0];
    if (worker === undefined) return this.interrupted('No worker is there that could do it.');
    const run = randomId();
    Object.assign(current, { run, worker: worker.id, last: worker.id, heardAt: now, before: progress });
    const { target, store, backup, existing, isDryRun } = wish;
    // What was begun with is gone on with, whatever came since.
    const atMs = backup === '' ? (progress.instantMs ?? wish.atMs) : wish.atMs;
    this.options.send(worker.id, {
      type: 'work',
      ...{ run, wanted: formatWanted({ target, store, backup }), atMs },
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
    if (this.current?.worker === worker) this.interrupted(`${worker} was lost.`);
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
    counts: sumOf(before.counts, report.counts),
    changed: some(before.changed, report.changed),
    kept: some(before.kept, report.kept),
  };
}

function countOf({ counts }: KeyRestoreProgress): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

/** Parses KvorumRestore objects and builds their status. */
import { noKeys } from '../../../core/backup/key-restore-message.js';
import type { KeyCounts } from '../../../core/backup/key-restore-message.js';
import { restoredTexts } from '../../../platform/restore-summary.js';
import { nothingDone } from '../../backup/key-restores.js';
import type { KeyRestoreProgress } from '../../backup/key-restores.js';
import type { ApiObject, Condition } from '../api/api-objects.js';
import { nameOf, uidOf } from '../api/api-objects.js';
import { checkedStatus, fieldsOf } from '../objects/untrusted-fields.js';
import type { Fields } from '../objects/untrusted-fields.js';
import { isBroughtBack } from '../objects/velero.js';

export type RestorePhase = 'Pending' | 'Running' | 'Done' | 'Failed';

export interface RestoreStatus extends KeyCounts {
  phase: RestorePhase;
  message: string;
  /** ID of the source backup. `instant` is the recovery point being restored. */
  backup: string;
  instant: string | null;
  /** Completed partitions out of the backup's total, such as `12/256`. */
  progress: string;
  startedAt: string | null;
  endedAt: string | null;
  conditions: Required<Condition>[];
}

export interface KvorumRestore {
  name: string;
  uid: string;
  cluster: string;
  createdAtMs: number;
  /** ID of the source cluster; '' for this cluster. */
  store: string;
  backup: string;
  atMs: number | null;
  prefix: string;
  existing: 'keep' | 'replace';
  isDryRun: boolean;
  /** Whether Velero restored this object, which means that the restore already ran. */
  isBroughtBack: boolean;
  /** Why the spec is invalid; '' if it is valid. */
  problem: string;
  status: Partial<RestoreStatus>;
}

const textOf = (value: unknown) => (typeof value === 'string' ? value : '');

export function parseRestore(object: ApiObject): KvorumRestore {
  const { spec, status } = object as { spec?: unknown; status?: unknown };
  const { cluster, store, backup, at, prefix, existing, dryRun } = fieldsOf(spec);
  const atMs = Date.parse(textOf(at));
  const createdAtMs = Date.parse(object.metadata?.creationTimestamp ?? '');
  return {
    ...{ name: nameOf(object), uid: uidOf(object), cluster: textOf(cluster) },
    createdAtMs: Number.isNaN(createdAtMs) ? 0 : createdAtMs,
    ...{ store: textOf(store), backup: textOf(backup), atMs: Number.isNaN(atMs) ? null : atMs },
    prefix: textOf(prefix),
    existing: existing === 'replace' ? 'replace' : 'keep',
    isDryRun: dryRun === true,
    isBroughtBack: isBroughtBack(object),
    problem: problemOf(fieldsOf(spec)),
    status: checkedStatus(status, {
      strings: ['phase', 'message', 'backup', 'instant', 'progress', 'startedAt'],
      counts: Object.keys(noKeys),
    }),
  };
}

/**
 * Validates the fields whose default would restore more or different data than requested. Returns '' if
 * valid.
 */
function problemOf({ store = '', backup = '', prefix = '', at, dryRun = false }: Fields): string {
  const [invalid] =
    Object.entries({ store, backup, prefix }).find(([, text]) => typeof text !== 'string') ?? [];
  if (invalid !== undefined) return `spec.${invalid} must be a string`;
  if (at !== undefined && Number.isNaN(Date.parse(textOf(at))))
    return 'spec.at must be a time such as 2026-12-18T14:03:00Z';
  return typeof dryRun === 'boolean' ? '' : 'spec.dryRun must be true or false';
}

/** Whether the restore is in a terminal phase. */
export function isOver({ status }: KvorumRestore): boolean {
  return status.phase === 'Done' || status.phase === 'Failed';
}

/**
 * Returns the oldest unfinished restore, which a previous operator may have started, or null if there is
 * none.
 */
export function nextRestore(restores: readonly KvorumRestore[]): KvorumRestore | null {
  const open = restores.filter((restore) => !isOver(restore));
  return open.sort((a, b) => a.createdAtMs - b.createdAtMs || (a.name < b.name ? -1 : 1))[0] ?? null;
}

/** Parses the progress that a previous operator recorded in the status. */
export function progressIn({ status }: KvorumRestore): KeyRestoreProgress {
  const [done = 0, partitions = 0] = (status.progress ?? '').split('/').map(Number);
  const instantMs = Date.parse(status.instant ?? '');
  const counts = { ...noKeys };
  for (const name of Object.keys(counts) as (keyof KeyCounts)[]) counts[name] = status[name] ?? 0;
  return {
    ...nothingDone,
    ...{ backup: status.backup ?? '', instantMs: Number.isNaN(instantMs) ? null : instantMs },
    ...{ partitions: partitions || 0, done: done || 0, counts },
  };
}

const phases = { working: 'Running', waiting: 'Running', done: 'Done', failed: 'Failed' } as const;

export function statusOf(
  { isDryRun, prefix, status: before }: KvorumRestore,
  progress: KeyRestoreProgress,
  wallMs: number,
): RestoreStatus {
  const { state, reason, backup, instantMs, partitions, done, counts, changed, kept } = progress;
  const phase = phases[state];
  const isEnded = phase !== 'Running';
  const texts = restoredTexts(counts, { changed, kept }, isDryRun);
  const found = texts.length > 0 || phase !== 'Done' ? texts.join('; ') : noneText(prefix);
  const now = timeText(wallMs);
  return {
    ...{ phase, message: reason === '' ? found : reason, backup },
    // Keep millisecond precision: an operator that takes over selects the recovery point by this value.
    instant: instantMs === null ? null : new Date(instantMs).toISOString(),
    progress: `${done}/${partitions}`,
    ...counts,
    startedAt: before.startedAt ?? now,
    endedAt: isEnded ? now : null,
    conditions: [condition(before, phase, reason, now)],
  };
}

/**
 * Returns the text of the completion event. It omits key names, which readers of events may not be allowed to
 * see.
 */
export function eventText({ isDryRun }: KvorumRestore, { counts }: KeyRestoreProgress): string {
  const texts = restoredTexts(counts, { changed: [], kept: [] }, isDryRun);
  return texts.length === 0 ? 'the backup contains no matching keys' : texts.join('; ');
}

function noneText(prefix: string): string {
  return `The backup has no keys with the prefix ${JSON.stringify(prefix)}. Select an earlier recovery point with spec.at.`;
}

/** Returns the status of a restore that cannot be started. It is terminal: retrying requires a new object. */
export function refusedStatus(
  { status }: KvorumRestore,
  message: string,
  wallMs: number,
): Partial<RestoreStatus> {
  const now = timeText(wallMs);
  const conditions = [condition(status, 'Failed', message, now)];
  return { ...status, phase: 'Failed', message, endedAt: now, conditions };
}

function condition(
  { conditions = [] }: Partial<RestoreStatus>,
  phase: RestorePhase,
  message: string,
  now: string,
): Required<Condition> {
  const type = 'Complete';
  const status = phase === 'Running' ? 'Unknown' : phase === 'Done' ? 'True' : 'False';
  const known = conditions.find((one) => one.type === type);
  const since = known?.status === status ? known.lastTransitionTime : now;
  return { type, status, reason: phase, message, observedGeneration: 1, lastTransitionTime: since };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}

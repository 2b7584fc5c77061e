/** Parses KvorumRestore objects and builds their status. */
import type { z } from 'zod';
import { formatRestoreSummary } from '../../../platform/restore-summary.js';
import {
  initialKeyRestoreProgress,
  type KeyRestoreProgress,
  type KeyRestoreRequest,
} from '../../backup/key-restore-runner.js';
import {
  buildCondition,
  readRequestMetadata,
  compareByCreationTime,
  type ApiObject,
  type RequestMetadata,
} from '../api/api-objects.js';
import { isRestoredByVelero } from '../objects/velero.js';
import { restoreSpec, restoreStatus } from '../schemas/backup.js';
import { parseValidFields, type StatusUpdate } from '../schemas/parse-fields.js';
import { asObject } from '../objects/untrusted-fields.js';
import { formatTime } from '../../timestamps.js';

export type RestoreStatus = z.infer<typeof restoreStatus>;

export interface KvorumRestore extends RequestMetadata, Omit<KeyRestoreRequest, 'id' | 'target'> {
  /** ID of the cluster that the backup was taken from; '' for this cluster. */
  sourceCluster: string;
  /**
   * Whether this KvorumRestore object was recreated by Velero (a Kubernetes backup tool). Such an object
   * looks like a new request, but its restore ran in the past and must not run again.
   */
  isFromVelero: boolean;
  /** Why the spec is invalid; '' if it is valid. */
  problem: string;
  status: RestoreStatus;
}

const partialSpec = restoreSpec.partial();

export function parseRestore(object: ApiObject): KvorumRestore {
  const { spec, status } = asObject(object);
  const { fields, problems } = parseValidFields(partialSpec, spec);
  const { cluster, sourceCluster = '', backupID = '', targetTime, prefix, onConflict, dryRun } = fields;

  // A default in place of an invalid or missing field would restore more or different data than requested.
  const [problem] = [...problems, ...(prefix === undefined ? ['prefix: a value is required'] : [])];
  return {
    ...readRequestMetadata(object, cluster),
    sourceCluster,
    backup: backupID,
    atMs: targetTime === undefined ? null : Date.parse(targetTime),
    prefix: prefix ?? '',
    existing: onConflict === 'overwrite' ? 'replace' : 'keep',
    isDryRun: dryRun === true,
    isFromVelero: isRestoredByVelero(object),
    problem: problem === undefined ? '' : `spec.${problem}`,
    status: parseValidFields(restoreStatus, status).fields,
  };
}

/** Whether the restore is in a terminal phase. */
export function isRestoreFinished({ status }: KvorumRestore): boolean {
  return status.phase === 'Done' || status.phase === 'Failed';
}

/**
 * Returns the oldest unfinished restore, which a previous operator may have started, or null if there is
 * none.
 */
export function oldestUnfinishedRestore(restores: readonly KvorumRestore[]): KvorumRestore | null {
  const open = restores.filter((restore) => !isRestoreFinished(restore));
  return open.sort(compareByCreationTime)[0] ?? null;
}

/**
 * Reads the progress of a restore from the status of its KvorumRestore object, so that the restore can resume
 * after an operator restart or failover.
 */
export function parseRestoreProgress({ status }: KvorumRestore): KeyRestoreProgress {
  const [done = 0, partitions = 0] = (status.progress ?? '').split('/').map(Number);
  const instantMs = Date.parse(status.recoveryPoint ?? '');
  const { created = 0, replaced = 0, unchanged: equal = 0 } = status;
  const { skipped: kept = 0, expired: ended = 0 } = status;
  const counts = { created, replaced, equal, kept, ended };
  return {
    ...initialKeyRestoreProgress,
    ...{ backup: status.backup ?? '', instantMs: Number.isNaN(instantMs) ? null : instantMs },
    ...{ partitions: partitions || 0, done: done || 0, counts },
  };
}

const phases = { working: 'Running', waiting: 'Running', done: 'Done', failed: 'Failed' } as const;
/** The status of the `Complete` condition in each phase. */
const completion = { Running: 'Unknown', Done: 'True', Failed: 'False' };
type RestorePhase = keyof typeof completion;

export function buildRestoreStatus(
  { isDryRun, prefix, status: before }: KvorumRestore,
  progress: KeyRestoreProgress,
  wallMs: number,
): StatusUpdate<RestoreStatus> {
  const { state, reason, backup, instantMs, partitions, done, counts, changed, kept } = progress;
  const phase = phases[state];
  const isEnded = phase !== 'Running';
  const texts = formatRestoreSummary(counts, { changed, kept }, isDryRun);
  const found = texts.length > 0 || phase !== 'Done' ? texts.join('; ') : describeNoMatch(prefix);
  const now = formatTime(wallMs);
  return {
    ...{ phase, message: reason === '' ? found : reason, backup },
    // Keep millisecond precision: an operator that takes over selects the recovery point by this value.
    recoveryPoint: instantMs === null ? null : new Date(instantMs).toISOString(),
    progress: `${done}/${partitions}`,
    created: counts.created,
    replaced: counts.replaced,
    unchanged: counts.equal,
    skipped: counts.kept,
    expired: counts.ended,
    startedAt: before.startedAt ?? now,
    completedAt: isEnded ? now : null,
    conditions: [completeCondition(before, phase, reason, wallMs)],
  };
}

/**
 * Returns the message of the Kubernetes Event that reports a finished restore. The message contains key
 * counts but no key names, because a user who can read Events may not be allowed to see the keys.
 */
export function restoreEventMessage({ isDryRun }: KvorumRestore, { counts }: KeyRestoreProgress): string {
  const texts = formatRestoreSummary(counts, { changed: [], kept: [] }, isDryRun);
  return texts.length === 0 ? 'the backup contains no matching keys' : texts.join('; ');
}

function describeNoMatch(prefix: string): string {
  return `The backup has no keys with the prefix ${JSON.stringify(prefix)}. Select an earlier recovery point with spec.targetTime (--at in kubectl kvorum restore).`;
}

/**
 * Returns the `Failed` status for a KvorumRestore that cannot be started. The status is final: to retry, the
 * user must create a new KvorumRestore.
 */
export function rejectedRestoreStatus(
  { status }: KvorumRestore,
  message: string,
  wallMs: number,
): RestoreStatus {
  const conditions = [completeCondition(status, 'Failed', message, wallMs)];
  return { ...status, phase: 'Failed', message, completedAt: formatTime(wallMs), conditions };
}

function completeCondition(before: RestoreStatus, phase: RestorePhase, message: string, wallMs: number) {
  const status = completion[phase];
  const fields = { type: 'Complete', status, reason: phase, message, observedGeneration: 1 };
  return buildCondition(fields, before.conditions, wallMs);
}

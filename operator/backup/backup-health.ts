/**
 * Derives the backup health of a cluster, as a state and a message, from the backup and log archive stats.
 */
import type { BackupSnapshot } from '../../core/status-snapshot/cluster-snapshot.js';
import type { BackupStats } from '../metrics/backup-stats.js';
import type { OperatorStats } from '../metrics/operator-stats.js';

type Told = Pick<BackupSnapshot, 'state' | 'message'>;
type Measured = Pick<OperatorStats, 'backups' | 'log'>;

/** Returns the backup health at the wall-clock time `wallMs`. */
export function backupHealth({ backups, log }: Measured, wallMs: number): BackupSnapshot {
  const { lastGoodMs: lastSuccessAtMs, lastGoodBytes: lastSuccessBytes } = backups;
  return {
    ...stateOf(backups, log, wallMs),
    lastSuccessAtMs,
    lastSuccessBytes,
    recoveryWindow: log.restorable,
  };
}

function stateOf(measured: BackupStats, log: Measured['log'], wallMs: number): Told {
  const { lastGoodMs, failure, hasTarget, isKnown, lookFailure } = measured;
  const { restorable } = log;
  const newest =
    lastGoodMs === 0
      ? 'There is no successful backup'
      : `The latest successful backup is from ${timeText(lastGoodMs)}`;
  if (failure !== '') return { state: 'failed', message: `The last backup failed: ${failure} ${newest}` };
  if (measured.areLost) return { state: 'failed', message: 'All backups have disappeared from the target' };
  if (hasTarget && lookFailure !== '')
    return { state: 'failed', message: `Cannot list the backups in the target: ${lookFailure}` };
  if (hasTarget && !isKnown && lastGoodMs === 0)
    return { state: 'unknown', message: 'The backups in the target have not been listed yet' };
  if (lastGoodMs > 0 && log.missesObjective(wallMs)) {
    const latest = timeText(log.latestPointMs === 0 ? lastGoodMs : log.latestPointMs);
    const cause = log.problem === '' ? '' : `: ${log.problem.replace(/\.$/, '')}`;
    const objective = `the recovery point objective of ${log.objectiveMs / 1_000} s`;
    return {
      state: 'late',
      message: `The latest restore point (${latest}) is older than ${objective}${cause}`,
    };
  }
  const dueMs = measured.dueMs();
  if (dueMs !== null && wallMs > dueMs)
    return { state: 'late', message: `${newest}; the next was due at ${timeText(dueMs)}` };
  if (lastGoodMs > 0) {
    const range =
      restorable === null ? '' : `; any time from ${timeText(restorable.fromMs)} onward can be restored`;
    return { state: 'good', message: newest + range };
  }
  if (!hasTarget) return { state: 'none', message: 'Backups are disabled' };
  return {
    state: 'none',
    message: dueMs === null ? 'No backup has been created' : 'Waiting for the first scheduled backup',
  };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}

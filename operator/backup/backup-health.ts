/**
 * Derives the backup health of a cluster, as a state and a message, from the backup and log archive stats.
 */
import type { BackupSnapshot } from '../../core/status-snapshot/cluster-snapshot.js';
import type { BackupStats } from '../metrics/backup-stats.js';
import type { OperatorStats } from '../metrics/operator-stats.js';
import { formatTime } from '../timestamps.js';

type Health = Pick<BackupSnapshot, 'state' | 'message'>;
type HealthInput = Pick<OperatorStats, 'backups' | 'log'>;

/** Returns the backup health at the wall-clock time `wallMs`. */
export function backupHealth({ backups, log }: HealthInput, wallMs: number): BackupSnapshot {
  const { lastSuccessAtMs, lastSuccessBytes } = backups;
  const health = assessHealth(backups, log, wallMs);
  return { ...health, lastSuccessAtMs, lastSuccessBytes, recoveryWindow: log.restorable };
}

function assessHealth(stats: BackupStats, log: HealthInput['log'], wallMs: number): Health {
  const { lastSuccessAtMs, failure, hasTarget, isKnown, listError } = stats;
  const { restorable } = log;
  const summary =
    lastSuccessAtMs === 0
      ? 'There is no successful backup'
      : `The latest successful backup is from ${formatTime(lastSuccessAtMs)}`;
  if (failure !== '') return { state: 'failed', message: `The last backup failed: ${failure} ${summary}` };
  if (stats.areLost) return { state: 'failed', message: 'All backups have disappeared from the target' };
  if (hasTarget && listError !== '')
    return { state: 'failed', message: `Cannot list the backups in the target: ${listError}` };
  if (hasTarget && !isKnown && lastSuccessAtMs === 0)
    return { state: 'unknown', message: 'The backups in the target have not been listed yet' };
  if (lastSuccessAtMs > 0 && log.missesObjective(wallMs)) {
    const latest = formatTime(log.latestPointMs === 0 ? lastSuccessAtMs : log.latestPointMs);
    const cause = log.problem === '' ? '' : `: ${log.problem.replace(/\.$/, '')}`;
    const objective = `the recovery point objective of ${log.objectiveMs / 1_000} s`;
    const message = `The latest restore point (${latest}) is older than ${objective}${cause}`;
    return { state: 'late', message };
  }
  const dueMs = stats.dueMs();
  if (dueMs !== null && wallMs > dueMs)
    return { state: 'late', message: `${summary}; the next was due at ${formatTime(dueMs)}` };
  if (lastSuccessAtMs > 0) {
    const range =
      restorable === null ? '' : `; any time from ${formatTime(restorable.fromMs)} onward can be restored`;
    return { state: 'good', message: summary + range };
  }
  if (!hasTarget) return { state: 'none', message: 'Backups are disabled' };
  const message = dueMs === null ? 'No backup has been created' : 'Waiting for the first scheduled backup';
  return { state: 'none', message };
}

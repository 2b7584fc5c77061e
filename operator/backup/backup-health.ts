/**
 * Derives the backup health of a cluster, as a state and a message, from the backup and log archive stats.
 */
import type { BackupSnapshot } from '../../core/snapshot/cluster-snapshot.js';
import type { BackupMeasurements } from '../metrics/backup-measurements.js';
import type { OperatorMeasurements } from '../metrics/operator-measurements.js';

type Told = Pick<BackupSnapshot, 'state' | 'text'>;
type Measured = Pick<OperatorMeasurements, 'backups' | 'log'>;

/** Returns the backup health at the wall-clock time `wallMs`. */
export function backupHealth({ backups, log }: Measured, wallMs: number): BackupSnapshot {
  const { lastGoodMs, lastGoodBytes } = backups;
  const { restorable } = log;
  return { ...stateOf(backups, log, wallMs), lastGoodMs, lastGoodBytes, restorable };
}

function stateOf(measured: BackupMeasurements, log: Measured['log'], wallMs: number): Told {
  const { lastGoodMs, failure, hasTarget, isKnown, lookFailure } = measured;
  const { restorable } = log;
  const newest =
    lastGoodMs === 0
      ? 'There is no successful backup'
      : `The latest successful backup is from ${timeText(lastGoodMs)}`;
  if (failure !== '') return { state: 'failed', text: `The last backup failed: ${failure} ${newest}` };
  if (measured.areLost) return { state: 'failed', text: 'All backups have disappeared from the target' };
  if (hasTarget && lookFailure !== '')
    return { state: 'failed', text: `Cannot list the backups in the target: ${lookFailure}` };
  if (hasTarget && !isKnown && lastGoodMs === 0)
    return { state: 'unknown', text: 'The backups in the target have not been listed yet' };
  if (lastGoodMs > 0 && log.missesObjective(wallMs)) {
    const latest = timeText(log.latestPointMs === 0 ? lastGoodMs : log.latestPointMs);
    const cause = log.problem === '' ? '' : `: ${log.problem.replace(/\.$/, '')}`;
    const objective = `the recovery point objective of ${log.objectiveMs / 1_000} s`;
    return { state: 'late', text: `The latest restore point (${latest}) is older than ${objective}${cause}` };
  }
  const dueMs = measured.dueMs();
  if (dueMs !== null && wallMs > dueMs)
    return { state: 'late', text: `${newest}; the next was due at ${timeText(dueMs)}` };
  if (lastGoodMs > 0) {
    const range =
      restorable === null ? '' : `; any time from ${timeText(restorable.fromMs)} onward can be restored`;
    return { state: 'good', text: newest + range };
  }
  if (!hasTarget) return { state: 'none', text: 'Backups are disabled' };
  return {
    state: 'none',
    text: dueMs === null ? 'No backup has been created' : 'Waiting for the first scheduled backup',
  };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}

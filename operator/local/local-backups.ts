/** Sets up backups for a controller in local mode. */
import { parseRetentionCounts } from '../../core/backup/retention.js';
import { withEncryptionRecipients, parseTarget } from '../../core/backup/target-spec.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import { createBackupAuthorizer } from '../backup/backup-authorizer.js';
import { BackupScheduler } from '../backup/backup-scheduler.js';
import type { ControllerSettingValues } from '../config.js';
import type { Controller } from '../controller.js';
import type { OperatorStats } from '../metrics/operator-stats.js';
import type { SystemTimers } from '../system-timers.js';

/**
 * Starts scheduled backups and replication log archiving for a controller outside Kubernetes, if a backup
 * target is configured. Returns the dependencies that the controller's HTTP backup endpoints need.
 */
export function startLocalBackups(
  controller: Controller,
  values: ControllerSettingValues,
  timers: SystemTimers,
  stats: OperatorStats,
  keys: ClusterKeys,
) {
  const { backups, log } = controller;
  const authorize = createBackupAuthorizer(keys, () => controller.status().workers.map(({ url }) => url));
  const { backupRecipients: recipients } = values;
  const location = parseTarget(values.backupTarget);
  const target = location === null ? null : withEncryptionRecipients(location, recipients);
  const schedule = { cron: values.backupSchedule, keep: parseRetentionCounts(values.backupRetention) };
  stats.backups.hasTarget = target !== null;
  const scheduler =
    target === null ? null : new BackupScheduler({ target, ...schedule }, backups, timers, stats.backups);
  const { logArchiveIntervalMs: everyMs, logArchiveRetentionMs: keepMs } = values;
  log.configure(target === null ? null : { target, everyMs, keepMs });
  scheduler?.start();
  return { authorize, backups, scheduler, target, recipients, log: stats.log };
}

/** Sets up backups for a controller in local mode. */
import { parseKeep } from '../../core/backup/retention.js';
import { encryptedTo, parseTarget } from '../../core/backup/target-spec.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import { backupAuthorizer } from '../backup/backup-authorizer.js';
import { ScheduledBackups } from '../backup/scheduled-backups.js';
import type { ControllerValues } from '../config.js';
import type { Controller } from '../controller.js';
import type { OperatorMeasurements } from '../metrics/operator-measurements.js';
import type { SystemTimers } from '../system-timers.js';

/** Starts the configured backup schedule and log archive, and returns the options of the backup routes. */
export function backupsOf(
  controller: Controller,
  values: ControllerValues,
  timers: SystemTimers,
  measured: OperatorMeasurements,
  keys: ClusterKeys,
) {
  const { backups, log } = controller;
  const authorize = backupAuthorizer(keys, () => controller.status().workers.map(({ url }) => url));
  const { backupRecipients: recipients } = values;
  const place = parseTarget(values.backupTarget);
  const target = place === null ? null : encryptedTo(place, recipients);
  const schedule = { times: values.backupSchedule, keep: parseKeep(values.backupRetention) };
  measured.backups.hasTarget = target !== null;
  const scheduled =
    target === null ? null : new ScheduledBackups({ target, ...schedule }, backups, timers, measured.backups);
  const { logArchiveIntervalMs: everyMs, logArchiveRetentionMs: keepMs } = values;
  log.want(target === null ? null : { target, everyMs, keepMs });
  scheduled?.start();
  return { authorize, backups, scheduled, target, recipients, log: measured.log };
}

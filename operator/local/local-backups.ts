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
  const { backupEncryptTo: recipients } = values;
  const place = parseTarget(values.backupTo);
  const target = place === null ? null : encryptedTo(place, recipients);
  const schedule = { times: values.backupAt, keep: parseKeep(values.backupKeep) };
  measured.backups.hasTarget = target !== null;
  const scheduled =
    target === null ? null : new ScheduledBackups({ target, ...schedule }, backups, timers, measured.backups);
  const { backupLogEveryMs: everyMs, backupLogKeepMs: keepMs } = values;
  log.want(target === null ? null : { target, everyMs, keepMs });
  scheduled?.start();
  return { authorize, backups, scheduled, target, recipients, log: measured.log };
}

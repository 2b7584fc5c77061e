/**
 * Entry point of the pod that serves a backup volume to the workers. See `backup/targets/backup-file-server.ts`.
 *
 * Do not move or rename this file. The operator writes its path into the pod, and during an upgrade or a
 * rollback the pod's image is from a different release than the operator.
 */
import {
  validateClusterKeySettings,
  clusterKeySettings,
} from '../../platform/configuration/shared-settings.js';
import { logSettings } from '../../platform/configuration/observability-settings.js';
import { integerSetting, stringSetting } from '../../platform/configuration/setting.js';
import { listenOnAddress } from '../../platform/listen.js';
import { createLogger, createLogCounts } from '../../platform/logger.js';
import { exitOnUncaughtError, readSettings, stopOnSignals } from '../../platform/process-lifecycle.js';
import { watchKeyFile } from '../../platform/stream/key-file.js';
import { createBackupFileServer } from '../../backup/targets/backup-file-server.js';
import { DirectoryTarget } from '../../backup/targets/directory-target.js';

const settings = {
  folder: stringSetting({
    description: 'directory at which the volume is mounted',
    default: '/backups',
    placeholder: 'DIR',
  }),
  host: stringSetting({ description: 'address to listen on', default: '::', placeholder: 'HOST' }),
  port: integerSetting({
    description: 'HTTP port for the workers',
    default: 7_410,
    range: { min: 0, max: 65_535 },
  }),
  ...clusterKeySettings,
  ...logSettings,
};

const program = {
  name: 'kvorum-volume',
  description: 'Serves a volume to the workers of a cluster as their backup target.',
};

const shutdownDelayMs = 8_000;
const rejectionLogIntervalMs = 10_000;

const { values, warnings } = readSettings(program, settings, validateClusterKeySettings);
const { folder, host, logLevel: level, logFormat: format } = values;
const logger = createLogger({ level, format, fields: { name: 'volume' }, counts: createLogCounts() });
exitOnUncaughtError(logger);
for (const warning of warnings) logger.warn('setting ignored', { warning });
// This process has no metrics endpoint, so it logs its counts.
const rejections = new Map<string, number>();
setInterval(() => {
  for (const [limit, count] of rejections) logger.warn('connections rejected', { limit, count });
  rejections.clear();
}, rejectionLogIntervalMs).unref();
const server = createBackupFileServer(
  new DirectoryTarget(folder),
  watchKeyFile(values.clusterKeyFile, logger),
  (limit) => rejections.set(limit, (rejections.get(limit) ?? 0) + 1),
);
const port = await listenOnAddress(server, host, values.port);
logger.info('serving backup volume', { directory: folder, host, port });
// When the cluster is deleted, this pod terminates with the workers, which still write a final restore point.
stopOnSignals(() => setTimeout(() => process.exit(0), shutdownDelayMs));

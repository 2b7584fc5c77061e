/**
 * Entry point of the pod that serves a backup volume to the workers. See `backup/targets/pvc-server.ts`.
 *
 * Do not move or rename this file. The operator writes its path into the pod, and during an upgrade or a
 * rollback the pod's image is from a different release than the operator.
 */
import { keyProblems, keySettings } from '../../platform/configuration/key-settings.js';
import { logSettings } from '../../platform/configuration/observability-settings.js';
import { integer, text } from '../../platform/configuration/setting.js';
import { listenOn } from '../../platform/listen.js';
import { createLogger, newLogCounts } from '../../platform/logger.js';
import { endOnFailure, readSettings, stopOnSignals } from '../../platform/program.js';
import { watchKeyFile } from '../../platform/stream/key-file.js';
import { createClaimServer } from '../../backup/targets/pvc-server.js';
import { FolderTarget } from '../../backup/targets/directory-target.js';

const settings = {
  folder: text({
    description: 'directory at which the volume is mounted',
    default: '/backups',
    placeholder: 'DIR',
  }),
  host: text({ description: 'address to listen on', default: '::', placeholder: 'HOST' }),
  port: integer({ description: 'HTTP port for the workers', default: 7_410, range: { min: 0, max: 65_535 } }),
  ...keySettings,
  ...logSettings,
};

const program = {
  name: 'kvorum-volume',
  description: 'Serves a volume to the workers of a cluster as their backup target.',
};

const lingerMs = 8_000;

const { values } = readSettings(program, settings, keyProblems);
const { folder, host, logLevel: level, logFormat: format } = values;
const logger = createLogger({ level, format, fields: { name: 'volume' }, counts: newLogCounts() });
endOnFailure(logger);
const server = createClaimServer(new FolderTarget(folder), watchKeyFile(values.clusterKeyFile, logger));
const port = await listenOn(server, host, values.port);
logger.info('the volume is handed out', { folder, host, port });
// When the cluster is deleted, this pod terminates with the workers, which still write a final restore point.
stopOnSignals(() => setTimeout(() => process.exit(0), lingerMs));

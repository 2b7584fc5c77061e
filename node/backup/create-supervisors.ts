/** Creates the components that handle full backups, log archiving and restores on a worker. */
import type { Logger } from '../../platform/logger.js';
import { removePrivateDirectories } from '../../platform/private-directory.js';
import { restartExitCode, errorLogFields } from '../../platform/process-lifecycle.js';
import type { WorkerConfiguration } from '../config.js';
import type { BackupHandlers, Clock, ControllerConnections, KvBackend } from '../ports.js';
import type { LocalStore } from '../storage/open-local-store.js';
import { keyReaderDirectoryPrefix } from './restore/backup-key-reader.js';
import { KeyRestoreSupervisor } from './restore/key-restore-supervisor.js';
import { LocalStoreRestorer } from './restore/store-restorer.js';
import { BackupSupervisor } from './snapshot/backup-supervisor.js';
import type { BackupReplicaSource } from './snapshot/backup-session.js';
import { LogArchiveSupervisor } from './log/log-archive-supervisor.js';

export interface BackupHandlerOptions {
  /** Worker ID. */
  id: string;
  logger: Logger;
  tablePath: string;
  controllers: ControllerConnections;
  worker: () => BackupReplicaSource;
}

/** Creates the handlers for backup and log archive commands. Their child processes exit with the worker. */
export function createBackupHandlers(options: BackupHandlerOptions): BackupHandlers {
  const { id, logger, tablePath, controllers, worker } = options;
  const backups = new BackupSupervisor({
    ...{ worker: id, tablePath, replicas: worker, logger },
    report: (controller, report) => controllers.send(controller, { type: 'backup', report }),
  });
  const log = new LogArchiveSupervisor({
    ...{ worker: id, replicas: worker, logger },
    report: (controller, report) => controllers.send(controller, { type: 'log', report }),
  });
  return {
    handleCommand: (controller, command) => backups.handleCommand(controller, command),
    handleLogCommand: (controller, command) => log.handleCommand(controller, command),
    controllerDisconnected(controller) {
      backups.controllerDisconnected(controller);
      log.controllerDisconnected(controller);
    },
  };
}

/**
 * Creates the component that restores keys from a backup into the running cluster. It writes keys as a client
 * would, but skips authorization, because Kubernetes has already authorized the restore.
 */
export function createKeyRestoreSupervisor(
  { limits, dataDir }: WorkerConfiguration,
  controllers: ControllerConnections,
  store: () => KvBackend,
): KeyRestoreSupervisor {
  // A killed restore leaves its downloads behind.
  removePrivateDirectories(dataDir, keyReaderDirectoryPrefix);
  return new KeyRestoreSupervisor({
    ...{ limits, workDirectory: dataDir, store },
    report: (controller, report) => controllers.send(controller, { type: 'keyRestore', report }),
  });
}

/**
 * Creates the component that restores this worker's database files from a backup. The restored files take
 * effect after a restart. To trigger the restart, the component calls `end` to stop the worker, and then
 * exits the process.
 */
export function createRestorer(
  { id: worker, clusterId, dataDir, limits }: WorkerConfiguration,
  { clock, store, logger, end }: { clock: Clock; store: LocalStore; logger: Logger; end: () => void },
): LocalStoreRestorer {
  const restartWorker = async (reason: string) => {
    logger.info('restarting worker', { reason });
    end();
    await store
      .close()
      .catch((error: unknown) => logger.warn('failed to close local store', errorLogFields(error)));
    process.exit(restartExitCode);
  };
  const restart = (reason: string) => void restartWorker(reason);
  return new LocalStoreRestorer({ worker, clusterId, dataDir, limits, clock, restart });
}

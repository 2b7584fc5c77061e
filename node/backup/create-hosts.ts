/** Sets up this worker's part in full backups, log archiving and restores. */
import type { WorkerReport } from '../../core/protocol/control-message.js';
import type { Logger } from '../../platform/logger.js';
import { againExitCode, describeFailure } from '../../platform/program.js';
import type { WorkerConfiguration } from '../config.js';
import type { Archives, Clock, Store } from '../ports.js';
import type { Store as LocalStore } from '../storage/open-store.js';
import { KeyRestoreHost } from './restore/key-restore-host.js';
import { StoreRestorer } from './restore/store-restorer.js';
import { ArchiveHost } from './snapshot/backup-host.js';
import type { ArchivedReplicas } from './snapshot/backup-session.js';
import { LogHost } from './log/log-archive-host.js';

export interface OwnArchivesOptions {
  /** Worker ID. */
  id: string;
  logger: Logger;
  tablePath: string;
  controllers: { send(controller: string, report: WorkerReport): void };
  worker: () => ArchivedReplicas;
}

/** Creates the handlers for backup and log archive commands. Their child processes exit with the worker. */
export function archivesOf({ id, logger, tablePath, controllers, worker }: OwnArchivesOptions): Archives {
  const backups = new ArchiveHost({
    ...{ worker: id, tablePath, replicas: worker, logger },
    report: (controller, report) => controllers.send(controller, { type: 'backup', report }),
  });
  const log = new LogHost({
    ...{ worker: id, replicas: worker, logger },
    report: (controller, report) => controllers.send(controller, { type: 'log', report }),
  });
  return {
    order: (controller, order) => backups.order(controller, order),
    orderLog: (controller, order) => log.order(controller, order),
    controllerGone(controller) {
      backups.controllerGone(controller);
      log.controllerGone(controller);
    },
  };
}

/**
 * Returns a `KeyRestoreHost`. Its writes take the client path but skip authorization, because Kubernetes has
 * already authorized the restore.
 */
export function keyRestoresOf(
  { limits, dataDir: workFolder }: WorkerConfiguration,
  controllers: { send(controller: string, report: WorkerReport): void },
  store: () => Store,
): KeyRestoreHost {
  return new KeyRestoreHost({
    ...{ limits, workFolder, store },
    report: (controller, report) => controllers.send(controller, { type: 'keyRestore', report }),
  });
}

/**
 * Returns a `StoreRestorer`. When the worker must restart on the restored local store, it calls `end` to stop
 * the worker and exits the process.
 */
export function restorerOf(
  { id: worker, clusterId, dataDir, limits }: WorkerConfiguration,
  { clock, store, logger, end }: { clock: Clock; store: LocalStore; logger: Logger; end: () => void },
): StoreRestorer {
  const startAgain = async (reason: string) => {
    logger.info('the worker starts again', { reason });
    end();
    await store.close().catch((error: unknown) => logger.warn('store not closed', describeFailure(error)));
    process.exit(againExitCode);
  };
  const restart = (reason: string) => void startAgain(reason);
  return new StoreRestorer({ worker, clusterId, dataDir, limits, clock, restart });
}

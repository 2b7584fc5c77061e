/** Sets up this worker's part in full backups and in log archiving. */
import type { WorkerReport } from '../../core/protocol/control-message.js';
import type { Logger } from '../../platform/logger.js';
import type { Archives } from '../ports.js';
import { ArchiveHost } from './archive-host.js';
import type { ArchivedReplicas } from './archive-run.js';
import { LogHost } from './log-host.js';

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

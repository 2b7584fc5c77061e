/** Creates the key restore host for this process's worker. */
import type { WorkerReport } from '../../core/protocol/control-message.js';
import type { WorkerConfiguration } from '../config.js';
import type { Store } from '../ports.js';
import { KeyRestoreHost } from './key-restore-host.js';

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

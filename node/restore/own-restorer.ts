/**
 * Creates the restorer for this process's worker. It exits the process when the worker must restart on
 * another local store.
 */
import { againExitCode, describeFailure } from '../../platform/program.js';
import type { Logger } from '../../platform/logger.js';
import type { Clock } from '../ports.js';
import type { WorkerConfiguration } from '../config.js';
import type { Store } from '../storage/open-store.js';
import { StoreRestorer } from './store-restorer.js';

/** Returns a `StoreRestorer`. `end` is called to stop the worker before the process exits. */
export function restorerOf(
  { id: worker, clusterId, dataDir, limits }: WorkerConfiguration,
  { clock, store, logger, end }: { clock: Clock; store: Store; logger: Logger; end: () => void },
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

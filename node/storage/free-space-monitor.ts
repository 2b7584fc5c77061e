/**
 * Periodically reports the store's free space to the worker, and maintains the reserve file that allows a
 * start on a full disk.
 */
import type { Worker } from '../replica/worker.js';
import { DiskReserve } from './disk-reserve.js';
import { watchDiskSpace } from './disk-space.js';
import type { LocalStore } from './open-local-store.js';

export function monitorFreeSpace(
  directory: string,
  worker: Pick<Worker, 'isIdle' | 'diskMeasured'>,
  store: Pick<LocalStore, 'space'>,
): void {
  const reserve = new DiskReserve(directory);
  watchDiskSpace(
    directory,
    () => worker.isIdle,
    (space) => {
      reserve.ensure(space.freeBytes);
      worker.diskMeasured({ ...space, ...store.space() });
    },
  );
}

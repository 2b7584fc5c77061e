/**
 * Polls the free space of the data directory's disk, several times per second while the worker is writing,
 * because another process may be filling it. It also lists quarantined stores, which could be deleted to free
 * space. The timer does not keep the process alive.
 */
import { statfs } from 'node:fs/promises';
import type { DiskSpace, DatabaseFileUsage } from '../../core/replication/state/disk-pressure.js';
import { msToAlignedTime } from '../../platform/time/aligned-timer.js';
import { listQuarantinedStores } from './quarantine.js';

const pollIntervalMs = 250;
const idlePollIntervalMs = 1_000;

export function watchDiskSpace(
  directory: string,
  isIdle: () => boolean,
  onMeasured: (space: Omit<DiskSpace, keyof DatabaseFileUsage>) => void,
): void {
  const readSpace = async () => {
    // List first, so that space freed by deleting a store is never reported while that store is still listed.
    const quarantined = await listQuarantinedStores(directory);
    const { bavail, blocks, bsize } = await statfs(directory);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize, quarantined: quarantined };
  };
  const measure = async () => {
    // Ignore errors: if the directory is inaccessible, the store's own writes will report it.
    const space = await readSpace().catch(() => null);
    // Call `isIdle` before reporting, because the report itself counts as activity.
    setTimeout(() => void measure(), isIdle() ? msToAlignedTime(idlePollIntervalMs) : pollIntervalMs).unref();
    if (space !== null) onMeasured(space);
  };
  void measure();
}

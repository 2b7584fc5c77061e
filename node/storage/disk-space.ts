/**
 * Polls the free space of the data directory's disk, several times per second while the worker is writing,
 * because another process may be filling it. It also lists quarantined stores, which could be deleted to free
 * space. The timer does not keep the process alive.
 */
import { statfs } from 'node:fs/promises';
import type { DiskSpace, DatabaseFileUsage } from '../../core/replication/state/disk-pressure.js';
import { msToAlignedTime } from '../../platform/time/aligned-timer.js';
import { listQuarantinedStores } from './quarantine.js';

const everyMs = 250;
const idleMs = 1_000;

export function watchDiskSpace(
  folder: string,
  isIdle: () => boolean,
  measured: (space: Omit<DiskSpace, keyof DatabaseFileUsage>) => void,
): void {
  const look = async () => {
    // List first, so that space freed by deleting a store is never reported while that store is still listed.
    const putAside = await listQuarantinedStores(folder);
    const { bavail, blocks, bsize } = await statfs(folder);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize, quarantined: putAside };
  };
  const measure = async () => {
    // Ignore errors: if the directory is inaccessible, the store's own writes will report it.
    const found = await look().catch(() => null);
    // Call `isIdle` before reporting, because the report itself counts as activity.
    setTimeout(() => void measure(), isIdle() ? msToAlignedTime(idleMs) : everyMs).unref();
    if (found !== null) measured(found);
  };
  void measure();
}

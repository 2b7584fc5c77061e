/**
 * Monitors the free space on the disk that holds the worker's data directory. While the worker is writing, it
 * checks several times per second, because another process may be filling the disk.
 *
 * It also lists the quarantined database files, which could be deleted to free space. Finally, it maintains a
 * reserve file, which a worker deletes if it has to start on a full disk.
 */
import { statfs } from 'node:fs/promises';
import { msUntilNextAlignedTick } from '../../platform/time/aligned-timer.js';
import { listQuarantinedStores } from './quarantine.js';
import type { Worker } from '../replica/worker.js';
import { DiskReserve } from './disk-reserve.js';
import type { LocalStore } from './open-local-store.js';

const pollIntervalMs = 250;
const idlePollIntervalMs = 1_000;

/** Starts reporting the free space to the worker. The timer does not keep the process alive. */
export function monitorFreeSpace(
  directory: string,
  worker: Pick<Worker, 'isIdle' | 'diskMeasured'>,
  store: Pick<LocalStore, 'space' | 'checkpointBytes'>,
): void {
  const reserve = new DiskReserve(directory);
  const poll = async () => {
    // Ignore errors: if the directory is inaccessible, the store's own writes will report it.
    const space = await readSpace(directory).catch(() => null);
    // Read `isIdle` before reporting, because the report itself counts as activity.
    const delayMs = worker.isIdle ? msUntilNextAlignedTick(idlePollIntervalMs) : pollIntervalMs;
    setTimeout(() => void poll(), delayMs).unref();
    if (space === null) return;
    const freeBytes = Math.max(0, space.freeBytes - store.checkpointBytes());
    reserve.ensure(freeBytes);
    worker.diskMeasured({ ...space, ...store.space(), freeBytes });
  };
  void poll();
}

async function readSpace(directory: string) {
  // List first, so that space freed by deleting a store is never reported while that store is still listed.
  const quarantined = await listQuarantinedStores(directory);
  const { bavail, blocks, bsize } = await statfs(directory);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize, quarantined };
}

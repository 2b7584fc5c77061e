/**
 * A worker's recent write statistics and disk usage, for the status page and for administrators. They are
 * read on demand.
 */
import { readdir, stat, statfs } from 'node:fs/promises';
import path from 'node:path';
import {
  latencySlotMs,
  type LatencyHistory,
  type LatencySlotCounts,
} from '../../../core/status-snapshot/latency-history.js';

export interface DiskUsage {
  /** Total size of the files in the data directory. */
  usedBytes: number;
  /** Disk space available to unprivileged users. */
  freeBytes: number;
}

export interface WorkerActivityReport {
  worker: string;
  /** Identifies this start of the worker. The counts restart with each boot. */
  bootId: string;
  slotMs: number;
  /**
   * Write counts and latencies, with one element per 5-second interval. They cover the writes that clients
   * sent to this worker, including those that it forwarded to other workers.
   */
  slots: LatencySlotCounts[];
  /** Null if the disk usage could not be read. */
  disk: DiskUsage | null;
}

export interface WorkerActivitySource {
  worker: string;
  bootId: string;
  directory: string;
  latency: LatencyHistory;
  wall: () => number;
}

/**
 * Returns the worker's disk usage and recent write statistics. The statistics are grouped into consecutively
 * numbered 5-second intervals, and `since` is the number of the first interval to return.
 */
export async function readWorkerActivity(
  source: WorkerActivitySource,
  since: number,
): Promise<WorkerActivityReport> {
  const { worker, bootId, directory, latency, wall } = source;
  const slots = latency.from(since, wall());
  return { worker, bootId, slotMs: latencySlotMs, slots, disk: await readDiskUsage(directory) };
}

async function readDiskUsage(directory: string): Promise<DiskUsage | null> {
  try {
    const { bavail, bsize } = await statfs(directory);
    let usedBytes = 0;
    for (const entry of await readdir(directory, { withFileTypes: true })) {
      if (entry.isFile()) usedBytes += (await stat(path.join(directory, entry.name))).size;
    }
    return { usedBytes, freeBytes: bavail * bsize };
  } catch {
    // A file may have been deleted during the scan. The next request tries again.
    return null;
  }
}

/** Divides the memory limit of a worker's container among everything that uses it. */

const mebibyte = 1024 * 1024;

/** The smallest limit for which the shares fit, in bytes. */
export const minMemoryLimit = 512 * mebibyte;
/** The limit that is assumed outside a container, in bytes. */
export const defaultMemoryLimit = 1024 * mebibyte;

/**
 * The shares in MiB, under the minimum and the default limit. Between the two, they are interpolated. Above the
 * default, those with `grows` keep their proportion.
 */
export const memoryShares = {
  requests: { at: [64, 128], grows: true, use: 'Client requests, their responses and unread watch events' },
  streams: { at: [24, 96], grows: true, use: 'Open watch streams, about 8 KiB each' },
  peers: { at: [16, 32], grows: true, use: 'Requests from other workers' },
  values: { at: [16, 32], grows: true, use: 'Large values that wait for a quorum' },
  votes: { at: [16, 40], grows: true, use: 'Values that cross-partition transactions collect' },
  sendQueues: { at: [16, 48], grows: true, use: 'Send queues to other workers' },
  replication: { at: [32, 64], grows: false, use: 'Log entries that are not yet in the table' },
  caches: { at: [20, 80], grows: true, use: 'Row cache and SQLite page caches' },
  connections: { at: [16, 32], grows: false, use: 'Client connections' },
  sockets: { at: [8, 32], grows: false, use: 'Kernel send queues of streams' },
  backups: { at: [128, 128], grows: false, use: 'Backup and log archive processes' },
  youngGeneration: { at: [24, 96], grows: false, use: 'Young generation of the V8 heap' },
  runtime: { at: [132, 216], grows: true, use: 'Node.js, storage threads and uncollected garbage' },
} as const;

/** The size of each share, in bytes. */
export type MemoryPlan = Record<keyof typeof memoryShares, number>;

/** Returns the shares of a limit in bytes. A limit below the minimum gets the shares of the minimum. */
export function planMemory(limit: number): MemoryPlan {
  const position = Math.max(0, Math.min(1, (limit - minMemoryLimit) / (defaultMemoryLimit - minMemoryLimit)));
  const sizes = Object.entries(memoryShares).map(([name, { at, grows }]) => {
    const scale = grows ? Math.max(1, limit / defaultMemoryLimit) : 1;
    return [name, Math.floor(scale * (at[0] + position * (at[1] - at[0]))) * mebibyte];
  });
  return Object.fromEntries(sizes) as MemoryPlan;
}

/** Divides the share for caches. The sizes are in bytes, and are multiples of 1 KiB. */
export function planCaches(limit: number): { rows: number; tableReader: number; tableWriter: number } {
  const fifth = 1024 * Math.floor(planMemory(limit).caches / 5 / 1024);
  return { rows: 2 * fifth, tableReader: fifth, tableWriter: 2 * fifth };
}

/** Uncompressed size at which a backup file is closed. Each of two processes holds up to four copies of a file. */
export const backupFileBytes = planMemory(minMemoryLimit).backups / 16;

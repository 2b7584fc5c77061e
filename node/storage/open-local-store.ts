/**
 * Opens a worker's local store: locks the data directory, recovers the log and table files, and starts their
 * threads. This is the worker's only entry point to the store.
 */
import path from 'node:path';
import type { RecoveredLocalStore } from '../../core/protocol/messages/log-writer-command.js';
import type { DatabaseFileUsage } from '../../core/replication/state/disk-pressure.js';
import { pendingGrowthBytes, tableCheckpointBytes } from './file-growth.js';
import { LogStore, type LogStoreOptions } from './log-store.js';
import { FileLockReporter, describeLockHolders, type LockedFile } from './lock-holders.js';
import type { QuarantineKind } from './quarantine.js';
import { StorageStats } from './storage-stats.js';
import { FileLockedError } from './storage-error.js';
import { LocalStoreDirectory, type LocalStoreIdentity, type StorePaths } from './local-store-directory.js';
import type { WorkerBootIdentity } from './crash-recovery.js';
import { TableStore } from './table-store.js';
import { isWalOversized, walSizeLimitForDisk } from './wal.js';

export interface OpenLocalStoreOptions extends LocalStoreIdentity {
  /**
   * The worker that opens the database files, and the ID of its current process start. If omitted, files that
   * belong to any worker are accepted.
   */
  boot?: WorkerBootIdentity;
  /**
   * Called at most once, when a database file can no longer be read or written. No other callback is called
   * afterwards. The process must exit. On restart, the worker syncs the files to disk before it serves
   * requests.
   */
  onFailure: (error: Error) => void;
  /**
   * Called when another process has locked a database file, and then every ten seconds until it releases the
   * lock.
   */
  onLocked?: (locked: LockedFile) => void;
  /**
   * Called when the scrub, a write or a snapshot finds corruption in the table file. `partition` is the
   * partition with corrupt rows, or null if the structure of the SQLite file itself is corrupt.
   */
  onCorruption: (partition: number | null) => void;
  /** Schedules `run` once, at the end of this event loop iteration. Defaults to `queueMicrotask`. */
  endOfTurn?: (run: () => void) => void;
  /**
   * Schedules `run` after all other work of the current event loop iteration. Used for log commits, which can
   * be slow. Defaults to `endOfTurn`.
   */
  afterTurn?: (run: () => void) => void;
  /**
   * Rate of the background integrity check (scrub) of the table file, in rows per second. 0 disables the
   * check. The default depends on the size of the table.
   */
  scrubRowsPerSecond?: number;
  /** How long space in a file must be unused before it is returned to the disk. Defaults to 15 seconds. */
  vacuumDelayMs?: number;
  /** Target size of the log's WAL. The default depends on the size of the disk. */
  walBytes?: number;
  /** Decides on which thread the log is written. The default adapts to the disk's latency. */
  commitStrategy?: LogStoreOptions['commitStrategy'];
}

/** An open local store. */
export interface LocalStore {
  recovered: RecoveredLocalStore;
  log: LogStore;
  table: TableStore;
  stats: StorageStats;
  /** Paths of the log and table files. */
  paths: StorePaths;
  /** Returns the free and used space inside the files. */
  space: () => DatabaseFileUsage;
  /** Returns the disk space that is needed to checkpoint the WALs of both files, in bytes. */
  checkpointBytes: () => number;
  /** Returns whether `close` has been called. */
  isClosed: () => boolean;
  /**
   * Writes all submitted data, records a clean shutdown and unlocks the directory. Repeated calls return the
   * same promise.
   *
   * @throws StorageError if a write fails, for example on a full disk. The directory is still unlocked, and
   *   the next start recovers as after a crash.
   */
  close(): Promise<void>;
}

/**
 * Fraction of its size limit at which the log file's SQLite WAL is checkpointed. It is well below 1 because
 * the WAL keeps growing while a checkpoint runs.
 */
const targetWalShare = 1 / 4;
/** Several times the interval at which entries are applied, so that steady load reuses the space first. */
export const defaultVacuumDelayMs = 15_000;
/** Delay between attempts to open files that another process has locked. */
const lockRetryMs = 500;

/**
 * Opens the local store in `directory`, and creates it if necessary. Waits for as long as another process has
 * locked one of the database files.
 *
 * @throws DataDirectoryLockedError if another process has locked the directory.
 * @throws DataLossError if the files have lost data. Call `quarantineLocalStore`, then open again with a new ID.
 * @throws StoreIdentityMismatchError if the files belong to another cluster, another worker or an unsupported release.
 * @throws StorageError if the files cannot be read or synced. The worker must not start.
 */
export async function openLocalStore(directory: string, options: OpenLocalStoreOptions): Promise<LocalStore> {
  const lockReporter = new FileLockReporter((locked) => options.onLocked?.(locked));
  for (;;) {
    try {
      return await openOnce(directory, options, lockReporter.report);
    } catch (error) {
      if (!(error instanceof FileLockedError)) throw error;
      // Ask the operating system which of the two files is locked.
      const [log, table] = [path.join(directory, 'log.db'), path.join(directory, 'table.db')];
      lockReporter.report([log, table].find((file) => describeLockHolders(file) !== '') ?? log, 'written');
      await new Promise((resolve) => setTimeout(resolve, lockRetryMs));
    }
  }
}

async function openOnce(
  directory: string,
  options: OpenLocalStoreOptions,
  reportLock: FileLockReporter['report'],
): Promise<LocalStore> {
  const storeDirectory = new LocalStoreDirectory(directory);
  let log: LogStore | null = null;
  let failed = false;
  const onFailure = (error: Error) => {
    if (!failed) options.onFailure(error);
    failed = true;
  };
  try {
    storeDirectory.ensureFiles(options);
    const { endOfTurn = queueMicrotask, afterTurn = endOfTurn } = options;
    const { paths } = storeDirectory;
    const stats = new StorageStats();
    const { walBytes = walSizeLimitForDisk(directory) * targetWalShare } = options;
    const onLocked: typeof reportLock = (file, reason) => {
      if (reason === 'written') stats.set('locked', stats.get('locked') + 1);
      reportLock(file, reason);
    };
    const shared = {
      stats,
      onFailure,
      onLocked,
      vacuumDelayMs: options.vacuumDelayMs ?? defaultVacuumDelayMs,
    };
    const opened = LogStore.open({ ...options, ...shared, paths, afterTurn, walBytes });
    log = opened.log;
    // Open the table last: it can report corruption at once, and the caller must have the store by then.
    await log.waitForThreads();
    const table = await TableStore.open({ ...options, ...shared, path: paths.table, endOfTurn });
    let closing: Promise<void> | null = null;
    const close = () => (closing ??= closeStore(storeDirectory, opened.log, table));
    const space = () => ({ ...fileUsage(opened.log, table), isWalOversized: isWalOversized(paths.table) });
    const checkpointBytes = () => pendingGrowth(paths, opened.log, table);
    const isClosed = () => closing !== null;
    return { recovered: opened.recovered, log, table, stats, paths, space, checkpointBytes, isClosed, close };
  } catch (error) {
    failed = true;
    await log?.close(false);
    storeDirectory.release();
    throw error;
  }
}

function fileUsage({ fileSpace, spaceSampler }: LogStore, table: TableStore): DatabaseFileUsage {
  const { freeBytes, usedBytes } = fileSpace;
  return {
    emptyInTableBytes: table.emptyBytes,
    emptyInLogBytes: freeBytes,
    keptInLogBytes: usedBytes,
    logSpace: spaceSampler.sample(),
  };
}

function pendingGrowth(paths: StorePaths, { fileSpace }: LogStore, table: TableStore): number {
  // This omits SQLite's page overhead of about 1%, which the disk reserve covers.
  const logBytes = fileSpace.freeBytes + fileSpace.usedBytes;
  return pendingGrowthBytes(paths.log, logBytes) + tableCheckpointBytes(paths.table, table.sizeBytes);
}

async function closeStore(directory: LocalStoreDirectory, log: LogStore, table: TableStore): Promise<void> {
  let cleanly = false;
  try {
    await table.close();
    cleanly = true;
  } finally {
    // Close the log last, so that it records a clean shutdown only if the table closed successfully.
    await log.close(cleanly).finally(() => directory.release());
  }
}

/**
 * Quarantines the files of a store that has lost data, so that an administrator can inspect them. The next
 * `openLocalStore` creates a new store.
 *
 * @returns The new paths of the files.
 * @throws DataDirectoryLockedError, or StoreIdentityMismatchError if the store belongs to another worker or cluster.
 */
export function quarantineLocalStore(
  directory: string,
  clusterId: string,
  worker: string,
  kind: QuarantineKind = 'disowned',
): string[] {
  using storeDirectory = new LocalStoreDirectory(directory);
  storeDirectory.assertOwner(clusterId, worker);
  return storeDirectory.quarantine(kind);
}

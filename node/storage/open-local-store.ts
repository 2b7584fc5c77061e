/**
 * Opens a worker's local store: locks the data directory, recovers the log and table files, and starts their
 * threads. This is the worker's only entry point to the store.
 */
import path from 'node:path';
import type { Limits } from '../../core/limits.js';
import type { RecoveredLocalStore } from '../../core/protocol/messages/log-command.js';
import type { DatabaseFileUsage } from '../../core/replication/state/disk-pressure.js';
import type { StorePaths } from './log/log-messages.js';
import { LogStore, type LogStoreOptions } from './log-store.js';
import { FileLockReporter, describeLockHolders, type LockedFile } from './lock-holders.js';
import type { QuarantineKind } from './quarantine.js';
import { StorageStats } from './storage-stats.js';
import { FileLockedError } from './storage-error.js';
import { LocalStoreDirectory } from './local-store-directory.js';
import type { StartingBoot } from './crash-recovery.js';
import { rebuildTableFile } from './table/table-vacuum.js';
import { TableStore } from './table-store.js';
import { walSizeLimitForDisk } from './wal-size.js';

export interface OpenLocalStoreOptions {
  clusterId: string;
  /** Random hexadecimal ID for the store, used only if the directory has no store yet. */
  newStoreId: string;
  /** The worker that opens the store, and its boot. If omitted, a store with any owner is accepted. */
  run?: StartingBoot;
  limits: Limits;
  /**
   * Called at most once, when a file can no longer be read or written. No further callbacks follow. The
   * process must exit, and its next start syncs the files before it responds to anything.
   */
  onFailure: (error: Error) => void;
  /** Called when another process has locked a file, and again every ten seconds while that lasts. */
  onHeld?: (held: LockedFile) => void;
  /**
   * Called when the scrub finds corrupt rows in a partition, or with null if the file's structure is corrupt.
   */
  onCorruption: (partition: number | null) => void;
  /** Schedules `run` once, at the end of this event loop iteration. Defaults to `queueMicrotask`. */
  endOfTurn?: (run: () => void) => void;
  /** Like `endOfTurn`, but for slow work that must run after everything else. Defaults to `endOfTurn`. */
  afterTurn?: (run: () => void) => void;
  /**
   * Rows per second that the background scrub verifies. 0 disables it. The default depends on the table size.
   */
  scrubRowsPerSecond?: number;
  /** How long space in the table must be unused before it is returned to the disk. Defaults to one minute. */
  emptyForMs?: number;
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
  measured: StorageStats;
  /** Paths of the log and table files. */
  paths: StorePaths;
  /** Returns the free and used space inside the files. */
  space: () => DatabaseFileUsage;
  /**
   * Writes all submitted data, records a clean shutdown and unlocks the directory. Repeated calls return the
   * same promise.
   *
   * @throws StorageError if a write fails, for example on a full disk. The directory is still unlocked, and
   *   the next start recovers as after a crash.
   */
  close(): Promise<void>;
}

/** Target size of the log's WAL as a share of its limit. It grows several times larger if checkpoints lag. */
const walShareWanted = 1 / 4;
/** Delay between attempts to open files that another process has locked. */
const lockedRestMs = 500;

/**
 * Opens the local store in `folder`, and creates it if necessary. Waits for as long as another process has
 * locked one of the database files.
 *
 * @throws DataDirectoryLockedError if another process has locked the directory.
 * @throws DataLossError if the files have lost data. Call `quarantineLocalStore`, then open again with a new ID.
 * @throws ForeignStoreError if the files belong to another cluster, another worker or an unsupported release.
 * @throws StorageError if the files cannot be read or synced. The worker must not start.
 */
export async function openLocalStore(folder: string, options: OpenLocalStoreOptions): Promise<LocalStore> {
  const notes = new FileLockReporter((held) => options.onHeld?.(held));
  for (;;) {
    try {
      return await openOnce(folder, options, notes.found);
    } catch (error) {
      if (!(error instanceof FileLockedError)) throw error;
      // Ask the operating system which of the two files is locked.
      const files = ['log.db', 'table.db'].map((name) => path.join(folder, name));
      notes.found(
        files.find((file) => describeLockHolders(file) !== '') ?? path.join(folder, 'log.db'),
        'written',
      );
      await new Promise((resolve) => setTimeout(resolve, lockedRestMs));
    }
  }
}

async function openOnce(
  folder: string,
  options: OpenLocalStoreOptions,
  tell: FileLockReporter['found'],
): Promise<LocalStore> {
  const held = new LocalStoreDirectory(folder);
  let log: LogStore | null = null;
  let failed = false;
  const onFailure = (error: Error) => {
    if (!failed) options.onFailure(error);
    failed = true;
  };
  try {
    held.ensureFiles(options);
    const { endOfTurn = queueMicrotask, afterTurn = endOfTurn } = options;
    const { paths } = held;
    const measured = new StorageStats();
    const { walBytes = walSizeLimitForDisk(folder) * walShareWanted } = options;
    const onHeld: typeof tell = (file, heldFor) => {
      if (heldFor === 'written') measured.set('locked', measured.get('locked') + 1);
      tell(file, heldFor);
    };
    const told = { measured, onFailure, onHeld };
    const opened = LogStore.open({ ...options, ...told, paths, afterTurn, walBytes });
    log = opened.log;
    rebuildTableFile(paths.table);
    const table = await TableStore.open({ ...options, ...told, path: paths.table, endOfTurn });
    const { recovered } = opened;
    let closing: Promise<void> | null = null;
    const close = () => (closing ??= closeStore(held, opened.log, table));
    const space = () => spaceIn(opened.log, table);
    return { recovered, log, table, measured, paths, space, close };
  } catch (error) {
    failed = true;
    await log?.close(false);
    held.release();
    throw error;
  }
}

function spaceIn({ fileSpace }: LogStore, table: TableStore): DatabaseFileUsage {
  const { emptyBytes, keptBytes } = fileSpace;
  return { emptyInTableBytes: table.emptyBytes, emptyInLogBytes: emptyBytes, keptInLogBytes: keptBytes };
}

async function closeStore(held: LocalStoreDirectory, log: LogStore, table: TableStore): Promise<void> {
  let cleanly = false;
  try {
    await table.close();
    cleanly = true;
  } finally {
    // Close the log last, so that it records a clean shutdown only if the table closed successfully.
    await log.close(cleanly).finally(() => held.release());
  }
}

/**
 * Quarantines the files of a store that has lost data, so that an administrator can inspect them. The next
 * `openLocalStore` creates a new store.
 *
 * @returns The new paths of the files.
 * @throws DataDirectoryLockedError, or ForeignStoreError if the store belongs to another worker or cluster.
 */
export function quarantineLocalStore(
  folder: string,
  clusterId: string,
  worker: string,
  word: QuarantineKind = 'disowned',
): string[] {
  const held = new LocalStoreDirectory(folder);
  try {
    held.refuseOthers(clusterId, worker);
    return held.putAside(word);
  } finally {
    held.release();
  }
}

/**
 * Opens a worker's local store: locks the data directory, recovers the log and table files, and starts their
 * threads. This is the worker's only entry point to the store.
 */
import path from 'node:path';
import type { Limits } from '../../core/limits.js';
import type { RecoveredStore } from '../../core/protocol/log-command.js';
import type { SpaceInFiles } from '../../core/replication/state/disk-pressure.js';
import type { StorePaths } from './log/log-messages.js';
import { LogStore } from './log-store.js';
import type { LogStoreOptions } from './log-store.js';
import { LockNotes, lockHolders } from './lock-holders.js';
import type { HeldFile } from './lock-holders.js';
import type { AsideWord } from './put-aside.js';
import { StorageMeasurements } from './storage-measurements.js';
import { FileLocked } from './storage-error.js';
import { StoreFolder } from './store-folder.js';
import type { BeginningRun } from './store-recovery.js';
import { makeAnew } from './table/table-room.js';
import { TableStore } from './table-store.js';
import { walBytesOn } from './wal-size.js';

export interface OpenStoreOptions {
  clusterId: string;
  /** Random hexadecimal ID for the store, used only if the directory has no store yet. */
  newStoreId: string;
  /** The worker that opens the store, and its boot. If omitted, a store with any owner is accepted. */
  run?: BeginningRun;
  limits: Limits;
  /**
   * Called at most once, when a file can no longer be read or written. No further callbacks follow. The
   * process must exit, and its next start syncs the files before it responds to anything.
   */
  onFailure: (error: Error) => void;
  /** Called when another process has locked a file, and again every ten seconds while that lasts. */
  onHeld?: (held: HeldFile) => void;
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
export interface Store {
  recovered: RecoveredStore;
  log: LogStore;
  table: TableStore;
  measured: StorageMeasurements;
  /** Paths of the log and table files. */
  paths: StorePaths;
  /** Returns the free and used space inside the files. */
  space: () => SpaceInFiles;
  /**
   * Writes all submitted data, records a clean shutdown and unlocks the directory. Repeated calls return the
   * same promise.
   *
   * @throws StorageFailure if a write fails, for example on a full disk. The directory is still unlocked, and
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
 * @throws StoreLocked if another process has locked the directory.
 * @throws StoreLostData if the files have lost data. Call `putStoreAside`, then open again with a new ID.
 * @throws ForeignStore if the files belong to another cluster, another worker or an unsupported release.
 * @throws StorageFailure if the files cannot be read or synced. The worker must not start.
 */
export async function openStore(folder: string, options: OpenStoreOptions): Promise<Store> {
  const notes = new LockNotes((held) => options.onHeld?.(held));
  for (;;) {
    try {
      return await openOnce(folder, options, notes.found);
    } catch (error) {
      if (!(error instanceof FileLocked)) throw error;
      // Ask the operating system which of the two files is locked.
      const files = ['log.db', 'table.db'].map((name) => path.join(folder, name));
      notes.found(files.find((file) => lockHolders(file) !== '') ?? path.join(folder, 'log.db'), 'written');
      await new Promise((resolve) => setTimeout(resolve, lockedRestMs));
    }
  }
}

async function openOnce(folder: string, options: OpenStoreOptions, tell: LockNotes['found']): Promise<Store> {
  const held = new StoreFolder(folder);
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
    const measured = new StorageMeasurements();
    const { walBytes = walBytesOn(folder) * walShareWanted } = options;
    const onHeld: typeof tell = (file, heldFor) => {
      if (heldFor === 'written') measured.set('locked', measured.get('locked') + 1);
      tell(file, heldFor);
    };
    const told = { measured, onFailure, onHeld };
    const opened = LogStore.open({ ...options, ...told, paths, afterTurn, walBytes });
    log = opened.log;
    makeAnew(paths.table);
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

function spaceIn({ fileSpace }: LogStore, table: TableStore): SpaceInFiles {
  const { emptyBytes, keptBytes } = fileSpace;
  return { emptyInTableBytes: table.emptyBytes, emptyInLogBytes: emptyBytes, keptInLogBytes: keptBytes };
}

async function closeStore(held: StoreFolder, log: LogStore, table: TableStore): Promise<void> {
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
 * `openStore` creates a new store.
 *
 * @returns The new paths of the files.
 * @throws StoreLocked, or ForeignStore if the store belongs to another worker or cluster.
 */
export function putStoreAside(
  folder: string,
  clusterId: string,
  worker: string,
  word: AsideWord = 'disowned',
): string[] {
  const held = new StoreFolder(folder);
  try {
    held.refuseOthers(clusterId, worker);
    return held.putAside(word);
  } finally {
    held.release();
  }
}

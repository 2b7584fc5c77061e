/**
 * Opens a worker's store: takes the folder, recovers the two files, starts their threads. The only door to
 * this folder for the program.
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
  /** Random hexadecimal; becomes the store's id if the folder holds none yet. */
  newStoreId: string;
  /** The worker that opens the store, and its run. Without it, anybody's store is opened. */
  run?: BeginningRun;
  limits: Limits;
  /**
   * A file cannot be written or read any more. Called at most once; nothing is answered after it. The process
   * must end: its next start makes durable what there is before it answers.
   */
  onFailure: (error: Error) => void;
  /** Another process is in the way; told again every ten seconds. */
  onHeld?: (held: HeldFile) => void;
  /**
   * Corruption found by the scrub in the rows of a partition; null if it is in the table file's own
   * structure.
   */
  onCorruption: (partition: number | null) => void;
  /** Runs a function once at the end of this turn of the event loop; at the end of this task if left out. */
  endOfTurn?: (run: () => void) => void;
  /** The same, for what may take a moment: when all else of this turn is done. */
  afterTurn?: (run: () => void) => void;
  /** Rows of the table proved in a second, in the background; 0 for none, by its size if left out. */
  scrubRowsPerSecond?: number;
  /** How long room in the table has been empty before the disk gets it back; a minute if left out. */
  emptyForMs?: number;
  /** Size that the log's write-ahead log is kept near; by the size of the disk if left out. */
  walBytes?: number;
  /** Where the log's transactions are written; by what the disk takes if left out. */
  commitStrategy?: LogStoreOptions['commitStrategy'];
}

export interface Store {
  recovered: RecoveredStore;
  log: LogStore;
  table: TableStore;
  measured: StorageMeasurements;
  /** Of its files. */
  paths: StorePaths;
  /** Inside its files. */
  space: () => SpaceInFiles;
  /**
   * Writes what was handed in, marks the end as clean and frees the folder. Rejects with StorageFailure if
   * something could not be written (a full disk): the folder is free all the same, and the next start is that
   * of an unclean end. Asked for again it answers the same.
   */
  close(): Promise<void>;
}

/** Of what a write-ahead log may keep: the log's grows to several times this while a checkpoint is behind. */
const walShareWanted = 1 / 4;
/** After a try to open files that another process has locked. */
const lockedRestMs = 500;

/**
 * Waits for as long as another process has locked one of the files.
 *
 * @throws StoreLocked if another process has the folder
 * @throws StoreLostData if the files hold less than they should: call `putStoreAside`, then open again with a
 * new id
 * @throws ForeignStore if the files are of another cluster, another worker or an unsupported release
 * @throws StorageFailure if they cannot be read or made durable: the worker stays down
 */
export async function openStore(folder: string, options: OpenStoreOptions): Promise<Store> {
  const notes = new LockNotes((held) => options.onHeld?.(held));
  for (;;) {
    try {
      return await openOnce(folder, options, notes.found);
    } catch (error) {
      if (!(error instanceof FileLocked)) throw error;
      // Which of the two it was, the system tells.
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
    // The log says last that all ended well, and does not if the table did not.
    await log.close(cleanly).finally(() => held.release());
  }
}

/**
 * Puts the files of a store that lost something aside, where a person can look at them; the next `openStore`
 * begins a new one. Answers the new names. @throws StoreLocked, or ForeignStore if it is not this worker's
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

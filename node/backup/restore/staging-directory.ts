/**
 * Manages the staging directory, in which a worker's database files are rebuilt from a backup before they
 * replace its empty ones. The marker files are written atomically.
 *
 *   restored/order.json    the restore in progress and its source backup
 *   restored/log.db …      the database files as restored so far
 *   restored/whole.json    their store ID, written when they are complete
 *   restored/take          the ring configuration uses these files, so the next start installs them
 *   restored-ID/…          complete files that a later restore command superseded
 *
 * Complete files are retained until the worker has a ring configuration. One controller may already have
 * written a configuration that uses them, while another controller, unaware of it, commands a new restore.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { readJsonFile } from '../../../platform/data-directory.js';
import {
  isSameRestoreCommand,
  type RestoreSourceBackup,
  type RestoreCommand,
} from '../../../core/backup/restore-message.js';
import { syncPath, replaceFile } from '../../../platform/file-sync.js';
import { LocalStoreDirectory } from '../../storage/local-store-directory.js';

export interface StartedRestore {
  /** A `RestoreSpec` as JSON. */
  wanted: string;
  order: RestoreCommand;
  found: RestoreSourceBackup;
}

const databases = ['table.db', 'log.db'] as const;
const name = 'restored';

export class RestoreStagingDirectory {
  readonly directory: string;

  constructor(private readonly dataDir: string) {
    this.directory = path.join(dataDir, name);
  }

  /** Returns the restore that is recorded in the staging directory, or null if there is none to resume. */
  readStarted(): StartedRestore | null {
    return readJsonFile(path.join(this.directory, 'order.json')) as StartedRestore | null;
  }

  /**
   * The store ID of the database files in the staging directory, or '' if they are not completely restored
   * yet.
   */
  get storeId(): string {
    return readStoreId(this.directory);
  }

  /** The store IDs of all completely restored sets of database files, including superseded ones. */
  get completeStoreIds(): string[] {
    return this.listDirectories()
      .map(readStoreId)
      .filter((id) => id !== '');
  }

  /**
   * Prepares the staging directory, into which a backup is restored. Does nothing if the same restore is
   * already in progress. If the directory contains an earlier restore, those files are deleted if unfinished,
   * or moved to another directory if finished.
   */
  begin(started: StartedRestore): void {
    const before = this.readStarted();
    if (before !== null && isSame(before, started)) return;
    const { storeId } = this;
    if (storeId === '') rmSync(this.directory, { recursive: true, force: true });
    else renameSync(this.directory, `${this.directory}-${storeId}`);
    mkdirSync(this.directory, { recursive: true });
    writeAtomically(this.directory, 'order.json', JSON.stringify(started));
  }

  complete(storeId: string): void {
    writeAtomically(this.directory, 'whole.json', JSON.stringify({ storeId }));
  }

  /**
   * Selects a set of database files restored from a backup to replace the worker's current files at the next
   * start. `storeId` identifies the set, and must be one of `completeStoreIds`.
   */
  markForInstall(storeId: string): void {
    const directory = this.listDirectories().find((one) => readStoreId(one) === storeId);
    if (directory !== undefined) writeAtomically(directory, 'take', '');
  }

  /** Deletes all database files that were restored from a backup into staging directories. */
  deleteAll(): void {
    for (const directory of this.listDirectories()) rmSync(directory, { recursive: true, force: true });
  }

  /**
   * Installs database files that were restored from a backup, if `markForInstall` has selected any. Called at
   * startup. The worker's existing, empty files are set aside, and the restored files are moved into the data
   * directory. If this is interrupted, the next startup completes it.
   *
   * @returns False if no files were selected.
   * @throws `DataDirectoryLockedError` if the data directory is in use.
   * @throws `StoreIdentityMismatchError` if the data directory belongs to another worker.
   */
  installMarked(clusterId: string, worker: string): boolean {
    const directory = this.listDirectories().find((one) => existsSync(path.join(one, 'take')));
    if (directory === undefined) return false;
    const dataDirectory = new LocalStoreDirectory(this.dataDir);
    try {
      for (const database of databases) {
        const file = path.join(directory, database);
        if (!existsSync(file)) continue;
        // The table is moved first. While it is still here, the files in the data directory belong to the
        // empty local store.
        if (database === 'table.db') {
          dataDirectory.assertOwner(clusterId, worker);
          dataDirectory.quarantine('disowned');
        }
        renameSync(file, path.join(this.dataDir, database));
        syncPath(this.dataDir);
      }
    } finally {
      dataDirectory.release();
    }
    this.deleteAll();
    return true;
  }

  private listDirectories(): string[] {
    if (!existsSync(this.dataDir)) return [];
    const found = readdirSync(this.dataDir).filter((entry) => entry === name || entry.startsWith(`${name}-`));
    return found.map((entry) => path.join(this.dataDir, entry));
  }
}

function readStoreId(directory: string): string {
  const marker = readJsonFile(path.join(directory, 'whole.json'));
  return typeof marker?.storeId === 'string' ? marker.storeId : '';
}

function writeAtomically(directory: string, file: string, text: string): void {
  replaceFile(path.join(directory, file), text);
  syncPath(directory);
}

function isSame(one: StartedRestore, other: StartedRestore): boolean {
  const hasSameSource = one.wanted === other.wanted && one.order.folder === other.order.folder;
  return hasSameSource && isSameRestoreCommand(one.order, other.order);
}

/**
 * Manages the subdirectory of the data directory in which a local store is restored from a backup, and swaps
 * that store in for the empty one. The marker files are written atomically.
 *
 *   restored/order.json    the restore in progress and its source backup
 *   restored/log.db …      the local store as restored so far
 *   restored/whole.json    its ID, written when it is complete
 *   restored/take          the ring lists it, so the next boot swaps it in
 *   restored-ID/…          a complete local store that a later command superseded
 *
 * A local store that was reported as complete may already be in a ring that this worker has not received,
 * while another controller that does not know that ring either commands a new restore. Complete local stores
 * are therefore retained until the worker has a ring.
 */
import { writeFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import {
  isSameRestoreCommand,
  type FoundBackup,
  type RestoreCommand,
} from '../../../core/backup/restore-message.js';
import { syncPath } from '../../../platform/file-sync.js';
import { LocalStoreDirectory } from '../../storage/local-store-directory.js';

export interface StartedRestore {
  /** A `RestoreSpec` as JSON. */
  wanted: string;
  order: RestoreCommand;
  found: FoundBackup;
}

const databases = ['table.db', 'log.db'] as const;
const name = 'restored';

export class RestoreStagingDirectory {
  readonly directory: string;

  constructor(private readonly dataDir: string) {
    this.directory = path.join(dataDir, name);
  }

  /** Returns the restore that was started, or null if there is none that can be resumed. */
  readStarted(): StartedRestore | null {
    return readJson(this.directory, 'order.json') as StartedRestore | null;
  }

  /** The ID of the restored local store, or '' until it is complete. */
  get storeId(): string {
    return readStoreId(this.directory);
  }

  /** The IDs of all complete local stores. */
  get completeStoreIds(): string[] {
    return this.listDirectories()
      .map(readStoreId)
      .filter((id) => id !== '');
  }

  /**
   * Prepares the staging directory for a restore, unless the same restore is already in progress. The files
   * of a different, earlier restore are deleted if they are incomplete, and moved aside otherwise.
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
   * Marks a restored local store to replace the current one when the worker next starts. `storeId` must be
   * one of `completeStoreIds`.
   */
  markForInstall(storeId: string): void {
    const directory = this.listDirectories().find((one) => readStoreId(one) === storeId);
    if (directory !== undefined) writeAtomically(directory, 'take', '');
  }

  get exists(): boolean {
    return this.listDirectories().length > 0;
  }

  /** Deletes all restored local stores. */
  deleteAll(): void {
    for (const directory of this.listDirectories()) rmSync(directory, { recursive: true, force: true });
  }

  /**
   * At startup, moves the restored database files selected by `markForInstall` into the data directory, and
   * quarantines the empty ones that were there. If this is interrupted, the next startup completes it.
   *
   * @returns Whether a restored local store had been marked.
   * @throws `DataDirectoryLockedError` or `ForeignStoreError` if the data directory is in use or belongs to
   *   another worker.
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
  const marker = readJson(directory, 'whole.json') as { storeId?: unknown } | null;
  return typeof marker?.storeId === 'string' ? marker.storeId : '';
}

/** Reads a JSON file. Returns null if it is missing or malformed. */
function readJson(directory: string, file: string): unknown {
  try {
    return JSON.parse(readFileSync(path.join(directory, file), 'utf8'));
  } catch {
    return null;
  }
}

function writeAtomically(directory: string, file: string, text: string): void {
  const target = path.join(directory, file);
  writeFileSync(`${target}.new`, text, { flush: true });
  renameSync(`${target}.new`, target);
  syncPath(directory);
}

function isSame(one: StartedRestore, other: StartedRestore): boolean {
  const hasSameSource = one.wanted === other.wanted && one.order.folder === other.order.folder;
  return hasSameSource && isSameRestoreCommand(one.order, other.order);
}

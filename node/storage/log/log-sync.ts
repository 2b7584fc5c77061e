/**
 * Makes a connection's commits to the log durable by calling `fdatasync(2)` on its WAL.
 *
 * With `synchronous = FULL`, SQLite would use `fsync`, which also persists the modification time. A
 * journaling file system such as ext4 then commits its journal after almost every transaction, which adds
 * writes, another disk flush and most of the latency. The connection therefore uses NORMAL, which omits only
 * this sync: SQLite still syncs the WAL when it resets it and before a checkpoint.
 */
import { closeSync, fdatasyncSync, openSync, realpathSync } from 'node:fs';
import path from 'node:path';
import type Database from 'better-sqlite3';
import { syncPath } from '../../../platform/file-sync.js';

export class LogSync {
  /** File descriptor of the WAL, opened lazily because the WAL exists only after the first transaction. */
  private file: number | null = null;

  constructor(private readonly database: Database.Database) {
    database.pragma('synchronous = NORMAL');
  }

  /** Makes all committed transactions durable. @throws The file system's error if the disk fails. */
  sync(): void {
    if (this.database.memory) return;
    this.file ??= openWal(this.database);
    fdatasyncSync(this.file);
  }

  close(): void {
    if (this.file !== null) closeSync(this.file);
    this.file = null;
  }
}

/** Syncs the WAL once, for callers without a `LogSync`. @throws The file system's error if the disk fails. */
export function syncWal(database: Database.Database): void {
  const file = openWal(database);
  try {
    fdatasyncSync(file);
  } finally {
    closeSync(file);
  }
}

function openWal(database: Database.Database): number {
  // If the log is a symbolic link, SQLite puts the WAL next to the link's target.
  const name = `${realpathSync(database.name)}-wal`;
  // Sync the directory, because the WAL file may be new.
  syncPath(path.dirname(name));
  return openSync(name, 'r+');
}

/** Limits the size that a WAL file retains. By default, SQLite would keep it at its largest size forever. */
import { existsSync, statfsSync } from 'node:fs';
import path from 'node:path';
import type Database from 'better-sqlite3';

const maxLimitBytes = 64 * 1024 * 1024;
/** Share of the disk, about a third of the reserve that new values must leave free. */
const diskShare = 1 / 64;

export function walSizeLimitForDisk(directory: string): number {
  const { blocks, bsize } = statfsSync(directory);
  return Math.floor(Math.min(maxLimitBytes, blocks * bsize * diskShare));
}

/** Sets the size to which SQLite truncates the WAL when it resets it. */
export function setWalSizeLimit(database: Database.Database): void {
  const directory = path.dirname(database.name);
  const limitBytes =
    database.memory || !existsSync(directory) ? maxLimitBytes : walSizeLimitForDisk(directory);
  database.pragma(`journal_size_limit = ${limitBytes}`);
}

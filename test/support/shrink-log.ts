/** Shrinks a log file synchronously, without the writer thread that a worker uses. */
import type Database from 'better-sqlite3';
import type { LogFile } from '../../node/storage/log/log-file.js';
import { LogTables } from '../../node/storage/log/log-tables.js';

/** Removes all free blocks from `log`, which is stored in `database`, in one transaction. */
export function shrinkLog({ slots }: LogFile, database: Database.Database): void {
  const plan = slots.planShrink(Infinity, Infinity);
  if (plan !== null && new LogTables(database).shrink(plan) === 'done') slots.shrunk(plan);
}

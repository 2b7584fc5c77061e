/** Identifies a worker's database files without SQLite, because even a read-only connection rewrites the WAL index. */
import { closeSync, openSync, readSync } from 'node:fs';

/** SQLite `application_id` of the log and table files: 'KVlg' and 'KVtb'. */
export const sqliteApplicationIds = { log: 0x4b566c67, table: 0x4b567462 } as const;

/** Schema versions of the log and table files in the oldest supported data format. */
export const oldestSchemas = { log: 6, table: 5 } as const;

/** Returns whether `file` is a log or table file that predates the oldest supported data format. */
export function isObsoleteStoreFile(file: string): boolean {
  const header = readSqliteHeader(file);
  return (['log', 'table'] as const).some(
    (kind) => header?.applicationId === sqliteApplicationIds[kind] && header.schema < oldestSchemas[kind],
  );
}

/** Returns a file's `user_version` and `application_id`, or null if it is missing or unreadable. */
function readSqliteHeader(file: string): { schema: number; applicationId: number } | null {
  const header = Buffer.alloc(100);
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, 'r');
    readSync(descriptor, header);
    return { schema: header.readUInt32BE(60), applicationId: header.readUInt32BE(68) };
  } catch {
    // Opening the database reports the cause.
    return null;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/**
 * Storage errors, classified by the required reaction: exit, quarantine the store, or wait and retry. None of
 * them is caused by a caller's input.
 */

/**
 * A file read or write failed. The process must exit, and its next start syncs the files before it responds
 * to anything.
 */
export class StorageFailure extends Error {
  override readonly name: string = 'StorageFailure';
}

/**
 * Another process, such as a `sqlite3` shell, has locked a file. Nothing was changed, and the operation can
 * be retried.
 */
export class FileLocked extends StorageFailure {
  override readonly name = 'FileLocked';
}

/**
 * The files have lost data that the store once acknowledged: they were wiped, rolled back or corrupted, or
 * one of them was replaced. The store must be quarantined (`putStoreAside`), and a new one created with a new
 * ID.
 */
export class StoreLostData extends Error {
  override readonly name = 'StoreLostData';
}

/** Another process has locked the data directory. */
export class StoreLocked extends Error {
  override readonly name = 'StoreLocked';
}

/** The files belong to something else: another cluster or an unsupported release. They must not be modified. */
export class ForeignStore extends Error {
  override readonly name = 'ForeignStore';
}

/**
 * Returns the SQLite error code, or '' for other errors. `instanceof` fails if the module is loaded twice.
 */
export function sqliteCode(error: unknown): string {
  if (typeof error !== 'object' || error === null || !('code' in error)) return '';
  return typeof error.code === 'string' && error.code.startsWith('SQLITE_') ? error.code : '';
}

/**
 * Returns whether the disk is full or the file has reached its size limit. `SQLITE_IOERR_SHMSIZE` means that
 * the WAL index could not be extended, which is a shared memory file without persistent data.
 */
export function isFull(error: unknown): boolean {
  const code = sqliteCode(error);
  return code === 'SQLITE_FULL' || code === 'SQLITE_IOERR_SHMSIZE';
}

/** Returns whether the error means that another connection has locked the file. */
export function isLocked(error: unknown): boolean {
  return error instanceof FileLocked || sqliteCode(error).startsWith('SQLITE_BUSY');
}

/** Returns whether SQLite has found the file's structure to be corrupt. */
export function isCorrupt(error: unknown): boolean {
  const code = sqliteCode(error);
  return code.startsWith('SQLITE_CORRUPT') || code === 'SQLITE_NOTADB';
}

export function describeError(error: unknown): string {
  const code = sqliteCode(error);
  const hasMessage = typeof error === 'object' && error !== null && 'message' in error;
  const message = String(hasMessage ? error.message : error);
  return code === '' ? message : `${code}: ${message}`;
}

export function storageFailure(doing: string, cause: unknown): StorageFailure {
  if (cause instanceof StorageFailure) return cause;
  const text = `${doing}: ${describeError(cause)}`;
  return isLocked(cause) ? new FileLocked(text, { cause }) : new StorageFailure(text, { cause });
}

/** Converts an error from opening a file to `StoreLostData` or `StorageFailure`, if SQLite raised it. */
export function openingError(what: string, error: unknown): unknown {
  if (isCorrupt(error))
    return new StoreLostData(`${what} is damaged: ${describeError(error)}`, { cause: error });
  return sqliteCode(error) === '' ? error : storageFailure(`opening ${what}`, error);
}

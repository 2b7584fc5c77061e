/**
 * Storage errors, classified by the required reaction: exit, quarantine the store, or wait and retry. None of
 * them is caused by a caller's input.
 */

/**
 * A file read or write failed. The process must exit, and its next start syncs the files before it responds
 * to anything.
 */
export class StorageError extends Error {
  override readonly name: string = 'StorageError';
}

/**
 * Another process, such as a `sqlite3` shell, has locked a file. Nothing was changed, and the operation can
 * be retried.
 */
export class FileLockedError extends StorageError {
  override readonly name = 'FileLockedError';
}

/**
 * The files have lost data that the store once acknowledged: they were wiped, rolled back or corrupted, or
 * one of them was replaced. The store must be quarantined (`quarantineLocalStore`), and a new one created with a new
 * ID.
 */
export class DataLossError extends Error {
  override readonly name = 'DataLossError';
}

/** Another process has locked the data directory. */
export class DataDirectoryLockedError extends Error {
  override readonly name = 'DataDirectoryLockedError';
}

/**
 * Thrown when the database files belong to another cluster, another worker or an unsupported release. They
 * must not be modified.
 */
export class StoreIdentityMismatchError extends Error {
  override readonly name = 'StoreIdentityMismatchError';
}

/**
 * Returns the SQLite error code, or '' for other errors. It inspects `code` instead of using `instanceof`,
 * which would fail if the SQLite module were loaded twice.
 */
export function sqliteErrorCode(error: unknown): string {
  if (typeof error !== 'object' || error === null || !('code' in error)) return '';
  return typeof error.code === 'string' && error.code.startsWith('SQLITE_') ? error.code : '';
}

/**
 * Returns whether the disk is full or the file has reached its size limit. `SQLITE_IOERR_SHMSIZE` means that
 * the WAL index could not be extended, which is a shared memory file without persistent data.
 */
export function isDiskFullError(error: unknown): boolean {
  const code = sqliteErrorCode(error);
  return code === 'SQLITE_FULL' || code === 'SQLITE_IOERR_SHMSIZE';
}

/** Returns whether the error means that another connection has locked the file. */
export function isLockError(error: unknown): boolean {
  return error instanceof FileLockedError || sqliteErrorCode(error).startsWith('SQLITE_BUSY');
}

/** Returns whether SQLite has found the file's structure to be corrupt. */
export function isCorruptionError(error: unknown): boolean {
  const code = sqliteErrorCode(error);
  return code.startsWith('SQLITE_CORRUPT') || code === 'SQLITE_NOTADB';
}

/** Returns an error for corruption that SQLite itself has not noticed. It satisfies {@link isCorruptionError}. */
export function corruptionError(message: string): Error {
  return Object.assign(new Error(message), { code: 'SQLITE_CORRUPT' });
}

/**
 * Returns the result of `decode`, which must only read and decode stored rows. A corrupt row can have columns of any
 * type, so every error other than a failure of SQLite is thrown as a {@link corruptionError}.
 */
export function decodeStoredRows<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    const isUndecodable = ['', 'SQLITE_CONSTRAINT_DATATYPE'].includes(sqliteErrorCode(error));
    throw isUndecodable ? corruptionError(describeError(error)) : error;
  }
}

/** Returns the result of `read`, or `corrupt` if it finds corruption in the table file. @throws StorageError */
export function catchCorruption<T>(read: () => T): T | 'corrupt' {
  try {
    return read();
  } catch (error) {
    if (isCorruptionError(error instanceof StorageError ? error.cause : error)) return 'corrupt';
    throw toStorageError('cannot read the table file', error);
  }
}

export function describeError(error: unknown): string {
  const code = sqliteErrorCode(error);
  const hasMessage = typeof error === 'object' && error !== null && 'message' in error;
  const message = String(hasMessage ? error.message : error);
  return code === '' ? message : `${code}: ${message}`;
}

export function toStorageError(operation: string, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause;
  const text = `${operation}: ${describeError(cause)}`;
  return isLockError(cause) ? new FileLockedError(text, { cause }) : new StorageError(text, { cause });
}

/** Returns the result of `run`, and converts its errors with {@link toStorageError}. */
export function withStorageError<T>(operation: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw toStorageError(operation, error);
  }
}

/**
 * Classifies an error from opening a database file. SQLite corruption becomes a `DataLossError`, and any
 * other SQLite error becomes a `StorageError`. Errors that are not from SQLite are returned unchanged.
 */
export function toDatabaseOpenError(what: string, error: unknown): unknown {
  if (isCorruptionError(error))
    return new DataLossError(`${what} is corrupt: ${describeError(error)}`, { cause: error });
  return sqliteErrorCode(error) === '' ? error : toStorageError(`cannot open ${what}`, error);
}

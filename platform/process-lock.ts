/**
 * A file lock that is released when its process exits for any reason. Node has no file locking API, so it
 * uses SQLite: an exclusive transaction on an empty database acquires an operating system lock without
 * writing data.
 */
import Database from 'better-sqlite3';

export class ProcessLock {
  private constructor(private readonly database: Database.Database) {}

  /**
   * Acquires the lock without blocking. Returns null if it is already held, by this or another process.
   * Throws if the file cannot be opened.
   */
  static tryAcquire(path: string): ProcessLock | null {
    const database = new Database(path, { timeout: 0 });
    try {
      database.exec('BEGIN EXCLUSIVE');
      return new ProcessLock(database);
    } catch (error) {
      database.close();
      if (error instanceof Database.SqliteError && error.code.startsWith('SQLITE_BUSY')) return null;
      throw error;
    }
  }

  release(): void {
    this.database.close();
  }
}

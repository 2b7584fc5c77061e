/**
 * Shares one SQLite read transaction among all reads of the table file in an event loop iteration. A
 * transaction per read would add two system calls, about a third of the read's time.
 *
 * A stale transaction could miss writes. Recent writes are served from memory until the writer thread reports
 * that they are in the table file, and are then evicted from memory. A transaction that began earlier does
 * not see them in the file either. The caller must therefore call `end` before it handles any response from
 * the writer thread.
 *
 * The transaction also ends with each iteration, because an open transaction prevents SQLite from resetting
 * the WAL.
 */
import type Database from 'better-sqlite3';
import { toStorageError } from '../storage-error.js';

export class SharedReadTransaction {
  private readonly beginStatement;
  private readonly endStatement;
  private isOpen = false;

  /**
   * Creates a read transaction that starts on the first read of each event loop iteration.
   *
   * @param endOfTurn - Schedules a function once, at the end of this event loop iteration.
   */
  constructor(
    private readonly connection: Database.Database,
    private readonly endOfTurn: (run: () => void) => void,
  ) {
    this.beginStatement = connection.prepare('BEGIN');
    // SQLite refuses to commit a transaction in which it has found corruption, even one that only reads.
    this.endStatement = connection.prepare('ROLLBACK');
  }

  /** Starts the transaction unless it is open. Call it before each read. @throws StorageError */
  begin(): void {
    if (this.isOpen) return;
    this.run(this.beginStatement);
    this.isOpen = true;
    this.endOfTurn(this.end);
  }

  /** Ends the transaction, so that the next read sees all commits up to then. @throws StorageError */
  readonly end = (): void => {
    if (!this.isOpen) return;
    this.isOpen = false;
    // A read error may already have ended the transaction.
    if (this.connection.open && this.connection.inTransaction) this.run(this.endStatement);
  };

  private run(statement: Database.Statement): void {
    try {
      statement.run();
    } catch (error) {
      throw toStorageError('cannot read the table file', error);
    }
  }
}

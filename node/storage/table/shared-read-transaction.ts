/**
 * Shares one read transaction among all table reads of an event loop iteration. A separate transaction would
 * cost each read two system calls, a third of its time.
 *
 * The transaction must not outlive the in-memory state that it complements. Entries that are not yet in the
 * table are served from memory, and are evicted when the table thread reports them as applied. A later read
 * from an older transaction would miss them. The transaction therefore ends with the iteration, and its owner
 * calls `end` before handling any response from the table thread. It never stays open while the process is
 * idle, because that would prevent SQLite from resetting the WAL.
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
   * @param onEnd - Called when the transaction ends, so that results cached from it are discarded.
   */
  constructor(
    private readonly connection: Database.Database,
    private readonly endOfTurn: (run: () => void) => void,
    private readonly onEnd: () => void = () => undefined,
  ) {
    this.beginStatement = connection.prepare('BEGIN');
    this.endStatement = connection.prepare('COMMIT');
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
    this.onEnd();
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

/**
 * Reads and verifies the slots and applied log positions of partitions, and caches them until the table file changes.
 */
import type Database from 'better-sqlite3';
import { emptyReplica, prepareReplicaReads, type TableReplica } from './table-slots.js';

export class ReplicaPositions {
  private readonly cache = new Map<number, TableReplica>();
  /** Whether `cache` has every partition of the table. */
  private isComplete = false;
  private readonly replicas;
  private readonly versionStatement;
  private dataVersion: number | undefined;

  constructor(database: Database.Database) {
    this.replicas = prepareReplicaReads(database);
    this.versionStatement = database.prepare<[], number>('PRAGMA data_version').pluck();
  }

  /**
   * Returns the positions as of the current read transaction, in the order of `partitions`.
   *
   * @throws An error that satisfies `isCorruptionError` if a position is corrupt or may have been overlooked.
   */
  of(partitions: readonly number[]): TableReplica[] {
    this.dropOutdated();
    return partitions.map((partition) => this.load(partition));
  }

  /** Returns the position of one partition, like {@link of}. */
  get(partition: number): TableReplica {
    this.dropOutdated();
    return this.load(partition);
  }

  /** Invalidates the cache. Call it after a commit on the same connection, which `data_version` ignores. */
  changed(): void {
    this.cache.clear();
    this.isComplete = false;
  }

  /** A commit of the writer thread is visible before that thread reports it. */
  private dropOutdated(): void {
    const dataVersion = this.versionStatement.get();
    if (dataVersion !== this.dataVersion) this.changed();
    this.dataVersion = dataVersion;
  }

  private load(partition: number): TableReplica {
    if (!this.isComplete && !this.cache.has(partition)) {
      const found = this.replicas.find(partition);
      for (const row of found === undefined ? this.replicas.all() : [found])
        this.cache.set(row.partition, row);
      this.isComplete = found === undefined;
    }
    return this.cache.get(partition) ?? emptyReplica(partition);
  }
}

/** Looks up the slots and applied log positions of partitions, and caches them until the table file changes. */
import type Database from 'better-sqlite3';

interface ReplicaPosition {
  slot: number;
  appliedSeq: number;
}

/** The position of a partition that is not in the table. Slot 0 has no rows. */
const absent: ReplicaPosition = { slot: 0, appliedSeq: 0 };

export class ReplicaPositions {
  private readonly cache = new Map<number, ReplicaPosition>();
  private readonly positionStatement;
  private readonly versionStatement;
  private dataVersion: number | undefined;

  constructor(database: Database.Database) {
    this.positionStatement = database.prepare<[number], ReplicaPosition>(
      'SELECT slot, applied_seq AS appliedSeq FROM replicas WHERE partition = ?',
    );
    this.versionStatement = database.prepare<[], number>('PRAGMA data_version').pluck();
  }

  /** Returns the positions as of the current read transaction, in the order of `partitions`. */
  of(partitions: readonly number[]): ReplicaPosition[] {
    // A commit of the writer thread is visible before that thread reports it.
    const dataVersion = this.versionStatement.get();
    if (dataVersion !== this.dataVersion) this.cache.clear();
    this.dataVersion = dataVersion;
    return partitions.map((partition) => this.cache.get(partition) ?? this.load(partition));
  }

  /** Invalidates the cache. Call it after a commit on the same connection, which `data_version` ignores. */
  changed(): void {
    this.cache.clear();
  }

  private load(partition: number): ReplicaPosition {
    const position = this.positionStatement.get(partition) ?? absent;
    this.cache.set(partition, position);
    return position;
  }
}

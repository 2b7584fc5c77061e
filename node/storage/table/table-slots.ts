/**
 * Tracks the "slots" of the table file. A slot is a number that tags one copy of a partition's rows: the
 * current data, a snapshot being received, or obsolete rows that await deletion.
 */
import type Database from 'better-sqlite3';
import { checksumOfFields } from '../../../platform/checksum.js';
import { corruptionError } from '../storage-error.js';

/** One stored copy of a partition's rows. */
interface PartitionCopy {
  partition: number;
  slot: number;
  appliedLogTime: number;
  idempotencyCount: number;
  /** Identifies the set of idempotency blocks. See `idempotency-blocks.ts`. */
  idempotencyDigest: number;
}

export interface TableReplica extends PartitionCopy {
  appliedSeq: number;
  /**
   * ID of the last snapshot that replaced this partition's data, or 0 if no snapshot has been installed. It
   * makes a repeated request to install the same snapshot a no-op.
   */
  snapshotNumber: number;
}

export interface StagedSnapshot extends PartitionCopy {
  number: number;
  atSeq: number;
  nextChunk: number;
  complete: boolean;
}

type ReplicaColumns = [number, number, number, number, number, number, number];
type StageColumns = [number, number, number, number, number, number, number, number, number];

const emptySlot = { appliedLogTime: 0, idempotencyCount: 0, idempotencyDigest: 0 };

const copyColumnsSql = `applied_log_time AS appliedLogTime, reply_count AS idempotencyCount,
  reply_digest AS idempotencyDigest`;
const replicasSql = `SELECT partition, slot, applied_seq AS appliedSeq, ${copyColumnsSql},
  copy_number AS snapshotNumber, checksum FROM main.replicas`;
const stagesSql = `SELECT partition, number, slot, at_seq AS atSeq, next_chunk AS nextChunk, complete,
  ${copyColumnsSql}, checksum FROM stages`;

type Checksummed<Row> = Row & { checksum: number };

/**
 * Returns a row of `replicas` or `stages` without its checksum. Its properties must be in the order of the columns.
 */
function verifyMetadataRow<Row extends Checksummed<{ partition: number }>>({ checksum, ...row }: Row) {
  if (checksumOfFields(Object.values(row) as number[]) === checksum) return row;
  throw corruptionError(`the metadata row of partition ${row.partition} is corrupt`);
}

/** Verified reads of `replicas`. Corruption throws an error that satisfies `isCorruptionError`. */
export function prepareReplicaReads(database: Database.Database) {
  const one = database.prepare<[number], Checksummed<TableReplica>>(`${replicasSql} WHERE partition = ?`);
  const all = database.prepare<[], Checksummed<TableReplica>>(replicasSql);
  const count = database.prepare<[], number>('SELECT replica_count FROM main.store').pluck();
  return {
    /** Returns a partition's row. Only `all` can prove that there is none. */
    find(partition: number): TableReplica | undefined {
      const row = one.get(partition);
      return row && verifyMetadataRow(row);
    },
    all(): TableReplica[] {
      const rows = all.all().map(verifyMetadataRow);
      if (new Set(rows.map(({ partition }) => partition)).size === count.get()) return rows;
      throw corruptionError('the metadata row of a partition is missing');
    },
  };
}

/** Returns the state of a partition that is not in the table. Slot 0 has no rows. */
export function emptyReplica(partition: number, slot = 0): TableReplica {
  return { partition, slot, appliedSeq: 0, snapshotNumber: 0, ...emptySlot };
}

export class TableSlots {
  private readonly replicas = new Map<number, TableReplica>();
  private readonly stages = new Map<number, StagedSnapshot>();
  private discarded: number[] = [];
  private nextSlot = 1;
  private savedCount = 0;
  private readonly putCount;
  private readonly putReplica;
  private readonly deleteReplica;
  private readonly putStage;
  private readonly deleteStage;
  private readonly putDiscarded;
  private readonly deleteDiscarded;

  constructor(private readonly database: Database.Database) {
    this.putCount = database.prepare<[number]>('UPDATE store SET replica_count = ?');
    this.putReplica = database.prepare<[...ReplicaColumns, number]>(
      'INSERT OR REPLACE INTO replicas VALUES (?, ?, ?, ?, ?, ?, ?, ?)',
    );
    this.deleteReplica = database.prepare<[number]>('DELETE FROM replicas WHERE partition = ?');
    this.putStage = database.prepare<[...StageColumns, number]>(
      'INSERT OR REPLACE INTO stages VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)',
    );
    this.deleteStage = database.prepare<[number]>('DELETE FROM stages WHERE partition = ?');
    this.putDiscarded = database.prepare<[number]>('INSERT OR IGNORE INTO discarded_slots VALUES (?)');
    this.deleteDiscarded = database.prepare<[number]>('DELETE FROM discarded_slots WHERE slot = ?');
    this.load();
  }

  /** Reloads the state from the file. This also restores it after a transaction was rolled back. */
  load(): void {
    this.replicas.clear();
    this.stages.clear();
    for (const replica of prepareReplicaReads(this.database).all())
      this.replicas.set(replica.partition, replica);
    this.savedCount = this.replicas.size;
    for (const row of this.database.prepare<[], Checksummed<StagedSnapshot>>(stagesSql).all())
      this.stages.set(row.partition, { ...verifyMetadataRow(row), complete: Number(row.complete) === 1 });
    this.discarded = this.database.prepare<[], number>('SELECT slot FROM discarded_slots').pluck().all();
    const used = [...this.replicas.values(), ...this.stages.values()].map(({ slot }) => slot);
    const all = [...used, ...this.discarded];
    if (new Set(all).size < all.length) throw corruptionError('the metadata row of a slot is corrupt');
    for (const slot of all) this.nextSlot = Math.max(this.nextSlot, slot + 1);
  }

  replica(partition: number): TableReplica | undefined {
    return this.replicas.get(partition);
  }

  all(): TableReplica[] {
    return [...this.replicas.values()].sort((a, b) => a.partition - b.partition);
  }

  stage(partition: number): StagedSnapshot | undefined {
    return this.stages.get(partition);
  }

  stagedPartitions(): number[] {
    return [...this.stages.keys()];
  }

  /** Returns the partition's state, and creates an empty one in memory if there is none. */
  ensureReplica(partition: number): TableReplica {
    const found = this.replicas.get(partition);
    if (found !== undefined) return found;
    const fresh = emptyReplica(partition, this.allocateSlot());
    this.replicas.set(partition, fresh);
    return fresh;
  }

  saveReplica(replica: TableReplica): void {
    const {
      partition,
      slot,
      appliedSeq,
      appliedLogTime,
      idempotencyCount,
      idempotencyDigest,
      snapshotNumber,
    } = replica;
    const columns = [
      partition,
      slot,
      appliedSeq,
      appliedLogTime,
      idempotencyCount,
      idempotencyDigest,
      snapshotNumber,
    ] as const;
    this.replicas.set(partition, replica);
    this.putReplica.run(...columns, checksumOfFields(columns));
    this.saveCount();
  }

  private saveCount(): void {
    if (this.savedCount !== this.replicas.size) this.putCount.run(this.replicas.size);
    this.savedCount = this.replicas.size;
  }

  beginStage(partition: number, number: number, atSeq: number): StagedSnapshot {
    this.dropStage(partition);
    const slot = this.allocateSlot();
    const stage = { partition, number, slot, atSeq, nextChunk: 0, complete: false, ...emptySlot };
    this.saveStage(stage);
    return stage;
  }

  saveStage(stage: StagedSnapshot): void {
    const {
      partition,
      number,
      slot,
      atSeq,
      nextChunk,
      complete,
      appliedLogTime,
      idempotencyCount,
      idempotencyDigest,
    } = stage;
    this.stages.set(partition, stage);
    const progress = [
      nextChunk,
      complete ? 1 : 0,
      appliedLogTime,
      idempotencyCount,
      idempotencyDigest,
    ] as const;
    const columns: StageColumns = [partition, number, slot, atSeq, ...progress];
    this.putStage.run(...columns, checksumOfFields(columns));
  }

  dropStage(partition: number): void {
    const stage = this.stages.get(partition);
    if (stage === undefined) return;
    this.stages.delete(partition);
    this.deleteStage.run(partition);
    this.discard(stage.slot);
  }

  dropReplica(partition: number): void {
    const replica = this.replicas.get(partition);
    if (replica === undefined) return;
    this.replicas.delete(partition);
    this.deleteReplica.run(partition);
    this.saveCount();
    this.discard(replica.slot);
  }

  /**
   * Makes a fully received snapshot the partition's current data, and schedules the previous rows for
   * deletion.
   */
  installSnapshot(stage: StagedSnapshot): void {
    const { partition, slot, appliedLogTime, idempotencyCount, idempotencyDigest } = stage;
    const { number: snapshotNumber, atSeq: appliedSeq } = stage;
    this.dropReplica(partition);
    this.stages.delete(partition);
    this.deleteStage.run(partition);
    this.saveReplica({
      partition,
      slot,
      appliedSeq,
      appliedLogTime,
      idempotencyCount,
      idempotencyDigest,
      snapshotNumber,
    });
  }

  /**
   * Returns the ID of a dropped or replaced copy of a partition whose rows still have to be deleted, or
   * undefined if there is none.
   */
  discardedSlot(): number | undefined {
    return this.discarded.at(-1);
  }

  /**
   * Stops tracking a dropped or replaced copy of a partition (`slot`) once all its rows have been deleted.
   */
  release(slot: number): void {
    this.discarded = this.discarded.filter((other) => other !== slot);
    this.deleteDiscarded.run(slot);
  }

  private discard(slot: number): void {
    this.discarded.push(slot);
    this.putDiscarded.run(slot);
  }

  private allocateSlot(): number {
    this.nextSlot += 1;
    return this.nextSlot - 1;
  }
}

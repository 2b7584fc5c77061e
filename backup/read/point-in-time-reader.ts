/**
 * Reads a cluster's data as of a recovery point: a backup plus the archived log after it. Every kind of
 * restore reads through this module.
 */
import type Database from 'better-sqlite3';
import type { RestorePoint } from '../../core/backup/restore-point.js';
import { partitionsMissingFromBackup, type Manifest } from '../../core/backup/manifest.js';
import { parentTimelineDirectory, parseRecoveryPoint } from '../../core/backup/recovery-window.js';
import type { AttemptId, CommitRecord } from '../../core/protocol/model/transaction-records.js';
import { BackupReader } from './backup-reader.js';
import { closeCompactedLog, compactLog } from './compacted-log.js';
import { listRestorePoints, restorePointsAfterBackup, requireRestorePoint } from './restore-points.js';
import { readCommitRecords, resolveIntents } from './resolve-intents.js';
import type { RestoredPartition } from './restored-partition.js';
import type { BackupTarget } from '../targets/target.js';

export interface PointInTimeReaderOptions {
  /** Partitions that will be read. Defaults to all. */
  partitions?: readonly number[];
  /** Retention time of idempotency records, in milliseconds. Defaults to one hour. */
  idempotencyTtlMs?: number;
}

/** A set of partitions, or null for all. */
type PartitionFilter = ReadonlySet<number> | null;

const defaultIdempotencyTtlMs = 3_600_000;

export class PointInTimeReader {
  private compacted: Promise<Database.Database> | null = null;
  /** The commit records of the partitions in `loadedCoordinators`. */
  private readonly commitRecords = new Map<AttemptId, CommitRecord>();
  private readonly loadedCoordinators = new Set<number>();

  private constructor(
    private readonly reader: BackupReader,
    /** Restore point up to which the log is replayed, or null if the backup alone is sufficient. */
    private readonly restorePoint: RestorePoint | null,
    private readonly requested: PartitionFilter,
    private readonly compact: (to: RestorePoint, partitions: PartitionFilter) => Promise<Database.Database>,
  ) {}

  /**
   * Opens a reader for the data of a backup, with any archived log entries replayed on top.
   *
   * @param point - Identifies the backup and the end of the replay. It is a string returned by
   *   `formatRecoveryPoint`.
   * @throws CorruptBackupError, TargetError
   */
  static async open(
    target: BackupTarget,
    point: string,
    workDirectory: string,
    { partitions, idempotencyTtlMs = defaultIdempotencyTtlMs }: PointInTimeReaderOptions = {},
  ): Promise<PointInTimeReader> {
    const { directory, restorePoint: name } = parseRecoveryPoint(point);
    const reader = await BackupReader.open(target, directory, workDirectory);
    const { manifest: backup } = reader;
    const timeline = parentTimelineDirectory(directory);
    const read = (restorePoint: { name: string }) => requireRestorePoint(target, restorePoint);
    const timelinePoints = name === null ? [] : await listRestorePoints(target, timeline);
    const chain = name === null ? [] : await restorePointsAfterBackup(backup, { name }, timelinePoints, read);
    const restorePoints = chain.map(({ content }) => content);
    const requested = partitions === undefined ? null : new Set(partitions);
    return new PointInTimeReader(reader, restorePoints[0] ?? null, requested, (to, included) => {
      const log = { directory: timeline, to, restorePoints, backup, partitions: included, idempotencyTtlMs };
      return compactLog(target, log, workDirectory);
    });
  }

  get instantMs(): number {
    const { mark, endedAtMs } = this.manifest;
    return this.restorePoint?.wallMs ?? mark?.wallMs ?? endedAtMs;
  }

  /**
   * Upper bound on the replication epochs (leadership terms) that the backed-up cluster had used up to the
   * time being restored.
   */
  get highestEpoch(): number {
    return Math.max(this.manifest.highestEpoch, this.restorePoint?.highestEpoch ?? 0);
  }

  /** Manifest of the base backup. */
  get manifest(): Manifest {
    return this.reader.manifest;
  }

  /**
   * Opens a partition, with each cross-partition transaction either applied or discarded. The caller must
   * close the partition, which deletes its downloaded row files, before opening the next one.
   *
   * @throws CorruptBackupError, TargetError
   */
  async partition(partition: number): Promise<RestoredPartition> {
    const restored = await this.unresolvedPartition(partition);
    try {
      await resolveIntents(restored, (coordinators) => this.loadCommitRecords(coordinators));
      return restored;
    } catch (error) {
      restored.close();
      throw error;
    }
  }

  /**
   * Opens a partition with its intents unchanged, for a restored cluster that resolves them itself. The caller
   * must close it.
   *
   * @throws CorruptBackupError, TargetError
   */
  async unresolvedPartition(partition: number): Promise<RestoredPartition> {
    const { restorePoint } = this;
    if (restorePoint === null) return this.reader.partition(partition);
    this.compacted ??= this.compact(restorePoint, this.requested);
    const tail = await this.compacted;
    const [epoch = 0, seq = 0] = restorePoint.partitions[partition] ?? [];
    return this.reader.partition(partition, { position: { partition, epoch, seq }, tail });
  }

  /** Adds the commit records of the given partitions to `commitRecords`, and returns all loaded records. */
  private async loadCommitRecords(
    coordinators: readonly number[],
  ): Promise<ReadonlyMap<AttemptId, CommitRecord>> {
    const missing = this.manifest.outcome === 'good' ? [] : partitionsMissingFromBackup(this.manifest);
    const needed = new Set(
      coordinators.filter(
        (partition) => !this.loadedCoordinators.has(partition) && !missing.includes(partition),
      ),
    );
    // The compacted log covers only the requested partitions, so other coordinators need their own.
    const isCovered = [...needed].every((partition) => this.requested?.has(partition) !== false);
    const source = isCovered
      ? this
      : new PointInTimeReader(this.reader, this.restorePoint, needed, this.compact);
    try {
      for (const partition of needed) {
        using coordinator = await source.unresolvedPartition(partition);
        for (const [attempt, record] of readCommitRecords(coordinator))
          this.commitRecords.set(attempt, record);
        this.loadedCoordinators.add(partition);
      }
    } finally {
      if (!isCovered) await source.closeLog();
    }
    return this.commitRecords;
  }

  private async closeLog(): Promise<void> {
    await this.compacted?.then(closeCompactedLog, () => undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {
    await this.closeLog();
    await this.reader.close();
  }
}

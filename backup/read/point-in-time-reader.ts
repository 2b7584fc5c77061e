/**
 * Reads a cluster's data as of a recovery point: a backup plus the archived log after it. Every kind of
 * restore reads through this module.
 */
import type Database from 'better-sqlite3';
import type { RestorePoint } from '../../core/backup/restore-point.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { parentTimelineDirectory, parseRecoveryPoint } from '../../core/backup/recovery-window.js';
import { BackupReader } from './backup-reader.js';
import { closeCompactedLog, compactLog } from './compacted-log.js';
import { listRestorePoints, restorePointsAfterBackup, requireRestorePoint } from './restore-points.js';
import type { RestoredPartition } from './restored-partition.js';
import type { BackupTarget } from '../targets/target.js';

export interface PointInTimeReaderOptions {
  /** Partitions that will be read. Defaults to all. */
  partitions?: readonly number[];
  /** Retention time of idempotency records, in milliseconds. Defaults to one hour. */
  idempotencyTtlMs?: number;
}

const defaultIdempotencyTtlMs = 3_600_000;

export class PointInTimeReader {
  private compacted: Promise<Database.Database> | null = null;

  private constructor(
    private readonly reader: BackupReader,
    /** Restore point up to which the log is replayed, or null if the backup alone is sufficient. */
    private readonly restorePoint: RestorePoint | null,
    private readonly compact: (to: RestorePoint) => Promise<Database.Database>,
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
    return new PointInTimeReader(reader, restorePoints[0] ?? null, (to) => {
      const requested = partitions === undefined ? null : new Set(partitions);
      const log = { directory: timeline, to, restorePoints, backup, partitions: requested, idempotencyTtlMs };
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
   * Opens a partition. The caller must close it, which deletes its downloaded row files.
   *
   * @throws CorruptBackupError, TargetError
   */
  async partition(partition: number): Promise<RestoredPartition> {
    const { restorePoint } = this;
    if (restorePoint === null) return this.reader.partition(partition);
    this.compacted ??= this.compact(restorePoint);
    const tail = await this.compacted;
    const [epoch = 0, seq = 0] = restorePoint.partitions[partition] ?? [];
    return this.reader.partition(partition, { position: { partition, epoch, seq }, tail });
  }

  async close(): Promise<void> {
    await this.compacted?.then(closeCompactedLog, () => undefined);
    await this.reader.close();
  }
}

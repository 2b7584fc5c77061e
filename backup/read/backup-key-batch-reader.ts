/** Reads the keys of a backup in batches, for restoring them into a running cluster. */
import { Buffer } from 'node:buffer';
import type { RecoveryTarget } from '../../core/backup/select-recovery-point.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { formatRecoveryPoint, type RecoveryPointRef } from '../../core/backup/recovery-window.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { hasHashTag, partitionOf } from '../../core/ring/hash.js';
import { BackupCatalog } from './backup-catalog.js';
import { KeyReaderError, type RestoredRowBatch, type RestoredRow } from '../restore-keys.js';
import { openTarget, openTargetAtLocation } from '../targets/open-target.js';
import { TargetError } from '../targets/target.js';
import { PointInTimeReader } from './point-in-time-reader.js';
import { toImportRows } from './import-rows.js';

/** Specifies which backup to read keys from, at which point in time, and which keys to read. */
export interface BackupKeyReadRequest {
  /** The backup target, in its command-line form or parsed. */
  target: string | TargetSpec;
  /** ID of the source cluster; may be '' if the target has backups of only one cluster. */
  store: string;
  /**
   * ID of the cluster whose backups are read by default, when the request names no source cluster. This
   * default is ignored if the backup target has no backups with this cluster ID.
   */
  defaultStore?: string;
  /**
   * Whether to select the data as a restore of a whole cluster does. This sets the default when no backup ID
   * or time is given:
   * - true: the latest backup, plus the writes that were archived after it.
   * - false: the latest backup only.
   */
  isFullRestore?: boolean;
  /**
   * Verifies the hashes of all required files before the first key is returned, so that corruption cannot
   * cause a partial restore.
   */
  verifyFirst?: boolean;
  /** Backup ID; '' selects the latest complete backup. */
  backup: string;
  /** Target time for point-in-time recovery, or null. The latest recovery point at or before it is used. */
  atMs: number | null;
  /** Only keys with this prefix are read. */
  prefix: string;
  /** Number of leading partitions to skip when resuming, because their keys have already been restored. */
  skipPartitions: number;
  /** A private directory for decrypted files. */
  workDirectory: string;
}

/** Describes the backup and point in time that were selected as the source of a key restore. */
export interface SelectedBackupInfo extends Pick<Manifest, 'id' | 'clusterId'> {
  /**
   * Time as of which the data is restored, in milliseconds since the Unix epoch. Null if the backup's
   * partitions do not reflect a single point in time.
   */
  instantMs: number | null;
  /** The directory of the backup within the target. */
  directory: string;
  /** Whether the log archive is replayed on top of the backup. */
  hasLog: boolean;
  /** Number of partitions to read. */
  partitions: number;
}

/**
 * Maximum number of rows per batch. Batches are small, so that decoding one does not delay a worker's
 * clients.
 */
const maxBatchRows = 500;
const maxBatchLength = 2 ** 18;

export class BackupKeyBatchReader {
  private constructor(
    private readonly catalog: BackupCatalog,
    private readonly point: RecoveryPointRef,
    private readonly reader: PointInTimeReader,
    private readonly task: BackupKeyReadRequest,
    private readonly partitions: readonly number[],
    private readonly wall: () => number,
  ) {}

  /**
   * Selects and opens the recovery point of a task.
   *
   * @param wall - Returns the time in milliseconds since the Unix epoch.
   * @throws {@link KeyReaderError} if no recovery point matches, or the backup cannot be read.
   */
  static async open(task: BackupKeyReadRequest, wall: () => number): Promise<BackupKeyBatchReader> {
    try {
      const { target: location, workDirectory } = task;
      const target = await (typeof location === 'string'
        ? openTargetAtLocation(location)
        : openTarget(location));
      const catalog = await BackupCatalog.open(target);
      const needed = ({ backup }: RecoveryPointRef) =>
        partitionsForPrefix(backup.manifest, Buffer.from(task.prefix));
      const point = await catalog.selectIntact(toRecoveryTarget(task), async (point) => {
        if (task.verifyFirst !== true) return;
        await catalog.checkKeys(point);
        await catalog.checkFiles(point, needed(point));
      });
      const partitions = needed(point);
      const name = formatRecoveryPoint(point);
      const reader = await PointInTimeReader.open(target, name, workDirectory, { partitions });
      return new BackupKeyBatchReader(catalog, point, reader, task, partitions, wall);
    } catch (error) {
      throw toReaderFailure(error);
    }
  }

  get found(): SelectedBackupInfo {
    const { id, clusterId, mark } = this.reader.manifest;
    const instantMs = mark === null ? null : this.reader.instantMs;
    const [directory, hasLog] = [this.point.backup.directory, this.point.restorePoint !== null];
    return { id, clusterId, instantMs, directory, hasLog, partitions: this.partitions.length };
  }

  /**
   * Yields the keys in batches, at least one per partition to report progress.
   *
   * @throws {@link KeyReaderError} if the backup is corrupt or cannot be read.
   */
  async *batches(): AsyncGenerator<RestoredRowBatch, void, undefined> {
    try {
      yield* this.readBatches();
    } catch (error) {
      const failed = formatRecoveryPoint(this.point);
      const explained = this.catalog.explainError(error, toRecoveryTarget(this.task), failed);
      throw toReaderFailure(await explained.catch((cause: unknown) => cause));
    }
  }

  private async *readBatches(): AsyncGenerator<RestoredRowBatch, void, undefined> {
    let expired = 0;
    for (const [index, partition] of this.partitions.entries()) {
      if (index < this.task.skipPartitions) continue;
      using source = await this.reader.partition(partition);
      const selection = {
        prefix: Buffer.from(this.task.prefix),
        elapsedMs: Math.max(0, this.wall() - this.reader.instantMs),
        wallMs: this.wall(),
        onExpired: () => void (expired += 1),
      };
      let rows: RestoredRow[] = [];
      let length = 0;
      for (const row of toImportRows(source, selection)) {
        rows.push(row);
        length += row.key.length + (row.value ?? row.valueBase64 ?? '').length;
        if (rows.length < maxBatchRows && length < maxBatchLength) continue;
        yield { rows, completedPartitions: index, expired };
        [rows, length, expired] = [[], 0, 0];
      }
      yield { rows, completedPartitions: index + 1, expired };
      expired = 0;
    }
  }

  close(): Promise<void> {
    return this.reader.close();
  }
}

function toReaderFailure(cause: unknown): KeyReaderError {
  const isTransient = cause instanceof TargetError && cause.kind !== 'missing';
  return new KeyReaderError((cause as Error).message, isTransient, { cause });
}

function toRecoveryTarget(task: BackupKeyReadRequest): RecoveryTarget {
  const { store, defaultStore = '', backup, atMs, isFullRestore = false } = task;
  const request = { store, defaultStore, backup, isPrefixRestore: !isFullRestore };
  return atMs === null ? request : { ...request, at: atMs };
}

/**
 * Returns the partitions of a backup that can contain keys that start with `prefix`. If the prefix contains a
 * hash tag, such as `{user-1}`, all such keys are in one partition. Otherwise they can be in any partition.
 */
function partitionsForPrefix({ partitions, partitionCount }: Manifest, prefix: Uint8Array): number[] {
  const all = partitions.map(({ partition }) => partition);
  if (!hasHashTag(prefix)) return all;
  const only = partitionOf(prefix, partitionCount);
  return all.filter((partition) => partition === only);
}

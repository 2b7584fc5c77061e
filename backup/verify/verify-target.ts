/**
 * Verifies that the backups in a backup target can be restored, by reading them with the same code as a
 * restore. If a backup is encrypted and its private key is unavailable, only the file hashes are checked.
 */
import {
  listReadableBackups,
  listClusterIds,
  recoveryPointOfBackup,
  type RecoveryTarget,
} from '../../core/backup/select-recovery-point.js';
import { totalBackupBytes, partitionsMissingFromBackup, type Manifest } from '../../core/backup/manifest.js';
import {
  formatRecoveryPoint,
  lastRecoveryPointBefore,
  listRecoveryWindows,
  type RecoveryPointRef,
  type RecoveryWindow,
} from '../../core/backup/recovery-window.js';
import type { Timeline } from '../../core/backup/timelines.js';
import { BackupCatalog, BackupSelectionError } from '../read/backup-catalog.js';
import { isEncryptedFileName } from '../format/data-files.js';
import { CorruptBackupError } from '../read/backup-file-downloader.js';
import { listRestorePoints, readRestorePointsBackward } from '../read/restore-points.js';
import { PointInTimeReader } from '../read/point-in-time-reader.js';
import type { BackupTarget } from '../targets/target.js';

export interface VerifiedBackup extends Pick<Manifest, 'id' | 'clusterId' | 'outcome'> {
  /**
   * Time as of which the data would be restored, in ISO 8601 format. Null if the backup's partitions do not
   * reflect a single point in time.
   */
  at: string | null;
  hasLog: boolean;
  partitions: number;
  missingPartitions: number[];
  /**
   * Number of keys in the backup. Null if the private key was not given, so that the files could only be
   * hashed.
   */
  keys: number | null;
  bytes: number;
}

export interface VerifyOptions extends RecoveryTarget {
  /**
   * If true, verifies every recovery point instead of only the selected one. This covers all clusters in the
   * backup target, unless the options select one.
   */
  all: boolean;
  /** A private directory for decrypted files. */
  workDirectory: string;
  /** Called for each recovery point that passed verification. */
  onVerified?: (verified: VerifiedBackup) => void;
}

export interface VerifyReport {
  /** Descriptions of the problems found. Verification succeeded if there are none. */
  problems: string[];
  /** Findings that do not prevent a restore. */
  warnings: string[];
  /** For each source cluster, the time ranges that can be restored and whose files were all checked. */
  ranges: { store: string; ranges: RecoveryWindow[] }[];
  /** The number of backups of the selected cluster that were not checked. */
  unchecked: number;
}

const maxAttempts = 3;

/**
 * Verifies that the data in a backup target can be restored. By default, it checks only the data that a
 * restore with the same options would read.
 *
 * With `options.all`, it checks all backups and archived logs. The retention policy may delete old log files
 * during that check, which causes false failures. The check is then repeated.
 *
 * @throws TargetError
 */
export async function verifyTarget(target: BackupTarget, options: VerifyOptions): Promise<VerifyReport> {
  for (let attempt = 1; ; attempt += 1) {
    const catalog = await BackupCatalog.open(target);
    const report = await new Verification(catalog, options).run();
    const shouldRetry = options.all && report.problems.length > 0 && attempt < maxAttempts;
    if (!shouldRetry || !(await wasPruned(catalog))) return report;
  }
}

/**
 * Returns whether old parts of a log archive have been deleted since the catalog was loaded. It lists each
 * archive again and checks whether the oldest restore point has changed.
 */
async function wasPruned({ target, timelines }: BackupCatalog): Promise<boolean> {
  for (const { directory, restorePoints } of timelines) {
    if (restorePoints.length === 0) continue;
    const [oldest] = await listRestorePoints(target, directory);
    if (oldest !== undefined && oldest.name !== restorePoints[0]?.name) return true;
  }
  return false;
}

class Verification {
  private readonly report: VerifyReport;
  /** Verification result of each recovery point checked so far: true if it is intact. */
  private readonly results = new Map<string, boolean>();

  constructor(
    private readonly catalog: BackupCatalog,
    private readonly options: VerifyOptions,
  ) {
    this.report = { problems: [], warnings: [...catalog.warnings], ranges: [], unchecked: 0 };
  }

  async run(): Promise<VerifyReport> {
    const { options } = this;
    const clusters = listClusterIds(this.catalog.timelines);
    const isEveryCluster =
      options.all && options.store === '' && options.backup === '' && clusters.length > 1;
    for (const store of isEveryCluster ? clusters : [options.store])
      await this.verifyCluster({ ...options, store });
    return this.report;
  }

  private async verifyCluster(request: RecoveryTarget): Promise<void> {
    try {
      const { timelines } = this.catalog.scope(request);
      const selected = await this.verifySelected(request);
      const isLatest = request.at === undefined && request.backup === '';
      if (isLatest || this.options.all)
        for (const { reason } of timelines.flatMap(({ unreadable }) => unreadable)) this.addProblem(reason);
      const store = listClusterIds(timelines).join();
      if (this.options.all) {
        this.report.ranges.push({ store, ranges: await this.verifyAll(timelines) });
      } else if (selected !== null) {
        const [newest, ...older] = listReadableBackups(timelines);
        if (isLatest && newest?.manifest.outcome === 'partial')
          this.report.warnings.push(`the newest backup, ${newest.manifest.id}, is partial and is not used`);
        this.report.ranges.push({ store, ranges: [toRecoveryWindow(selected)] });
        this.report.unchecked += older.length;
      }
    } catch (error) {
      if (!(error instanceof BackupSelectionError)) throw error;
      this.addProblem(error.message);
    }
  }

  /** Verifies the recovery point that `request` selects. Returns it if it is intact, and null otherwise. */
  private async verifySelected(request: RecoveryTarget): Promise<RecoveryPointRef | null> {
    let selected: RecoveryPointRef | null = null;
    await this.recordCorruption(async () => {
      await this.catalog.selectIntact(request, async (point) => {
        const { id, outcome } = point.backup.manifest;
        if (await this.verify(point)) selected = point;
        if (outcome === 'partial') this.addProblem(`Backup ${id} is partial.`);
      });
    });
    return selected;
  }

  /**
   * Verifies all backups and archived logs in `timelines`. Each backup is checked together with the log that
   * was archived between it and the next backup. Returns the time ranges that can be restored from intact
   * files.
   */
  private async verifyAll(timelines: readonly Timeline[]): Promise<RecoveryWindow[]> {
    const passed: RecoveryPointRef[] = [];
    const ranges = await this.catalog.listLogRanges(timelines);
    for (const { backups, restorePoints } of timelines) {
      await this.recordCorruption(async () => {
        for await (const _ of readRestorePointsBackward(restorePoints, this.catalog.readRestorePoint))
          continue;
      });
      let limitMs = Infinity;
      for (const backup of backups) {
        const base = recoveryPointOfBackup(backup);
        const point = lastRecoveryPointBefore([backup], ranges, limitMs) ?? base;
        if (backup.manifest.outcome === 'good') limitMs = base.wallMs - 1;
        else
          this.report.warnings.push(`backup ${backup.manifest.id} is partial and is restored only by name`);
        await this.recordCorruption(async () => {
          if (await this.verify(point)) passed.push(point);
        });
      }
    }
    if (this.report.problems.length === 0) return listRecoveryWindows(listReadableBackups(timelines), ranges);
    return passed.map(toRecoveryWindow).sort((a, b) => a.toMs - b.toMs);
  }

  /**
   * Verifies the backup and archived log files needed to restore `point`, and caches the result. Returns true
   * if the files are intact and the backup contains all partitions.
   *
   * @throws CorruptBackupError if a file is corrupt. Later calls for the same `point` return false instead of
   *   throwing.
   */
  private async verify(point: RecoveryPointRef): Promise<boolean> {
    const key = formatRecoveryPoint(point);
    const known = this.results.get(key);
    if (known !== undefined) return known;
    this.results.set(key, false);
    const verified = await verifyBackup(this.catalog, point, this.options.workDirectory);
    this.options.onVerified?.(verified);
    this.results.set(key, verified.outcome === 'good');
    return verified.outcome === 'good';
  }

  private async recordCorruption(check: () => Promise<void>): Promise<void> {
    try {
      await check();
    } catch (error) {
      if (!(error instanceof CorruptBackupError)) throw error;
      this.addProblem(error.message);
    }
  }

  private addProblem(text: string): void {
    if (!this.report.problems.some((known) => known.startsWith(text))) this.report.problems.push(text);
  }
}

function toRecoveryWindow({ backup, wallMs }: RecoveryPointRef): RecoveryWindow {
  return { fromMs: recoveryPointOfBackup(backup).wallMs, toMs: wallMs };
}

/** Reads or hashes all files of one recovery point. @throws CorruptBackupError, TargetError */
async function verifyBackup(
  catalog: BackupCatalog,
  point: RecoveryPointRef,
  workDirectory: string,
): Promise<VerifiedBackup> {
  const { target } = catalog;
  const { manifest } = point.backup;
  const { id, clusterId, outcome, mark, partitions } = manifest;
  const files = await catalog.listDataFiles(point);
  const lacksPrivateKey =
    (target.keys?.identities ?? []).length === 0 && files.some(({ name }) => isEncryptedFileName(name));
  if (lacksPrivateKey) await catalog.checkFiles(point);
  return {
    id,
    clusterId,
    outcome,
    at: mark === null ? null : new Date(point.wallMs).toISOString(),
    hasLog: point.restorePoint !== null,
    partitions: partitions.length,
    missingPartitions: partitionsMissingFromBackup(manifest),
    keys: lacksPrivateKey ? null : await countKeys(target, point, workDirectory),
    bytes: totalBackupBytes(manifest),
  };
}

/**
 * Reads all the data that a restore of `point` would read, in order to detect corruption. Returns the number
 * of user keys found.
 */
async function countKeys(
  target: BackupTarget,
  point: RecoveryPointRef,
  workDirectory: string,
): Promise<number> {
  const { outcome, partitionCount, partitions } = point.backup.manifest;
  const expected =
    outcome === 'good' ? [...Array(partitionCount).keys()] : partitions.map(({ partition }) => partition);
  await using reader = await PointInTimeReader.open(target, formatRecoveryPoint(point), workDirectory);
  let keys = 0;
  for (const partition of expected) {
    using restored = await reader.partition(partition);
    for (const { key } of restored.rows()) if (key[0] !== 0) keys += 1;
    for (const _ of restored.idempotencyRecords()) continue;
  }
  return keys;
}

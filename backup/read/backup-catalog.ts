/**
 * Catalog of the contents of a backup target. All code that restores, verifies or reads backups starts here.
 *
 * The catalog selects a recovery point, which is a full backup plus any archived log entries to replay on top
 * of it. It then checks the files of that recovery point. If a file is corrupt, the catalog suggests the
 * latest intact recovery point.
 */
import * as choose from '../../core/backup/select-recovery-point.js';
import type {
  RecoverySelectionError,
  CandidateTimelines,
  StoredBackup,
  RecoveryTarget,
} from '../../core/backup/select-recovery-point.js';
import type { RestorePoint } from '../../core/backup/restore-point.js';
import type { BackupFile } from '../../core/backup/manifest.js';
import { logArchiveDirectory, joinTargetPath } from '../../core/backup/target-layout.js';
import {
  formatRecoveryPoint,
  parentTimelineDirectory,
  type RecoveryPointRef,
  type ContiguousLogRange,
  type RestorePointFile,
} from '../../core/backup/recovery-window.js';
import { groupByTimeline, type Timeline } from '../../core/backup/timelines.js';
import { readDataFile, isEncryptedFileName } from '../format/data-files.js';
import { verifyStoredFileHash, CorruptBackupError, classifyReadError } from './backup-file-downloader.js';
import { prefetch } from './prefetch.js';
import {
  restorePointsAfterBackup,
  requireRestorePoint,
  readLogRanges,
  type LoadedRestorePoint,
} from './restore-points.js';
import { scanBackupTarget } from './scan-target.js';
import type { BackupTarget } from '../targets/target.js';

/**
 * Thrown when a request to read from a backup target matches no recovery point, or is ambiguous. It does not
 * imply that the backups are corrupt.
 */
export class BackupSelectionError extends Error {
  override readonly name = 'BackupSelectionError';

  constructor(
    message: string,
    /**
     * True if the selection failed because the backup target contains no matching backup. A retry may
     * succeed, for example if the backup volume was not mounted yet.
     */
    readonly isEmpty: boolean,
  ) {
    super(message);
  }
}

export type RecoveryPoint = Pick<RecoveryPointRef, 'backup' | 'restorePoint'>;

/** Describes one data file of a backup or log archive. Its `name` is a path relative to the backup target. */
export type DataFile = Pick<BackupFile, 'name' | 'bytes' | 'sha256' | 'partitions'>;

/**
 * An uncorrupted state that can be restored from the backups (`point`), and the restore options that select
 * this state (`request`).
 */
type IntactPoint = [request: RecoveryTarget, point: RecoveryPointRef];

const hashConcurrency = 4;

export function formatTimestamp(wallMs: number): string {
  return new Date(wallMs).toISOString();
}

/**
 * Lists the backups and restore points that a backup target contained when it was opened, and selects among
 * them. Results are cached: each restore point is read, and each data file is hashed, at most once.
 */
export class BackupCatalog {
  private readonly logRangeCache = new Map<string, Promise<ContiguousLogRange[]>>();
  private readonly restorePointCache = new Map<string, Promise<RestorePoint>>();
  private readonly hashChecks = new Map<string, Promise<void>>();

  private constructor(
    readonly target: BackupTarget,
    readonly timelines: readonly Timeline[],
    /** Messages about problems in the backup target that do not prevent a restore. */
    readonly warnings: readonly string[],
  ) {}

  /**
   * Scans a backup target and returns a catalog of the backups in it.
   *
   * @throws TargetError if the backup target cannot be read.
   */
  static async open(target: BackupTarget): Promise<BackupCatalog> {
    const scanned = await scanBackupTarget(target);
    return new BackupCatalog(target, groupByTimeline(scanned), scanned.warnings);
  }

  /**
   * Returns the timelines that a restore request may restore from. A timeline is the set of backups and
   * archived logs of one continuous history of a cluster.
   *
   * @throws {@link BackupSelectionError}
   */
  scope(requested: RecoveryTarget): CandidateTimelines {
    return this.unwrapSelection(choose.selectCandidateTimelines(this.timelines, requested, formatTimestamp));
  }

  /** Selects a recovery point and checks its metadata. Data files are not read. */
  private async select(requested: RecoveryTarget): Promise<RecoveryPointRef> {
    const scope = this.scope(requested);
    const logRanges = choose.needsLogArchive(requested) ? await this.listLogRanges(scope.timelines) : [];
    const selection = choose.selectRecoveryPoint(scope, logRanges, requested, formatTimestamp);
    const point = this.unwrapSelection(selection);
    await this.loadRestorePoints(point);
    return point;
  }

  /**
   * Selects the requested recovery point, checks that it is intact, and returns it.
   *
   * @param check - Throws if the recovery point is corrupt. Defaults to {@link checkFiles}.
   * @throws {@link BackupSelectionError} if the request matches no recovery point or is ambiguous.
   * @throws {@link CorruptBackupError} if the check fails. The message suggests an intact alternative.
   */
  async selectIntact(
    requested: RecoveryTarget,
    check: (point: RecoveryPointRef) => Promise<void> = (point) => this.checkFiles(point),
  ): Promise<RecoveryPointRef> {
    let selected = '';
    try {
      const point = await this.select(requested);
      selected = formatRecoveryPoint(point);
      await check(point);
      return point;
    } catch (error) {
      throw await this.explainError(error, requested, selected);
    }
  }

  /**
   * Returns a warning if the latest recovery point was requested and an even newer backup was skipped because
   * it lacks some partitions. Returns null otherwise.
   */
  newerPartialWarning(requested: RecoveryTarget, { wallMs }: RecoveryPointRef): string | null {
    if (requested.backup !== '' || requested.at !== undefined) return null;
    const newer = choose
      .listReadableBackups(this.scope(requested).timelines)
      .find(({ manifest }) => manifest.outcome === 'partial' && manifest.startedAtMs > wallMs);
    if (newer === undefined) return null;
    const selection = `select it with --backup ${this.backupSelector(newer)}`;
    return `the partial backup ${newer.manifest.id} is newer than this recovery point and is not used; ${selection}`;
  }

  private unwrapSelection<T extends object>(outcome: T | RecoverySelectionError): T {
    if (!('refused' in outcome)) return outcome;
    if (outcome.kind === 'damage') throw new CorruptBackupError(outcome.refused);
    const message = `${this.target.description}: ${outcome.refused}`;
    throw new BackupSelectionError(message, outcome.kind === 'empty');
  }

  /** Returns the gap-free ranges of archived log in the given timelines. */
  async listLogRanges(timelines: readonly Timeline[]): Promise<ContiguousLogRange[]> {
    const all: ContiguousLogRange[] = [];
    for (const { directory, restorePoints } of timelines) {
      const read = () => readLogRanges(this.target, directory, restorePoints);
      all.push(...(await cached(this.logRangeCache, directory, read)));
    }
    return all;
  }

  /** Reads a restore point. @throws {@link CorruptBackupError} if it is missing or corrupt. */
  readonly readRestorePoint = (restorePoint: Pick<RestorePointFile, 'name'>): Promise<RestorePoint> =>
    cached(this.restorePointCache, restorePoint.name, () => requireRestorePoint(this.target, restorePoint));

  /**
   * Loads the restore points needed for a point-in-time restore, newest first. Each restore point lists
   * archived log files to replay on top of `backup`. Returns an empty array if `restorePoint` is null.
   *
   * @throws {@link CorruptBackupError}
   */
  async loadRestorePoints({ backup, restorePoint }: RecoveryPoint): Promise<LoadedRestorePoint[]> {
    if (restorePoint === null) return [];
    const timelinePoints = this.listTimelineRestorePoints(backup);
    return restorePointsAfterBackup(backup.manifest, restorePoint, timelinePoints, this.readRestorePoint);
  }

  /** Returns the restore points of the backup's timeline, oldest first. */
  listTimelineRestorePoints(backup: StoredBackup): readonly RestorePointFile[] {
    const timeline = parentTimelineDirectory(backup.directory);
    return this.timelines.find(({ directory }) => directory === timeline)?.restorePoints ?? [];
  }

  /**
   * Returns all data files that are needed to restore the given recovery point.
   *
   * @throws {@link CorruptBackupError}
   */
  async listDataFiles(point: RecoveryPoint): Promise<DataFile[]> {
    const { directory, manifest } = point.backup;
    const logFiles = (await this.loadRestorePoints(point)).flatMap(({ content }) => content.files);
    const logDirectory = logArchiveDirectory(parentTimelineDirectory(directory));
    return [
      ...manifest.files.map((file) => ({ ...file, name: joinTargetPath(directory, file.name) })),
      ...logFiles.map((file) => ({ ...file, name: `${logDirectory}/${file.name}` })),
    ];
  }

  /**
   * Verifies the SHA-256 hashes of a recovery point's data files. No decryption key is needed.
   *
   * @param partitions - Limits the check to the files of these partitions.
   * @throws {@link CorruptBackupError}
   */
  async checkFiles(point: RecoveryPoint, partitions?: readonly number[]): Promise<void> {
    const partitionSet = new Set(partitions);
    const files = (await this.listDataFiles(point)).filter(
      (file) => partitions === undefined || file.partitions.some((partition) => partitionSet.has(partition)),
    );
    const check = (file: DataFile) =>
      cached(this.hashChecks, `${file.name} ${file.sha256}`, () => verifyStoredFileHash(this.target, file));
    for await (const _ of prefetch(files, hashConcurrency, check)) continue;
  }

  /**
   * Checks that this process has the private keys needed to restore `point`.
   *
   * The full backup and the archived log may be encrypted with different keys. The check therefore starts to
   * decrypt one file of each.
   *
   * @throws TargetError of kind `refused` if a key is missing; {@link CorruptBackupError}
   */
  async checkKeys(point: RecoveryPoint): Promise<void> {
    const files = await this.listDataFiles(point);
    const logFiles = files.splice(point.backup.manifest.files.length);
    for (const candidates of [files.sort((a, b) => a.bytes - b.bytes), logFiles]) {
      const file = candidates.find(({ name }) => isEncryptedFileName(name));
      if (file === undefined) continue;
      try {
        for await (const _ of await readDataFile(this.target, file.name)) break;
      } catch (error) {
        throw await classifyReadError(this.target, file, error);
      }
    }
  }

  /**
   * Finds the latest uncorrupted state that can be restored from the backups and is not later than the
   * requested state. Returns that state and the restore options that select it, or null if there is no such
   * state.
   */
  private async findLatestIntact(requested: RecoveryTarget): Promise<IntactPoint | null> {
    const { timelines, named } = this.scope(requested);
    const namedMs = named === undefined ? Infinity : choose.recoveryPointOfBackup(named).wallMs;
    const limitMs = requested.at ?? namedMs;
    for (const backup of choose.listReadableBackups(timelines)) {
      const { wallMs: baseMs } = choose.recoveryPointOfBackup(backup);
      if (backup.manifest.outcome !== 'good' || baseMs > limitMs) continue;
      const request = { store: '', backup: this.backupSelector(backup) };
      let best = await this.selectIfIntact(request);
      if (best === null) continue;
      // The user is probably undoing a recent change, so do not suggest a later point that may include that
      // change.
      if (requested.isPrefixRestore === true && requested.at === undefined) return best;
      const restorePoints = this.listTimelineRestorePoints(backup).filter(
        ({ wallMs }) => wallMs > baseMs && wallMs <= limitMs,
      );
      // Each restore point depends on the earlier ones, so the intact ones form a prefix of the list.
      for (let [low, high] = [0, restorePoints.length - 1]; low <= high;) {
        const middle = Math.ceil((low + high) / 2);
        const found = await this.selectIfIntact({ ...request, at: restorePoints[middle]?.wallMs ?? baseMs });
        if (found === null) high = middle - 1;
        else [best, low] = [found, middle + 1];
      }
      return best;
    }
    return null;
  }

  private async selectIfIntact(request: RecoveryTarget): Promise<IntactPoint | null> {
    try {
      const point = await this.select(request);
      await this.checkFiles(point);
      return [request, point];
    } catch (error) {
      if (error instanceof CorruptBackupError || error instanceof BackupSelectionError) return null;
      throw error;
    }
  }

  /** Returns the value of `--backup` that selects exactly this backup. */
  private backupSelector({ directory, manifest: { id } }: StoredBackup): string {
    const scope = choose.selectCandidateTimelines(this.timelines, { store: '', backup: id }, formatTimestamp);
    return 'refused' in scope ? directory : id;
  }

  /**
   * Extends the message of a {@link CorruptBackupError} with the command-line options that restore the latest
   * uncorrupted state instead. Any other error is returned unchanged.
   *
   * @param failed - The recovery point that could not be read, as formatted by `formatRecoveryPoint`. It is
   *   never suggested as the alternative.
   */
  async explainError(error: unknown, requested: RecoveryTarget, failed = ''): Promise<unknown> {
    if (!(error instanceof CorruptBackupError)) return error;
    const advice = await this.findLatestIntact(requested).then(
      (intact) => {
        if (intact === null) return 'No intact recovery point was found.';
        const [{ backup, at }, point] = intact;
        if (formatRecoveryPoint(point) === failed) return 'Select an earlier recovery point.';
        const options = `--backup ${backup}${at === undefined ? '' : ` --at ${formatTimestamp(at)}`}`;
        return `The latest intact recovery point is ${formatTimestamp(point.wallMs)}; select it with ${options}`;
      },
      (failure: unknown) => `The search for an intact recovery point failed: ${(failure as Error).message}`,
    );
    return new CorruptBackupError(`${shorten(error.message)} ${advice}`, { cause: error });
  }
}

/**
 * Shortens a long error message by removing its middle. Messages to the controller are limited to 512
 * characters, and must leave room for the advice that is appended.
 */
function shorten(reason: string): string {
  const half = 140;
  return reason.length <= 2 * half ? reason : `${reason.slice(0, half)}...${reason.slice(-half)}`;
}

function cached<T>(cache: Map<string, T>, key: string, create: () => T): T {
  const value = cache.get(key) ?? create();
  cache.set(key, value);
  return value;
}

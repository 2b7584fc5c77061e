/**
 * The data directory of a local cluster. It is locked by one launcher at a time, and stores the cluster
 * metadata that must survive restarts.
 *
 *   cluster.json   cluster.key   home.json   launcher.lock   controller/   worker-1/   worker-2/ …   logs/
 *   restore.json   the restore source, until the restore has completed
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ensureClusterKeyFile } from './cluster-key.js';
import { ensureDeploymentId } from './deployment-id.js';
import { toDataDirectoryError, prepareDataDirectory } from '../../platform/data-directory.js';
import { ProcessLock } from '../../platform/process-lock.js';
import { randomId } from '../../platform/random.js';
import { StartupError } from '../../platform/startup-error.js';
import { obsoleteFormatMessage } from '../../core/ring/data-format.js';
import { safeReplicationFactor } from '../../core/ring/replication-factor.js';
import { ObsoleteRingError, parseRingJson } from '../../core/ring/ring-json.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import { resolveTopology, type ClusterMetadata, type RequestedTopology } from './cluster-metadata.js';
import { checkScaleDown } from './scale-down-check.js';

/** Matches the files that the launcher itself writes. */
const ownFiles = /^(cluster\.json|home\.json|launcher\.(lock|pid))$/;

export interface DataDirectoryDefaults {
  partitions: number;
  workers: number;
}

/** The requested topology. `workers` is null if the user did not specify it. */
export type RequestedCluster = Omit<RequestedTopology, 'workers'> & { workers: number | null };

export class DataDirectory {
  private constructor(
    readonly folder: string,
    private readonly lock: ProcessLock,
    readonly note: ClusterMetadata,
    readonly home: string,
    readonly keyFile: string,
    readonly workers: number,
    /** A `RestoreSpec` as JSON; '' for a cluster that starts empty. */
    readonly restore: string,
  ) {}

  /**
   * Creates or opens the directory and locks it.
   *
   * @throws StartupError if it is unusable, in use, or incompatible with `wanted`.
   */
  static open(folder: string, wanted: RequestedCluster, defaults: DataDirectoryDefaults): DataDirectory {
    rejectObsoleteFolder(folder);
    prepareDataDirectory(folder, ownFiles);
    prepareDataDirectory(path.join(folder, 'logs'), /\.log(\.old)?$/);
    const lock = lockFolder(folder);
    try {
      const known = knownWorkers(folder);
      // By default, start every worker that has a data directory; otherwise keys could be unavailable.
      const workers = wanted.workers ?? Math.max(defaults.workers, known);
      const agreement = resolveTopology(
        {
          folder,
          found: readNote(folder),
          hasData: known > 0 || existsSync(ringFile(folder)),
          partitionsDefault: defaults.partitions,
          newId: randomId,
        },
        { ...wanted, workers },
      );
      if (agreement.type === 'refused') throw new StartupError(agreement.reason);
      if (workers < known) refuseToLeaveData(folder, workers);
      writeNote(folder, agreement.note);
      writeFileSync(pidFile(folder), String(process.pid));
      const home = ensureDeploymentId(folder);
      const restore = wantedRestore(folder);
      return new DataDirectory(
        folder,
        lock,
        agreement.note,
        home,
        ensureClusterKeyFile(folder),
        workers,
        restore,
      );
    } catch (error) {
      lock.release();
      throw error instanceof StartupError ? error : toDataDirectoryError(folder, error);
    }
  }

  /** Returns the data directory of the named process. */
  of(name: string): string {
    return path.join(this.folder, name);
  }

  logFile(name: string): string {
    return path.join(this.folder, 'logs', `${name}.log`);
  }

  /** Removes the restore source once the restore has completed. */
  restored(): void {
    rmSync(restoreFile(this.folder), { force: true });
  }

  close(): void {
    this.lock.release();
  }
}

function restoreFile(folder: string): string {
  return path.join(folder, 'restore.json');
}

/** Returns the restore source as JSON, or ''. A controller ignores it if the cluster already exists. */
function wantedRestore(folder: string): string {
  const file = restoreFile(folder);
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
}

/** Whether the directory contains an unfinished restore. */
export function isRestoreInProgress(folder: string): boolean {
  return existsSync(restoreFile(folder));
}

/**
 * Checks that a restore can be started or resumed in the directory.
 *
 * @param wanted - A `RestoreSpec` as JSON.
 * @throws StartupError if the directory contains a cluster or a different restore.
 */
export function checkRestore(folder: string, wanted: string): void {
  if (!existsSync(folder)) return;
  const before = wantedRestore(folder);
  // The same restore may be resumed even if it was interrupted after the ring was created.
  if (existsSync(ringFile(folder)) && before !== wanted)
    throw new StartupError(`${folder} holds a store: choose a new folder with --data-dir`);
  const isOther = before === '' ? knownWorkers(folder) > 0 : before !== wanted;
  if (isOther) {
    const what = before === '' ? 'was used by a store' : 'holds what was begun from another backup';
    throw new StartupError(`${folder} ${what}: choose a new folder with --data-dir`);
  }
}

/** Records the restore source. Call it after {@link checkRestore} and before the first start. */
export function recordRestoreSource(folder: string, wanted: string): void {
  writeFileSync(`${restoreFile(folder)}.new`, `${wanted}\n`, { flush: true });
  renameSync(`${restoreFile(folder)}.new`, restoreFile(folder));
}

function pidFile(folder: string): string {
  return path.join(folder, 'launcher.pid');
}

function ringFile(folder: string): string {
  return path.join(folder, 'controller', 'ring.json');
}

function noteFile(folder: string): string {
  return path.join(folder, 'cluster.json');
}

/** Returns the highest number among the `worker-N` directories, or 0 if there are none. */
function knownWorkers(folder: string): number {
  const numbers = readdirSync(folder).map((name) => Number(/^worker-([1-9]\d{0,2})$/.exec(name)?.[1] ?? 0));
  return Math.max(0, ...numbers);
}

function lockFolder(folder: string): ProcessLock {
  let lock: ProcessLock | null;
  try {
    lock = ProcessLock.tryAcquire(path.join(folder, 'launcher.lock'));
  } catch (error) {
    throw toDataDirectoryError(folder, error);
  }
  if (lock !== null) return lock;
  const holder = existsSync(pidFile(folder)) ? ` (process ${readFileSync(pidFile(folder), 'utf8')})` : '';
  throw new StartupError(
    `${folder} is in use by another launcher${holder}: stop that one, or choose another folder with --data-dir`,
  );
}

/**
 * Rejects a directory that predates the oldest supported data format, before anything is written to it. Missing
 * and corrupt files are reported later.
 *
 * @throws StartupError with the upgrade path
 */
function rejectObsoleteFolder(folder: string): void {
  const note = readJson(noteFile(folder));
  const isComplete = note?.formatVersion === 1 && Number.isSafeInteger(note.replicationFactor);
  if (isComplete && note.replicationFactorChosen === undefined)
    throw new StartupError(obsoleteFormatMessage(noteFile(folder)));
  try {
    parseRingJson(readJson(ringFile(folder))?.ring);
  } catch (error) {
    if (error instanceof ObsoleteRingError) throw new StartupError(obsoleteFormatMessage(ringFile(folder)));
  }
}

/** Returns the parsed content of a file, or null if it is missing or invalid. */
function readJson(file: string): Record<string, unknown> | null {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown> | null;
  } catch {
    return null;
  }
}

function readNote(folder: string): ClusterMetadata | null {
  const file = noteFile(folder);
  if (!existsSync(file)) return noteFromRing(folder);
  let note: Partial<ClusterMetadata> | null;
  try {
    note = JSON.parse(readFileSync(file, 'utf8')) as Partial<ClusterMetadata> | null;
  } catch (error) {
    const known = noteFromRing(folder);
    if (known !== null) return known;
    const text = `${file} is damaged: put it back, or choose another folder with --data-dir`;
    throw new StartupError(text, { cause: error });
  }
  const { formatVersion, clusterId, partitions, replicationFactor } = note ?? {};
  const isWhole = Number.isSafeInteger(partitions) && Number.isSafeInteger(replicationFactor);
  if (formatVersion !== 1 || typeof clusterId !== 'string' || !isWhole) {
    throw new StartupError(
      Number(formatVersion) > 1
        ? `${file} was written by a newer release: start that one, or choose another folder with --data-dir`
        : `${file} is damaged: put it back, or choose another folder with --data-dir`,
    );
  }
  // The ring takes precedence: a restored cluster has the partition count of its backup.
  return { ...(note as ClusterMetadata), partitions: noteFromRing(folder)?.partitions ?? Number(partitions) };
}

/**
 * Throws StartupError if a partition would lose its quorum. An unreadable ring is left for the controller to
 * report.
 */
function refuseToLeaveData(folder: string, workers: number): void {
  let ring: RingRecord;
  try {
    ring = parseRingJson((JSON.parse(readFileSync(ringFile(folder), 'utf8')) as { ring?: unknown }).ring);
  } catch {
    return;
  }
  const started = Array.from({ length: workers }, (_, index) => `worker-${index + 1}`);
  const problem = checkScaleDown(ring, started);
  if (problem !== '') throw new StartupError(problem);
}

/**
 * Reconstructs the cluster metadata from the persisted ring. Returns null if the ring is missing or invalid.
 */
function noteFromRing(folder: string): ClusterMetadata | null {
  const file = ringFile(folder);
  if (!existsSync(file)) return null;
  try {
    const { ring } = JSON.parse(readFileSync(file, 'utf8')) as { ring?: Record<string, unknown> };
    const { clusterId, partitionCount: partitions, replicationFactor } = ring ?? {};
    const isWhole = Number.isSafeInteger(partitions) && Number.isSafeInteger(replicationFactor);
    if (typeof clusterId !== 'string' || !isWhole) return null;
    // The default never exceeds the safe factor, so a larger one was set explicitly.
    const replicationFactorChosen = Number(replicationFactor) > safeReplicationFactor;
    return {
      formatVersion: 1,
      clusterId,
      partitions,
      replicationFactor,
      replicationFactorChosen,
    } as ClusterMetadata;
  } catch {
    // This is only a fallback. The controller reports a corrupt ring.
    return null;
  }
}

/** Writes the cluster metadata atomically and durably, because the directory is unusable without it. */
function writeNote(folder: string, note: ClusterMetadata): void {
  const file = noteFile(folder);
  const text = `${JSON.stringify(note, null, 2)}\n`;
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  writeFileSync(`${file}.new`, text, { flush: true });
  renameSync(`${file}.new`, file);
}

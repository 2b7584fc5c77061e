/**
 * The data directory of a local cluster. It is locked by one launcher at a time, and stores the cluster
 * metadata that must survive restarts.
 *
 *   cluster.json   cluster.key   home.json   launcher.lock   controller/   worker-1/   worker-2/ …   logs/
 *   restore.json   the restore source, until the restore has completed
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ensureDeploymentId } from './deployment-id.js';
import {
  rejectObsoleteRingStore,
  toDataDirectoryError,
  prepareDataDirectory,
  readJsonFile,
} from '../../platform/data-directory.js';
import { ProcessLock } from '../../platform/process-lock.js';
import { randomId } from '../../platform/random.js';
import { StartupError } from '../../platform/startup-error.js';
import { obsoleteFormatMessage } from '../../core/ring/data-format.js';
import { safeReplicationFactor } from '../../core/ring/replication-factor.js';
import { parseRingJson } from '../../core/ring/ring-json.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import {
  metadataFormatVersion,
  resolveTopology,
  type ClusterMetadata,
  type RequestedTopology,
} from './cluster-metadata.js';
import { checkScaleDown } from './scale-down-check.js';
import { replaceFile } from '../../platform/file-sync.js';
import { generateClusterKey } from '../../platform/stream/cluster-keys.js';
import { isObsoleteStoreFile } from '../../platform/store-header.js';

/** Matches the files that the launcher itself writes. */
const ownFiles = /^(cluster\.json|home\.json|launcher\.(lock|pid))$/;

const metadataFile = (directory: string) => path.join(directory, 'cluster.json');
const pidFile = (directory: string) => path.join(directory, 'launcher.pid');
const restoreFile = (directory: string) => path.join(directory, 'restore.json');
const ringFile = (directory: string) => path.join(directory, 'controller', 'ring.json');
const otherDirectory = 'choose another directory with --data-dir';

/** The requested topology. `workers` is null if the user did not specify it. */
export type RequestedClusterTopology = Omit<RequestedTopology, 'workers'> & { workers: number | null };

export class DataDirectory {
  readonly deploymentId: string;
  /** The backup to restore from, as a `RestoreSpec` in JSON; '' for a cluster that starts empty. */
  readonly restore: string;
  /** The file with the cluster key. It is generated once, and only its owner can read it. */
  readonly keyFile: string;

  private constructor(
    readonly directory: string,
    private readonly lock: ProcessLock,
    readonly metadata: ClusterMetadata,
    readonly workers: number,
  ) {
    this.deploymentId = ensureDeploymentId(directory);
    this.restore = readRestoreSource(directory);
    this.keyFile = path.resolve(directory, 'cluster.key');
    if (!existsSync(this.keyFile)) replaceFile(this.keyFile, generateClusterKey(), 0o600);
  }

  /**
   * Creates or opens the directory and locks it.
   *
   * @throws StartupError if it is unusable, in use, or incompatible with `requested`.
   */
  static open(directory: string, requested: RequestedClusterTopology, defaultWorkers: number): DataDirectory {
    rejectObsoleteDirectory(directory);
    prepareDataDirectory(directory, ownFiles);
    prepareDataDirectory(path.join(directory, 'logs'), /\.log(\.old)?$/);
    const lock = lockDirectory(directory);
    try {
      const known = highestWorkerNumber(directory);
      // By default, start every worker that has a data directory; otherwise keys could be unavailable.
      const workers = requested.workers ?? Math.max(defaultWorkers, known);
      const found = readMetadata(directory);
      const hasData = known > 0 || existsSync(ringFile(directory));
      const state = { directory, found, hasData, newId: randomId };
      const metadata = resolveTopology(state, { ...requested, workers });
      if (workers < known) rejectUnsafeScaleDown(directory, workers);
      writeMetadata(directory, metadata);
      writeFileSync(pidFile(directory), String(process.pid));
      return new DataDirectory(directory, lock, metadata, workers);
    } catch (error) {
      lock.release();
      throw error instanceof StartupError ? error : toDataDirectoryError(directory, error);
    }
  }

  /** Returns the data directory of the named process. */
  processDirectory(name: string): string {
    return path.join(this.directory, name);
  }

  logFile(name: string): string {
    return path.join(this.directory, 'logs', `${name}.log`);
  }

  /**
   * Marks the restore from a backup as complete, by deleting the file that records which backup is being
   * restored.
   */
  markRestored(): void {
    rmSync(restoreFile(this.directory), { force: true });
  }

  close(): void {
    this.lock.release();
  }
}

/**
 * Returns the backup that is being restored into the data directory, as a JSON-encoded `RestoreSpec`. Returns
 * '' if no restore is in progress.
 */
function readRestoreSource(directory: string): string {
  const file = restoreFile(directory);
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
}

/** Whether the directory contains an unfinished restore. */
export function isRestoreInProgress(directory: string): boolean {
  return existsSync(restoreFile(directory));
}

/**
 * Checks that a restore can be started or resumed in the directory.
 *
 * @param requested - A `RestoreSpec` as JSON.
 * @throws StartupError if the directory contains a cluster or a different restore.
 */
export function checkRestoreAllowed(directory: string, requested: string): void {
  if (!existsSync(directory)) return;
  const before = readRestoreSource(directory);
  // The same restore may be resumed even if it was interrupted after the ring was created.
  if (existsSync(ringFile(directory)) && before !== requested)
    throw new StartupError(`${directory} already contains a cluster: choose a new directory with --data-dir`);
  const isOther = before === '' ? highestWorkerNumber(directory) > 0 : before !== requested;
  if (isOther) {
    const what = before === '' ? 'contains worker data' : 'contains an unfinished restore of another backup';
    throw new StartupError(`${directory} ${what}: choose a new directory with --data-dir`);
  }
}

/** Records the restore source. Call it after {@link checkRestoreAllowed} and before the first start. */
export function recordRestoreSource(directory: string, requested: string): void {
  replaceFile(restoreFile(directory), `${requested}\n`);
}

/** Returns the highest number among the `worker-N` directories, or 0 if there are none. */
function highestWorkerNumber(directory: string): number {
  const numberOf = (name: string) => Number(/^worker-([1-9]\d{0,2})$/.exec(name)?.[1] ?? 0);
  return Math.max(0, ...readdirSync(directory).map(numberOf));
}

function lockDirectory(directory: string): ProcessLock {
  let lock: ProcessLock | null;
  try {
    lock = ProcessLock.tryAcquire(path.join(directory, 'launcher.lock'));
  } catch (error) {
    throw toDataDirectoryError(directory, error);
  }
  if (lock !== null) return lock;
  const file = pidFile(directory);
  const holder = existsSync(file) ? ` (process ${readFileSync(file, 'utf8')})` : '';
  throw new StartupError(
    `${directory} is in use by another launcher${holder}: stop it, or ${otherDirectory}`,
  );
}

/**
 * Rejects a directory that predates the oldest supported data format, before anything is written to it. Missing
 * and corrupt files are reported later.
 *
 * @throws StartupError with the upgrade path
 */
function rejectObsoleteDirectory(directory: string): void {
  const version = readJsonFile(metadataFile(directory))?.formatVersion;
  if (typeof version === 'number' && version < metadataFormatVersion)
    throw new StartupError(obsoleteFormatMessage(directory));
  rejectObsoleteRingStore(path.dirname(ringFile(directory)));
  for (const name of listDirectory(directory).filter((entry) => entry.startsWith('worker-'))) {
    const file = ['log.db', 'table.db']
      .map((one) => path.join(directory, name, one))
      .find(isObsoleteStoreFile);
    if (file !== undefined) throw new StartupError(obsoleteFormatMessage(file));
  }
}

/** Returns the entries of a directory, or none if it is missing or unreadable. */
function listDirectory(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

function readMetadata(directory: string): ClusterMetadata | null {
  const file = metadataFile(directory);
  if (!existsSync(file)) return metadataFromRing(directory);
  const corruptMessage = `${file} is corrupt: restore the file, or ${otherDirectory}`;
  let metadata: Partial<ClusterMetadata> | null;
  try {
    metadata = JSON.parse(readFileSync(file, 'utf8')) as Partial<ClusterMetadata> | null;
  } catch (error) {
    const known = metadataFromRing(directory);
    if (known !== null) return known;
    throw new StartupError(corruptMessage, { cause: error });
  }
  const { formatVersion, clusterId, partitions, replicationFactor } = metadata ?? {};
  const isValid = Number.isSafeInteger(partitions) && Number.isSafeInteger(replicationFactor);
  if (Number(formatVersion) > metadataFormatVersion)
    throw new StartupError(`${file} was written by a newer release: use that release, or ${otherDirectory}`);
  if (formatVersion !== metadataFormatVersion || typeof clusterId !== 'string' || !isValid)
    throw new StartupError(corruptMessage);
  // The ring takes precedence: a restored cluster has the partition count of its backup.
  const actualPartitions = metadataFromRing(directory)?.partitions ?? Number(partitions);
  return { ...(metadata as ClusterMetadata), partitions: actualPartitions };
}

/**
 * Throws StartupError if a partition would lose its quorum with only `workers` workers. The check is skipped
 * if the controller's ring file (the replica placement) is unreadable, which the controller reports itself.
 */
function rejectUnsafeScaleDown(directory: string, workers: number): void {
  let ring: RingRecord;
  try {
    ring = parseRingJson(readJsonFile(ringFile(directory))?.ring);
  } catch {
    return;
  }
  const started = Array.from({ length: workers }, (_, index) => `worker-${index + 1}`);
  const problem = checkScaleDown(ring, started);
  if (problem !== '') throw new StartupError(problem);
}

/**
 * Reconstructs the cluster metadata from the controller's ring file (the replica placement). Returns null if
 * that file is missing or invalid.
 */
function metadataFromRing(directory: string): ClusterMetadata | null {
  const ring = readJsonFile(ringFile(directory))?.ring as Partial<RingRecord> | undefined;
  const { clusterId, partitionCount: partitions = NaN, replicationFactor = NaN } = ring ?? {};
  const isValid = Number.isSafeInteger(partitions) && Number.isSafeInteger(replicationFactor);
  if (typeof clusterId !== 'string' || !isValid) return null;
  // The default never exceeds the safe factor, so a larger one was set explicitly.
  const replicationFactorChosen = replicationFactor > safeReplicationFactor;
  return {
    formatVersion: metadataFormatVersion,
    clusterId,
    partitions,
    replicationFactor,
    replicationFactorChosen,
  };
}

/** Writes the cluster metadata atomically and durably, because the directory is unusable without it. */
function writeMetadata(directory: string, metadata: ClusterMetadata): void {
  const file = metadataFile(directory);
  const text = `${JSON.stringify(metadata, null, 2)}\n`;
  if (!existsSync(file) || readFileSync(file, 'utf8') !== text) replaceFile(file, text);
}

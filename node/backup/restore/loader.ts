/**
 * The "loader" child process, which builds new database files for a worker from a backup. It is a separate
 * process because loading can take much memory and time, and a failure must not affect the worker. It
 * receives one task and reports its progress.
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { formatRecoveryPoint } from '../../../core/backup/recovery-window.js';
import { parseRestoreSpec, type RestoreSpec } from '../../../core/backup/restore-spec.js';
import {
  partitionsMissingFromBackup,
  partialBackupWarning,
  type Manifest,
} from '../../../core/backup/manifest.js';
import type { RestoreSourceBackup, RestoreCommand } from '../../../core/backup/restore-message.js';
import type { IdempotencyLimits } from '../../../core/replication/state/partition-clock.js';
import { randomId } from '../../../platform/random.js';
import { BackupCatalog, BackupSelectionError } from '../../../backup/read/backup-catalog.js';
import { CorruptBackupError } from '../../../backup/read/backup-file-downloader.js';
import { openTarget } from '../../../backup/targets/open-target.js';
import { PointInTimeReader } from '../../../backup/read/point-in-time-reader.js';
import type { BackupTarget } from '../../../backup/targets/target.js';
import { describeError } from '../../storage/storage-error.js';
import { buildLocalStore, type RestoredPartition } from './build-local-store.js';
import { RestoreStagingDirectory } from './staging-directory.js';

export interface RestoreLoaderTask {
  /** A `RestoreSpec` as JSON. */
  specJson: string;
  /**
   * The controller's restore command, which lists the partitions to load from the backup. If null, no data is
   * loaded: the child process only chooses which backup to restore and reports its choice.
   */
  command: RestoreCommand | null;
  dataDir: string;
  clusterId: string;
  limits: IdempotencyLimits;
}

/** A progress or result message from the loader to the worker. */
export type RestoreLoaderReport =
  | { type: 'found'; found: RestoreSourceBackup }
  | { type: 'loaded'; count: number }
  | { type: 'whole'; storeId: string }
  /** Loading the backup failed. If `isPermanent` is true, retrying the same request cannot succeed. */
  | { type: 'failed'; reason: string; isPermanent: boolean };

type Send = (report: RestoreLoaderReport) => void;

/**
 * Returns the IPC message handler of the child process that loads a backup. The handler runs one task and
 * sends the result to the parent process, which then terminates the child.
 */
export function createMessageHandler(send: Send) {
  return async (task: RestoreLoaderTask): Promise<void> => {
    try {
      send(await run(task, send));
    } catch (error) {
      send({ type: 'failed', reason: describeError(error), isPermanent: isPermanent(error) });
    }
  };
}

/**
 * Selects a backup or loads it, depending on the task, and returns the result. `send` receives progress
 * reports.
 */
async function run(task: RestoreLoaderTask, send: Send): Promise<RestoreLoaderReport> {
  const spec = parseRestoreSpec(task.specJson);
  if (spec === null) throw new BackupSelectionError('The restore request is malformed.', false);
  const target = await openTarget(spec.target);
  const { command } = task;
  if (command === null) return { type: 'found', found: await selectRecoveryPoint(target, spec) };
  try {
    return { type: 'whole', storeId: await load(target, command, task, send) };
  } catch (error) {
    if (!(error instanceof CorruptBackupError)) throw error;
    throw await (await BackupCatalog.open(target)).explainError(error, spec, command.folder);
  }
}

/** Builds the local store and returns its ID. */
async function load(target: BackupTarget, command: RestoreCommand, task: RestoreLoaderTask, send: Send) {
  const { specJson, dataDir, clusterId, limits } = task;
  const staging = new RestoreStagingDirectory(dataDir);
  const files = path.join(staging.directory, 'files');
  // Remove temporary files left by a loader that was killed.
  rmSync(files, { recursive: true, force: true });
  const { partitions } = command;
  const options = { partitions, idempotencyTtlMs: limits.idempotencyTtlMs };
  await using source = await PointInTimeReader.open(target, command.folder, files, options);
  const { manifest, instantMs, highestEpoch } = source;
  const found = toFoundBackup(command.folder, manifest, { instantMs, highestEpoch });
  send({ type: 'found', found });
  staging.begin({ wanted: specJson, order: command, found });
  const warning = partialBackupWarning(manifest);
  if (warning !== null) process.stderr.write(`kvorum: warning: ${warning}\n`);
  const { directory } = staging;
  const plan = { directory, clusterId, newStoreId: randomId(), limits, restoreCommand: command };
  const storeId = await buildLocalStore(
    plan,
    (partition) => readPartition(source, partition),
    (count) => send({ type: 'loaded', count }),
  );
  staging.complete(storeId);
  return storeId;
}

/**
 * Opens one partition of a backup for reading. Returns an empty partition if the backup is incomplete and
 * does not contain that partition.
 */
async function readPartition(source: PointInTimeReader, partition: number): Promise<RestoredPartition> {
  const { manifest } = source;
  if (manifest.outcome === 'good' || !partitionsMissingFromBackup(manifest).includes(partition))
    return source.unresolvedPartition(partition);
  const noRows = () => [];
  return {
    partition,
    seq: 0,
    logTime: 0,
    rows: noRows,
    idempotencyRecords: noRows,
    [Symbol.dispose]: () => undefined,
  };
}

/**
 * Selects the backup and point in time to restore. The data files are not verified here, but later while they
 * are loaded.
 */
async function selectRecoveryPoint(target: BackupTarget, spec: RestoreSpec): Promise<RestoreSourceBackup> {
  const catalog = await BackupCatalog.open(target);
  const point = await catalog.selectIntact(spec, (point) => catalog.checkKeys(point));
  const warning = catalog.newerPartialWarning(spec, point);
  if (warning !== null) process.stderr.write(`kvorum: warning: ${warning}\n`);
  const { manifest } = point.backup;
  const restorePoint =
    point.restorePoint === null ? null : await catalog.readRestorePoint(point.restorePoint);
  const highestEpoch = Math.max(manifest.highestEpoch, restorePoint?.highestEpoch ?? 0);
  return toFoundBackup(formatRecoveryPoint(point), manifest, { instantMs: point.wallMs, highestEpoch });
}

/**
 * Returns whether retrying a restore after this error is pointless. Storage errors, a missing decryption key
 * and an empty backup target are not permanent, because an administrator can fix them between retries.
 */
function isPermanent(error: unknown): boolean {
  return error instanceof CorruptBackupError || (error instanceof BackupSelectionError && !error.isEmpty);
}

function toFoundBackup(
  directory: string,
  { partitionCount, endedAtMs }: Manifest,
  { instantMs, highestEpoch }: { instantMs: number; highestEpoch: number },
): RestoreSourceBackup {
  const writtenMs = Math.max(endedAtMs, instantMs);
  return { folder: directory, partitionCount, highestEpoch, endedAtMs: writtenMs, instantMs };
}

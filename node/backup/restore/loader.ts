/**
 * Loads a backup into a new local store. It runs in a child process, because loading can take much memory and
 * time, and a failure must not affect the worker. The child receives one task and reports its progress.
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { formatRecoveryPoint } from '../../../core/backup/recovery-window.js';
import { parseRestoreSpec, type RestoreSpec } from '../../../core/backup/restore-spec.js';
import { missingPartitions, missingPartitionsWarning, type Manifest } from '../../../core/backup/manifest.js';
import type { FoundBackup, RestoreCommand } from '../../../core/backup/restore-message.js';
import type { IdempotencyLimits } from '../../../core/replication/state/log-time.js';
import { randomId } from '../../../platform/random.js';
import { BackupCatalog, BackupSelectionError } from '../../../backup/read/backup-catalog.js';
import { CorruptBackupError } from '../../../backup/read/downloaded-files.js';
import { openTarget } from '../../../backup/targets/open-target.js';
import { PointInTimeReader } from '../../../backup/read/point-in-time.js';
import type { BackupTarget } from '../../../backup/targets/target.js';
import { describeError } from '../../storage/storage-error.js';
import { buildLocalStore, type RestoredPartition } from './build-local-store.js';
import { RestoreStagingDirectory } from './staging-directory.js';

export interface LoaderTask {
  /** A `RestoreSpec` as JSON. */
  wanted: string;
  /** The partitions to load, or null to only select the backup. */
  order: RestoreCommand | null;
  dataDir: string;
  clusterId: string;
  limits: IdempotencyLimits;
}

/** A progress or result message from the loader to the worker. */
export type LoaderReport =
  | { type: 'found'; found: FoundBackup }
  | { type: 'loaded'; count: number }
  | { type: 'whole'; storeId: string }
  /** `isPermanent`: retrying the same request cannot succeed. */
  | { type: 'failed'; reason: string; isPermanent: boolean };

type Send = (word: LoaderReport) => void;

/** Returns the message handler of the `loader` child process. The worker terminates it after the result. */
export function createHandler(send: Send) {
  return async (task: LoaderTask): Promise<void> => {
    try {
      send(await run(task, send));
    } catch (error) {
      send({ type: 'failed', reason: describeError(error), isPermanent: isPermanent(error) });
    }
  };
}

/** Runs a task and returns its result. `send` receives the progress messages. */
async function run(task: LoaderTask, send: Send): Promise<LoaderReport> {
  const wanted = parseRestoreSpec(task.wanted);
  if (wanted === null) throw new BackupSelectionError('The restore request is malformed.', false);
  const target = await openTarget(wanted.target);
  const { order } = task;
  if (order === null) return { type: 'found', found: await choose(target, wanted) };
  try {
    return { type: 'whole', storeId: await load(target, order, task, send) };
  } catch (error) {
    if (!(error instanceof CorruptBackupError)) throw error;
    throw await (await BackupCatalog.open(target)).explain(error, wanted, order.folder);
  }
}

/** Builds the local store and returns its ID. */
async function load(
  target: BackupTarget,
  order: RestoreCommand,
  task: LoaderTask,
  send: Send,
): Promise<string> {
  const { wanted: text, dataDir, clusterId, limits } = task;
  const store = new RestoreStagingDirectory(dataDir);
  const files = path.join(store.folder, 'files');
  // Remove temporary files left by a loader that was killed.
  rmSync(files, { recursive: true, force: true });
  const { partitions } = order;
  const options = { partitions, rememberMs: limits.idempotencyTtlMs };
  const source = await PointInTimeReader.open(target, order.folder, files, options);
  try {
    const { manifest, instantMs, highestEpoch } = source;
    const found = foundBackup(order.folder, manifest, { instantMs, highestEpoch });
    send({ type: 'found', found });
    store.begin({ wanted: text, order, found });
    const warning = missingPartitionsWarning(manifest);
    if (warning !== null) process.stderr.write(`kvorum: warning: ${warning}\n`);
    const { folder } = store;
    const making = { folder, clusterId, newStoreId: randomId(), limits, order };
    const storeId = await buildLocalStore(
      making,
      (partition) => readPartition(source, partition),
      (count) => send({ type: 'loaded', count }),
    );
    store.complete(storeId);
    return storeId;
  } finally {
    await source.close();
  }
}

/** Returns an empty partition in place of one that a partial backup lacks. */
async function readPartition(source: PointInTimeReader, partition: number): Promise<RestoredPartition> {
  const { manifest } = source;
  if (manifest.outcome === 'good' || !missingPartitions(manifest).includes(partition))
    return source.partition(partition);
  return { partition, seq: 0, logTime: 0, rows: () => [], replies: () => [], close: () => undefined };
}

/** Selects the recovery point. Its data files are checked while they are loaded. */
async function choose(target: BackupTarget, wanted: RestoreSpec): Promise<FoundBackup> {
  const catalog = await BackupCatalog.open(target);
  const instant = await catalog.selectIntact(wanted, (point) => catalog.checkKeys(point));
  const warning = catalog.newerPartialWarning(wanted, instant);
  if (warning !== null) process.stderr.write(`kvorum: warning: ${warning}\n`);
  const { manifest } = instant.backup;
  const mark = instant.restorePoint === null ? null : await catalog.readMark(instant.restorePoint);
  const highestEpoch = Math.max(manifest.highestEpoch, mark?.highestEpoch ?? 0);
  return foundBackup(formatRecoveryPoint(instant), manifest, { instantMs: instant.wallMs, highestEpoch });
}

/** Errors of the target or the local disk, a missing key and an empty target can be fixed while retrying. */
function isPermanent(error: unknown): boolean {
  return error instanceof CorruptBackupError || (error instanceof BackupSelectionError && !error.isEmpty);
}

function foundBackup(
  folder: string,
  { partitionCount, endedAtMs }: Manifest,
  { instantMs, highestEpoch }: { instantMs: number; highestEpoch: number },
): FoundBackup {
  const writtenMs = Math.max(endedAtMs, instantMs);
  return { folder, partitionCount, highestEpoch, endedAtMs: writtenMs, instantMs };
}

/**
 * Recovers a worker's two database files, the replication log and the key-value table, after a crash.
 * Recovery has three steps:
 * - Sync both files to disk.
 * - Finish installing any snapshot that the log records as installed.
 * - Reject files that are inconsistent.
 *
 * Committed entries are applied later, like any others, so that a worker can start even if they do not fit.
 *
 * It uses no threads, clocks or randomness, so the deterministic test simulator can run it too.
 */
import { isRuleEnabled } from '../../core/safety-rules.js';
import type {
  LogWriterCommand,
  RecoveredLocalStore,
} from '../../core/protocol/messages/log-writer-command.js';
import type { LogFile, LogSummary } from './log/log-file.js';
import { DataLossError, StorageError } from './storage-error.js';
import type { TableFile } from './table/table-file.js';

/** Identifies the worker that is opening its database files. `bootId` identifies this start of its process. */
export interface WorkerBootIdentity {
  worker: string;
  bootId: string;
}

const anonymousBoot: WorkerBootIdentity = { worker: '', bootId: '' };

/**
 * Recovers a worker's replication log and key-value table after a restart, and returns the recovered state.
 * Also records in the log file that the worker process has started.
 *
 * @throws DataLossError if the files have lost data.
 * @throws StorageError if they cannot be read or synced.
 */
export function recoverLocalStore(log: LogFile, table: TableFile, boot = anonymousBoot): RecoveredLocalStore {
  if (log.store.storeId !== table.storeId) {
    throw new DataLossError(
      `store ID mismatch: the log has ${log.store.storeId}, the table has ${table.storeId}`,
    );
  }
  if (!log.store.endedCleanly) {
    log.makeDurable();
    table.makeDurable();
  }
  const known = new Set<number>();
  for (const replica of log.summaries()) {
    known.add(replica.partition);
    recoverReplica(log, table, replica);
  }
  for (const partition of table.partitions()) {
    if (known.has(partition)) continue;
    if (isRuleEnabled('promise-survives-delete')) {
      throw new DataLossError(`the table contains partition ${partition}, which is not in the log`);
    }
    table.drop(partition);
  }
  table.checkpoint();
  log.recordBoot(boot);
  return log.recovered(
    (partition) => table.replica(partition)?.appliedSeq ?? 0,
    (partition) => table.replica(partition)?.appliedLogTime ?? 0,
  );
}

function recoverReplica(log: LogFile, table: TableFile, replica: LogSummary): void {
  const { partition } = replica;
  if (replica.syncedEpoch === 0) {
    // Keep the rows until a snapshot transfer replaces them.
    if (replica.lostLog) return table.dropStage(partition);
    // The replica was deleted or never synced. Drop its rows; the log still keeps the highest epoch that it
    // promised.
    if (table.partitions().includes(partition)) throwIfFull(table.drop(partition));
    return;
  }
  finishSnapshotInstall(table, replica);
  const appliedSeq = table.replica(partition)?.appliedSeq ?? 0;
  if (appliedSeq > replica.lastSeq) {
    throw dataLossError(partition, `the table is at ${appliedSeq}, the log ends at ${replica.lastSeq}`);
  }
  if (appliedSeq < replica.baseSeq) {
    throw dataLossError(partition, `the table is at ${appliedSeq}, the log starts after ${replica.baseSeq}`);
  }
  const corruptSeq = log.corruptSeqs.get(partition) ?? 0;
  if (corruptSeq > appliedSeq) {
    // The replica may have acknowledged the corrupt entry, and a truncated log would look as if it never had
    // it, so mark the log as lost. Keep the rows: after a power loss, the other replicas may be corrupt too.
    return commit(log, { type: 'loseLog', partition });
  }
  // The corrupt entries are already durable in the table, so they can be compacted away.
  if (corruptSeq > 0) commit(log, { type: 'trim', partition, throughSeq: corruptSeq });
}

function finishSnapshotInstall(table: TableFile, { partition, snapshotNumber, baseSeq }: LogSummary): void {
  if ((table.replica(partition)?.snapshotNumber ?? 0) !== snapshotNumber) {
    const stage = table.stageOf(partition);
    if (stage?.number !== snapshotNumber || !stage.complete) {
      if (isRuleEnabled('snapshot-before-log'))
        throw dataLossError(partition, `the table is missing snapshot ${snapshotNumber}`);
      const empty = { number: snapshotNumber, atSeq: baseSeq, chunk: 0, rows: new Uint8Array(0), last: true };
      if (stage?.number !== snapshotNumber) table.stage(partition, empty);
    }
    throwIfFull(table.installSnapshot(partition, snapshotNumber));
  }
  table.dropStage(partition);
}

function commit(log: LogFile, command: LogWriterCommand): void {
  for (const { status } of log.commit([command])) throwIfFull(status);
}

function throwIfFull(outcome: string): void {
  if (outcome === 'full') throw new StorageError('not enough disk space to recover the local store');
}

function dataLossError(partition: number, detail: string): DataLossError {
  return new DataLossError(`partition ${partition}: ${detail}`);
}

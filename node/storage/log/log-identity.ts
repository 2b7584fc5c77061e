/**
 * Reads and writes the log file's `owner` and `runs` tables, which record the worker that owns the file and
 * its most recent process starts.
 */
import type Database from 'better-sqlite3';
import type { BootRecord } from '../../../core/protocol/messages/log-command.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { checksumOfFields } from '../../../platform/checksum.js';
import { DataLossError, ForeignStoreError } from '../storage-error.js';

export interface LocalStoreOwnerRow {
  /** ID of the worker that owns the local store, or '' if no worker has started on it yet. */
  worker: string;
  /**
   * ID of the installation (deployment) whose controller last confirmed that these database files belong to
   * it, or '' if no controller has done so.
   */
  deploymentId: string;
  /**
   * Number of transactions that changed a replica's promised or synced replication epoch. It is part of
   * `LogState.position`, the counter that reveals a log file that was replaced by an older copy.
   */
  changes: number;
}

export type OwnerColumns = [worker: string, home: string, changes: number, checksum: number];
export type BootColumns = [bootCount: number, runId: string, startPosition: number, checksum: number];

/** Number of most recent process starts that the log file keeps a record of. */
export const maxRecordedBoots = 64;

export function encodeOwnerRow({ worker, deploymentId, changes }: LocalStoreOwnerRow): OwnerColumns {
  return [worker, deploymentId, changes, checksumOfFields([worker, deploymentId, changes])];
}

export function encodeBootRow({ bootCount, runId, startPosition }: BootRecord): BootColumns {
  return [bootCount, runId, startPosition, checksumOfFields([bootCount, runId, startPosition])];
}

export class LogIdentity {
  private readonly ownerStatement;
  private readonly bootStatement;
  private readonly pruneBootsStatement;

  constructor(private readonly database: Database.Database) {
    this.ownerStatement = database.prepare<OwnerColumns>(
      'INSERT OR REPLACE INTO owner VALUES (1, ?, ?, ?, ?)',
    );
    this.bootStatement = database.prepare<BootColumns>('INSERT OR REPLACE INTO runs VALUES (?, ?, ?, ?)');
    this.pruneBootsStatement = database.prepare<[number]>('DELETE FROM runs WHERE boot_count <= ?');
  }

  /** Writes the rows that are not null. Must be called inside a transaction. */
  write(owner: OwnerColumns | null, boot: BootColumns | null): void {
    if (owner !== null) this.ownerStatement.run(...owner);
    if (boot === null) return;
    this.bootStatement.run(...boot);
    this.pruneBootsStatement.run(boot[0] - maxRecordedBoots);
  }

  /**
   * Returns the row that records which worker and deployment own the log file.
   *
   * @throws DataLossError if the row is corrupt.
   */
  owner(): LocalStoreOwnerRow {
    const sql = 'SELECT worker, home, changes, checksum FROM owner';
    const found = this.database.prepare<[], OwnerColumns>(sql).raw().get();
    if (found === undefined) return { worker: '', deploymentId: '', changes: 0 };
    const [worker, deploymentId, changes, checksum] = found;
    if (checksum !== checksumOfFields([worker, deploymentId, changes])) {
      throw new DataLossError(`${this.database.name}: the metadata row of the owner is corrupt`);
    }
    return { worker, deploymentId, changes };
  }

  /** Returns the recorded starts of the worker process, oldest first. Corrupt rows are omitted. */
  boots(): BootRecord[] {
    const rows = this.database.prepare<[], BootColumns>('SELECT * FROM runs ORDER BY boot_count').raw().all();
    return rows
      .filter(
        ([bootCount, runId, startPosition, storedChecksum]) =>
          storedChecksum === checksumOfFields([bootCount, runId, startPosition]),
      )
      .map(([bootCount, runId, startPosition]) => ({ bootCount, runId, startPosition }));
  }
}

/**
 * Checks that a data directory is unclaimed or belongs to this worker.
 *
 * @throws ForeignStoreError if another worker owns it.
 */
export function assertOwnedByWorker(worker: string, owner: LocalStoreOwnerRow, directory: string): void {
  if (!isRuleEnabled('store-matches-worker') || owner.worker === '' || owner.worker === worker) return;
  throw new ForeignStoreError(
    `${directory} belongs to ${owner.worker}, not to ${worker}; it was not modified. ` +
      'Start each worker with its own data directory or volume',
  );
}

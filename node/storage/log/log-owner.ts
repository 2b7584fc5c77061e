/** The log's `owner` and `runs` tables: the worker that owns the store, and its latest starts. */
import type Database from 'better-sqlite3';
import type { StoreRun } from '../../../core/protocol/log-command.js';
import { holds } from '../../../core/rules.js';
import { fieldsChecksum } from '../checksum.js';
import { StoreLostData, ForeignStore } from '../storage-error.js';

export interface OwnerRow {
  /** '' until a worker has claimed the store. */
  worker: string;
  /** Where it was last confirmed by its controller; '' if it never was. */
  home: string;
  /** Transactions that changed a promise or a synced epoch: part of the store's position. */
  changes: number;
}

export type OwnerColumns = [worker: string, home: string, changes: number, checksum: number];
export type RunColumns = [bootCount: number, runId: string, begunAt: number, checksum: number];

/** Runs that a store lists: the newest. */
export const runsMax = 64;

export function ownerColumns({ worker, home, changes }: OwnerRow): OwnerColumns {
  return [worker, home, changes, fieldsChecksum([worker, home, changes])];
}

export function runColumns({ bootCount, runId, begunAt }: StoreRun): RunColumns {
  return [bootCount, runId, begunAt, fieldsChecksum([bootCount, runId, begunAt])];
}

export class LogOwner {
  private readonly ownerStatement;
  private readonly runStatement;
  private readonly forgetRunStatement;

  constructor(private readonly database: Database.Database) {
    this.ownerStatement = database.prepare<OwnerColumns>(
      'INSERT OR REPLACE INTO owner VALUES (1, ?, ?, ?, ?)',
    );
    this.runStatement = database.prepare<RunColumns>('INSERT OR REPLACE INTO runs VALUES (?, ?, ?, ?)');
    this.forgetRunStatement = database.prepare<[number]>('DELETE FROM runs WHERE boot_count <= ?');
  }

  /** Inside a transaction. */
  write(owner: OwnerColumns | null, run: RunColumns | null): void {
    if (owner !== null) this.ownerStatement.run(...owner);
    if (run === null) return;
    this.runStatement.run(...run);
    this.forgetRunStatement.run(run[0] - runsMax);
  }

  /** @throws StoreLostData if the row is corrupt */
  owner(): OwnerRow {
    const sql = 'SELECT worker, home, changes, checksum FROM owner';
    const found = this.database.prepare<[], OwnerColumns>(sql).raw().get();
    if (found === undefined) return { worker: '', home: '', changes: 0 };
    const [worker, home, changes, checksum] = found;
    if (checksum !== fieldsChecksum([worker, home, changes])) {
      throw new StoreLostData(`${this.database.name}: the row of the owner is damaged`);
    }
    return { worker, home, changes };
  }

  /** Returns the runs, oldest first. Corrupt rows are omitted. */
  runs(): StoreRun[] {
    const rows = this.database.prepare<[], RunColumns>('SELECT * FROM runs ORDER BY boot_count').raw().all();
    return rows
      .filter(([bootCount, runId, begunAt, sum]) => sum === fieldsChecksum([bootCount, runId, begunAt]))
      .map(([bootCount, runId, begunAt]) => ({ bootCount, runId, begunAt }));
  }
}

/** @throws ForeignStore if another worker owns the store */
export function refuseOtherWorker(worker: string, owner: OwnerRow, folder: string): void {
  if (!holds('store-names-worker') || owner.worker === '' || owner.worker === worker) return;
  throw new ForeignStore(
    `${folder} belongs to ${owner.worker}, not to ${worker}: nothing in it was changed; ` +
      'give each worker its own folder or volume back, then start it again',
  );
}

/**
 * Schema migrations. Numbered migrations run once each, in order, in one transaction, and SQLite's
 * `user_version` records the last one. A released migration is never changed.
 *
 * A release rejects a file with an unknown schema number and leaves it unchanged. To keep a rollback
 * possible, the migration for a new data format is deferred to the first transaction that writes data in that
 * format, or a ring that enables it (`migrateForDataFormat`).
 *
 * Views exist only for manual inspection and hold no data. They are recreated whenever their definition
 * differs, without a migration number, so that the previous release can still use the file.
 */
import type Database from 'better-sqlite3';
import { assert } from '../../core/assert.js';
import { obsoleteFormatMessage, oldestDataFormat } from '../../core/ring/data-format.js';
import { isRuleEnabled } from '../../core/safety-rules.js';
import { StoreIdentityMismatchError, isDiskFullError } from './storage-error.js';

export interface Migration {
  /**
   * Schema version that the migration produces. Versions are consecutive, starting at the oldest supported
   * schema.
   */
  number: number;
  /**
   * The data format version that needs this schema migration. If set, the migration does not run at startup,
   * but when data in that format is first written. Such migrations must come last in the list.
   */
  dataFormat?: number;
  sql: string;
}

export interface SqlView {
  name: string;
  /** The complete CREATE statement, exactly as SQLite stores it. */
  sql: string;
}

/**
 * Runs the pending schema migrations when a database file is opened. Migrations that have a `dataFormat` are
 * skipped: they run when data in that format is first written.
 * @throws StoreIdentityMismatchError if the file is not the expected type of Kvorum file, or its schema is
 *   too old or too new.
 */
export function migrateSchema(
  database: Database.Database,
  applicationId: number,
  migrations: readonly Migration[],
): void {
  const found = database.pragma('user_version', { simple: true }) as number;
  const owner = database.pragma('application_id', { simple: true }) as number;
  const latest = migrations.at(-1)?.number ?? 0;
  if (found > latest) {
    throw new StoreIdentityMismatchError(
      `${database.name} has schema version ${found}, but this release supports at most ${latest}; it was not modified. ` +
        'Start the newer release again',
    );
  }
  if (found > 0 && owner !== applicationId)
    throw new StoreIdentityMismatchError(`${database.name} is not a Kvorum file of the expected type`);
  if (found > 0 && found < (migrations[0]?.number ?? 0))
    throw new StoreIdentityMismatchError(obsoleteFormatMessage(database.name));
  const atOpen = migrations.findLast(({ dataFormat }) => dataFormat === undefined)?.number ?? 0;
  if (found >= atOpen) return;
  database.transaction(() => {
    runThrough(atOpen, database, migrations);
    database.pragma(`application_id = ${applicationId}`);
  })();
}

/**
 * Migrates a database file's schema to the version that `dataFormat` needs. Call it before writing data in
 * that format, in the same transaction. Afterwards, older releases that do not support the format refuse to
 * open the file.
 */
export function migrateForDataFormat(
  dataFormat: number,
  database: Database.Database,
  migrations: readonly Migration[],
): void {
  if (dataFormat <= oldestDataFormat || !isRuleEnabled('format-guard-before-entry')) return;
  const needed = migrations.find((migration) => migration.dataFormat === dataFormat);
  assert(needed !== undefined, 'every data format must have a migration', { dataFormat });
  runThrough(needed.number, database, migrations);
}

function runThrough(last: number, database: Database.Database, migrations: readonly Migration[]): void {
  const found = database.pragma('user_version', { simple: true }) as number;
  if (found >= last) return;
  for (const { number, sql } of migrations) {
    if (number <= found || number > last) continue;
    database.exec(sql);
  }
  database.pragma(`user_version = ${last}`);
}

/**
 * Recreates a view if its definition differs, unless the disk is full. Call it only after the store's
 * identity has been verified.
 */
export function recreateViewIfChanged(database: Database.Database, { name, sql }: SqlView): void {
  const found = database.prepare("SELECT sql FROM sqlite_schema WHERE type = 'view' AND name = ?").pluck();
  if (found.get(name) === sql) return;
  try {
    database.transaction(() => database.exec(`DROP VIEW IF EXISTS ${name}; ${sql}`))();
  } catch (error) {
    if (!isDiskFullError(error)) throw error;
  }
}

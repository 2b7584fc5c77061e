/**
 * Brings a database to a schema by numbered migrations, each run once, in order, in one transaction. The
 * number reached is SQLite's `user_version`; migrations that were released are never changed, only followed.
 *
 * A release refuses a number that it does not know, and leaves the file as it is. So that one can go back to
 * it until new formats are used, their migrations wait for the transaction that first writes data of them, or
 * a ring that allows them (`prepareFor`).
 *
 * Views are for people and hold nothing: they are made anew wherever they differ, without a number of their
 * own, so that the release before can go on with the file.
 */
import type Database from 'better-sqlite3';
import { assert } from '../../core/assert.js';
import { obsoleteFormatMessage, oldestFormat } from '../../core/ring/data-format.js';
import { holds } from '../../core/rules.js';
import { ForeignStore, isFull } from './storage-error.js';

export interface Migration {
  /** Consecutive. The first migration creates the oldest supported schema; lower numbers are never reused. */
  number: number;
  /** Opening a file does not run it: data of this format needs it. Such migrations come last. */
  dataFormat?: number;
  sql: string;
  /**
   * First migration only: runs instead of `sql` on a file with the preceding number. Release 0.2.0 creates files
   * with that number and raises it lazily, so they also occur in clusters that use data format 2.
   */
  upgradeSql?: string;
}

export interface View {
  name: string;
  /** From CREATE on, as SQLite keeps it. */
  sql: string;
}

/** Tells the two kinds of file apart, and from anything else that is SQLite: 'KVlg' and 'KVtb'. */
export const applicationIds = { log: 0x4b566c67, table: 0x4b567462 } as const;

export function migrate(
  database: Database.Database,
  applicationId: number,
  migrations: readonly Migration[],
): void {
  const found = database.pragma('user_version', { simple: true }) as number;
  const owner = database.pragma('application_id', { simple: true }) as number;
  const newest = migrations.at(-1)?.number ?? 0;
  if (found > newest) {
    throw new ForeignStore(
      `${database.name} has schema ${found}, and this release knows up to ${newest}: nothing in it was changed; ` +
        'start the newer release again',
    );
  }
  if (found > 0 && owner !== applicationId)
    throw new ForeignStore(`${database.name} is not a file of this kind`);
  if (found > 0 && found < (migrations[0]?.number ?? 0) - 1)
    throw new ForeignStore(obsoleteFormatMessage(database.name));
  const atOpen = migrations.findLast(({ dataFormat }) => dataFormat === undefined)?.number ?? 0;
  if (found >= atOpen) return;
  database.transaction(() => {
    runThrough(atOpen, database, migrations);
    database.pragma(`application_id = ${applicationId}`);
  })();
}

/**
 * For the transaction that writes data of a format, before it does: the file gets the tables that it needs,
 * and is refused from then on by releases that cannot read them.
 */
export function prepareFor(
  dataFormat: number,
  database: Database.Database,
  migrations: readonly Migration[],
): void {
  if (dataFormat <= oldestFormat || !holds('guard-before-new-entry')) return;
  const needed = migrations.find((migration) => migration.dataFormat === dataFormat);
  assert(needed !== undefined, 'a new format of data has its migration', { dataFormat });
  runThrough(needed.number, database, migrations);
}

function runThrough(last: number, database: Database.Database, migrations: readonly Migration[]): void {
  const found = database.pragma('user_version', { simple: true }) as number;
  if (found >= last) return;
  for (const { number, sql, upgradeSql = sql } of migrations) {
    if (number <= found || number > last) continue;
    database.exec(found === 0 ? sql : upgradeSql);
  }
  database.pragma(`user_version = ${last}`);
}

/** Of a file whose store is known to be the right one. On a full disk the view stays as it is. */
export function refreshView(database: Database.Database, { name, sql }: View): void {
  const found = database.prepare("SELECT sql FROM sqlite_schema WHERE type = 'view' AND name = ?").pluck();
  if (found.get(name) === sql) return;
  try {
    database.transaction(() => database.exec(`DROP VIEW IF EXISTS ${name}; ${sql}`))();
  } catch (error) {
    if (!isFull(error)) throw error;
  }
}

/** Detects a log that predates the oldest supported data format, without modifying any of its files. */
import {
  closeSync,
  copyFileSync,
  existsSync,
  linkSync,
  mkdtempSync,
  openSync,
  readSync,
  rmSync,
} from 'node:fs';
import path from 'node:path';
import Database from 'better-sqlite3';
import { readRingDataFormat } from '../../../core/protocol/wire/ring-codec.js';
import { obsoleteFormatMessage, oldestDataFormat } from '../../../core/ring/data-format.js';
import { sqliteApplicationIds } from '../schema-migration.js';
import {
  StoreIdentityMismatchError,
  DataLossError,
  isCorruptionError,
  toDatabaseOpenError,
} from '../storage-error.js';
import {
  decodeStoreMetadataRow,
  storeMetadataQuerySql,
  type StoreMetadataColumns,
} from './metadata-row-codecs.js';

/** Lowest schema version of a log file in the oldest supported data format. */
const oldestSchema = 4;
/** The offset of `user_version` in the header of a SQLite file. */
const userVersionOffset = 60;

/**
 * Throws if an open log file is in a data format that is too old for this release.
 * @param name - The file name for the error message.
 * @throws StoreIdentityMismatchError, whose message explains how to upgrade.
 */
export function rejectObsoleteLog(database: Database.Database, name = database.name): void {
  if (isObsolete(database)) throw new StoreIdentityMismatchError(obsoleteFormatMessage(name));
}

function isObsolete(database: Database.Database): boolean {
  if (database.pragma('application_id', { simple: true }) !== sqliteApplicationIds.log) return false;
  const schema = database.pragma('user_version', { simple: true }) as number;
  if (schema > oldestSchema) return false;
  if (schema < oldestSchema - 1) return true;
  const columns = database.prepare<[], StoreMetadataColumns>(storeMetadataQuerySql).raw().get();
  if (schema === oldestSchema) {
    const ring = columns === undefined ? null : decodeStoreMetadataRow(columns, database.name).ring;
    return ring !== null && readRingDataFormat(ring) < oldestDataFormat;
  }
  // Release 0.2.0 leaves a new or restored log at the preceding schema until it stores its first ring.
  const hasOwner = database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'owner'").get() !== undefined;
  return !hasOwner || (columns?.[6] ?? null) !== null;
}

/**
 * Rejects a log file that predates the oldest supported data format. Call it before the file is opened: even a
 * read-only connection rewrites the WAL index, and a writable one checkpoints the WAL when it closes. The file
 * is therefore inspected through links in a temporary directory. Missing and corrupt files are not rejected.
 *
 * @throws StoreIdentityMismatchError with the upgrade path
 * @throws StorageError if the file cannot be read
 */
export function rejectObsoleteLogFile(file: string): void {
  // The header may lag behind the WAL, but the schema never decreases.
  if (!existsSync(file) || schemaInHeader(file) >= oldestSchema) return;
  const scratch = mkdtempSync(`${file}.inspect-`);
  let database: Database.Database | undefined;
  try {
    const alias = path.join(scratch, 'log.db');
    linkOrCopy(file, alias);
    if (existsSync(`${file}-wal`)) linkOrCopy(`${file}-wal`, `${alias}-wal`);
    database = new Database(alias, { readonly: true });
    rejectObsoleteLog(database, file);
  } catch (error) {
    if (!isCorruptionError(error) && !(error instanceof DataLossError))
      throw toDatabaseOpenError('the log file', error);
  } finally {
    database?.close();
    rmSync(scratch, { recursive: true, force: true });
  }
}

function schemaInHeader(file: string): number {
  const field = Buffer.alloc(4);
  const descriptor = openSync(file, 'r');
  try {
    readSync(descriptor, field, 0, field.length, userVersionOffset);
  } finally {
    closeSync(descriptor);
  }
  return field.readUInt32BE();
}

function linkOrCopy(source: string, target: string): void {
  try {
    linkSync(source, target);
  } catch {
    // Some file systems have no hard links.
    copyFileSync(source, target);
  }
}

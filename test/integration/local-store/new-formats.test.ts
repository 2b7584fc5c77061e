import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import type Database from 'better-sqlite3';
import { defaultLimits } from '../../../core/limits.js';
import { setUint32 } from '../../../core/protocol/wire/big-endian.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { latestDataFormat } from '../../../core/ring/data-format.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { checksum } from '../../../platform/checksum.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { logMigrations } from '../../../node/storage/log/log-schema.js';
import { migrateForDataFormat, type Migration } from '../../../node/storage/schema-migration.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { tableMigrations } from '../../../node/storage/table/table-schema.js';
import { directoryDigests } from '../../support/directory-digests.js';
import { append, entry, promise, sync } from './entries.js';
import { createTempDirectory, open, removeTempDirectory } from './temp-directory.js';
import { nextFormat, nextMigration } from '../../support/next-format.js';

const identity = { clusterId: 'c', newStoreId: 'a1', limits: defaultLimits };

const latest = (migrations: readonly Migration[]) => migrations.at(-1)?.number ?? 0;
const [logSchema, tableSchema] = [latest(logMigrations), latest(tableMigrations)];

/** Adds the migration of a data format that exists only in this test. */
function later(migrations: readonly Migration[]): Migration[] {
  return [...migrations, nextMigration(migrations)];
}

function ofNextFormat(seq: number): Entry {
  const { epoch, bytes } = entry(5, seq);
  bytes[0] = nextFormat;
  const end = bytes.length - 4;
  setUint32(bytes, end, checksum(bytes.subarray(0, end)));
  return { epoch, seq, bytes };
}

function schemaOf(file: { database: Database.Database }): { number: unknown; hasTable: boolean } {
  const { database } = file;
  const found = database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'made_up'").get();
  return { number: database.pragma('user_version', { simple: true }), hasTable: found !== undefined };
}

describe('a log entry in a new data format', () => {
  let directory: string;
  let log: LogFile;
  let table: TableFile;

  /** Opens the files as the next release would. */
  function openLater(): void {
    const paths = { log: path.join(directory, 'log.db'), table: path.join(directory, 'table.db') };
    log = new LogFile(paths.log, { ...identity, migrations: later(logMigrations) });
    table = new TableFile(paths.table, { ...identity, migrations: later(tableMigrations) });
  }

  function closeBoth(): void {
    log.close();
    table.close();
  }

  beforeEach(() => {
    directory = createTempDirectory();
    openLater();
    migrateForDataFormat(latestDataFormat(), log.database, logMigrations);
    log.commit([promise(1, 5), sync(1, 5), append(1, 5, [entry(5, 1)])]);
    table.apply([{ partition: 1, entries: [entry(5, 1)] }], latestDataFormat());
  });
  afterEach(() => {
    enableAllRules();
    removeTempDirectory(directory);
  });

  it('triggers a schema upgrade of a database file when it is first written to that file', () => {
    const plain = { log: schemaOf(log), table: schemaOf(table) };
    expect(plain).toEqual({
      log: { number: logSchema, hasTable: false },
      table: { number: tableSchema, hasTable: false },
    });
    expect(log.commit([append(1, 5, [ofNextFormat(2)])])).toEqual([{ status: 'done' }]);
    expect(schemaOf(log)).toEqual({ number: logSchema + 1, hasTable: true });
    expect(schemaOf(table)).toEqual(plain.table);
    table.apply([{ partition: 1, entries: [ofNextFormat(2)] }]);
    expect(schemaOf(table)).toEqual({ number: tableSchema + 1, hasTable: true });
    closeBoth();
    expect(() => new TableFile(path.join(directory, 'table.db'), identity)).toThrow('newer release');
  });

  it('prevents the previous release from opening the database files, which stay unchanged', async () => {
    log.commit([append(1, 5, [ofNextFormat(2)])]);
    closeBoth();
    const content = () => ({ ...directoryDigests(directory), 'lock.db': '' });
    const before = content();
    await expect(open(directory)).rejects.toMatchObject({ name: 'StoreIdentityMismatchError' });
    expect(content()).toEqual(before);
  });

  it('does not prevent a downgrade if writing it fails because the disk is full', async () => {
    closeBoth();
    openLater();
    for (const { database } of [log, table]) database.pragma('max_page_count = 1');
    expect(log.commit([append(1, 5, [ofNextFormat(2)])])).toEqual([{ status: 'full' }]);
    expect(table.apply([{ partition: 1, entries: [ofNextFormat(2)] }])).toBe('full');
    expect([schemaOf(log).number, schemaOf(table).number]).toEqual([logSchema, tableSchema]);
    closeBoth();
    await (await open(directory)).close();
  });

  it('is mistaken for corruption by the previous release when the safety rule format-guard-before-entry is disabled', async () => {
    disableRule('format-guard-before-entry');
    log.recordBoot();
    log.commit([append(1, 5, [ofNextFormat(2)])]);
    closeBoth();
    const store = await open(directory);
    expect(store.recovered.replicas).toMatchObject([{ partition: 1, lastSeq: 0, lostLog: true }]);
    await store.close();
  });
});

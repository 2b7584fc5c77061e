import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from '@jest/globals';
import Database from 'better-sqlite3';
import { latestDataFormat } from '../../../core/ring/data-format.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { logEntriesSqlView, logMigrations } from '../../../node/storage/log/log-schema.js';
import {
  migrateSchema,
  migrateForDataFormat,
  recreateViewIfChanged,
} from '../../../node/storage/schema-migration.js';
import { tableMigrations } from '../../../node/storage/table/table-schema.js';
import { sqliteApplicationIds } from '../../../platform/store-header.js';

// KVORUM_REWRITE_GOLDEN=1 regenerates the golden files. Review the diff afterwards.
const rewrite = process.env.KVORUM_REWRITE_GOLDEN === '1';

function schemaOf(database: Database.Database): string {
  const statements = database
    .prepare<[], string>('SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY type, name')
    .pluck()
    .all();
  return `${statements.join(';\n\n')};\n`;
}

describe.each([
  ['log', sqliteApplicationIds.log, logMigrations, [logEntriesSqlView]],
  ['table', sqliteApplicationIds.table, tableMigrations, []],
] as const)('%s schema', (name, applicationId, migrations, views) => {
  const first = migrations[0]?.number ?? 0;
  const last = first + migrations.length - 1;

  it('the database schema matches the checked-in reference schema', () => {
    const database = new Database(':memory:');
    migrateSchema(database, applicationId, migrations);
    migrateForDataFormat(latestDataFormat(), database, migrations);
    for (const view of views) recreateViewIfChanged(database, view);
    const golden = new URL(
      `../../../../test/integration/local-store/golden/${name}-schema.sql`,
      import.meta.url,
    );
    if (rewrite) writeFileSync(golden, schemaOf(database));
    expect(schemaOf(database)).toBe(readFileSync(golden, 'utf8'));
    expect(database.pragma('user_version', { simple: true })).toBe(last);
  });

  it('the schema migrations are numbered consecutively, and running them again changes nothing', () => {
    expect(migrations.map(({ number }) => number)).toEqual(migrations.map((_, index) => first + index));
    const database = new Database(':memory:');
    migrateSchema(database, applicationId, migrations);
    const before = schemaOf(database);
    migrateSchema(database, applicationId, migrations);
    expect(schemaOf(database)).toBe(before);
  });

  it('a schema migration upgrades an older database file and rejects a newer one', () => {
    const database = new Database(':memory:');
    migrateSchema(database, applicationId, migrations);
    const next = { number: last + 1, sql: 'CREATE TABLE added (id INTEGER PRIMARY KEY)' };
    migrateSchema(database, applicationId, [...migrations, next]);
    expect(schemaOf(database)).toContain('CREATE TABLE added');
    expect(() => migrateSchema(database, applicationId, migrations)).toThrow('supports at most');
  });

  it('a schema migration rejects a database file of another application', () => {
    const database = new Database(':memory:');
    database.pragma('user_version = 1');
    expect(() => migrateSchema(database, applicationId, migrations)).toThrow(
      'not a Kvorum file of the expected type',
    );
  });

  it('a failed schema migration leaves the database unchanged', () => {
    const database = new Database(':memory:');
    const broken = { number: last + 1, sql: 'CREATE TABLE half (id INTEGER); nonsense' };
    expect(() => migrateSchema(database, applicationId, [...migrations, broken])).toThrow('syntax');
    expect(schemaOf(database)).toBe(';\n');
    expect(database.pragma('user_version', { simple: true })).toBe(0);
  });
});

describe('recreateViewIfChanged for SQL views', () => {
  const bring = (database: Database.Database, sql: string) =>
    recreateViewIfChanged(database, { name: 'shown', sql: `CREATE VIEW shown AS ${sql}` });
  const shown = (database: Database.Database) => database.prepare('SELECT * FROM shown').pluck().all();

  it('recreates a view whose definition differs', () => {
    const database = new Database(':memory:');
    for (const number of [1, 2, 1]) {
      bring(database, `SELECT ${number}`);
      expect(shown(database)).toEqual([number]);
    }
  });

  it('leaves an unchanged view untouched', () => {
    const database = new Database(':memory:');
    bring(database, 'SELECT 1');
    const before = database.pragma('schema_version', { simple: true });
    bring(database, 'SELECT 1');
    expect(database.pragma('schema_version', { simple: true })).toBe(before);
  });

  it('keeps the old view when the disk is full', () => {
    const database = new Database(':memory:');
    bring(database, 'SELECT 1');
    const pages = database.pragma('page_count', { simple: true }) as number;
    database.pragma(`max_page_count = ${pages}`);
    bring(database, `SELECT '${'x'.repeat(20_000)}'`);
    expect(shown(database)).toEqual([1]);
    bring(database, 'SELECT 3');
    expect(shown(database)).toEqual([3]);
  });

  it('is not applied to a log database that belongs to another cluster', () => {
    const database = new Database(':memory:');
    const identity = { clusterId: 'c', newStoreId: 'a1' };
    new LogFile(database, identity);
    database.exec('DROP VIEW entries; CREATE VIEW entries AS SELECT 1');
    const before = schemaOf(database);
    expect(() => new LogFile(database, { ...identity, clusterId: 'd' })).toThrow('belongs to cluster c');
    expect(schemaOf(database)).toBe(before);
    new LogFile(database, identity);
    expect(schemaOf(database)).toContain('RECURSIVE');
  });
});

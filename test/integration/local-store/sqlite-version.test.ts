/** Tests the version of SQLite that the binding contains. */
import { expect, it } from '@jest/globals';
import Database from 'better-sqlite3';

it('is at least 3.51.3, because older versions can corrupt the WAL when it is reset', () => {
  const database = new Database(':memory:');
  const version = database.prepare('SELECT sqlite_version()').pluck().get() as string;
  database.close();
  expect(version.localeCompare('3.51.3', 'en', { numeric: true })).toBeGreaterThanOrEqual(0);
});

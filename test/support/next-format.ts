/** A data format and a release that exist only in tests, for testing upgrades and rollbacks. */
import { appendFileSync, cpSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { formatReleases, latestDataFormat } from '../../core/ring/data-format.js';
import { logMigrations } from '../../node/storage/log/log-schema.js';
import type { Migration } from '../../node/storage/schema-migration.js';
import { tableMigrations } from '../../node/storage/table/table-schema.js';

export const nextFormat = latestDataFormat() + 1;
export const nextRelease = '99.0.0';

/** Returns the migration that the next format adds to `migrations`. */
export function nextMigration(migrations: readonly Migration[]): Migration {
  const sql = 'CREATE TABLE made_up (id INTEGER PRIMARY KEY)';
  return { number: (migrations.at(-1)?.number ?? 0) + 1, dataFormat: nextFormat, sql };
}

const additions = [
  ['core/ring/data-format.js', 'formatReleases', formatReleases, nextRelease],
  ['node/storage/log/log-schema.js', 'logMigrations', logMigrations, nextMigration(logMigrations)],
  ['node/storage/table/table-schema.js', 'tableMigrations', tableMigrations, nextMigration(tableMigrations)],
] as const;

/** Adds or removes support for the next format in this process. */
export function setNextFormatSupported(isSupported: boolean): void {
  if (isSupported === (latestDataFormat() === nextFormat)) return;
  for (const [, , list, item] of additions) {
    if (isSupported) (list as unknown[]).push(item);
    else (list as unknown[]).pop();
  }
}

/**
 * Copies a compiled release into `directory`, and adds the next format and the next protocol version to it.
 *
 * @returns The directory of the new build.
 */
export function buildNextRelease(build: string, directory: string): string {
  const output = path.join(directory, 'dist');
  for (const name of ['backup', 'client', 'core', 'node', 'operator', 'platform', 'ui'])
    cpSync(path.join(build, name), path.join(output, name), { recursive: true });
  for (const name of ['node_modules', 'package.json'])
    symlinkSync(path.join(build, '..', name), path.join(directory, name));
  for (const [file, name, , item] of additions)
    appendFileSync(path.join(output, file), `\n${name}.push(${JSON.stringify(item)});\n`);
  appendFileSync(
    path.join(output, 'core/protocol/model/negotiation.js'),
    '\nlocalProtocolVersions.max += 1;\n',
  );
  return output;
}

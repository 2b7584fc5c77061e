/** Snapshots a directory, to check that nothing in it changes. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';

/** Returns the SHA-256 digest of every file below a directory, by relative path. Directories map to ''. */
export function directoryDigests(directory: string): Record<string, string> {
  const digestOf = (file: string) =>
    statSync(file).isDirectory() ? '' : createHash('sha256').update(readFileSync(file)).digest('hex');
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return Object.fromEntries(names.map((name) => [name, digestOf(path.join(directory, name))]));
}

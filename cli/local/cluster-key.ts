/**
 * The cluster key shared by the processes of a local cluster. It is generated once, in a file that only its
 * owner can read.
 */
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { generateClusterKey } from '../../platform/stream/cluster-keys.js';

/** Returns the path of the key file, creating it if needed. The data directory must exist and be locked. */
export function ensureClusterKeyFile(directory: string): string {
  const file = path.join(path.resolve(directory), 'cluster.key');
  if (existsSync(file)) return file;
  writeFileSync(`${file}.new`, generateClusterKey(), { mode: 0o600, flush: true });
  renameSync(`${file}.new`, file);
  return file;
}

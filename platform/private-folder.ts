/** Temporary directories for sensitive data, such as decrypted backups. */
import { mkdtempSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';

/**
 * Creates a directory that only the current user can access, and removes it when the process exits.
 *
 * @param signals - Signals that make the process exit, so that the directory is removed. Omit those that the
 *   caller handles.
 */
export function privateFolder(
  parent: string,
  prefix: string,
  signals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'],
): string {
  for (const signal of signals) process.on(signal, () => process.exit(128 + constants.signals[signal]));
  const folder = mkdtempSync(path.join(parent, prefix));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
  return folder;
}

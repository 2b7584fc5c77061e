/** Temporary directories for sensitive data, such as decrypted backups. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { handleSignals } from './signal-handlers.js';

const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Creates a temporary directory that only the current user can access. The directory is removed when the
 * process exits.
 *
 * @param signals - The signals on which to exit the process and remove the directory. Leave out any signal
 *   that the caller handles itself.
 */
export function createPrivateDirectory(
  parent: string,
  prefix: string,
  signals: readonly NodeJS.Signals[] = stopSignals,
): string {
  return createDirectory(parent, prefix, signals).directory;
}

/** Like {@link createPrivateDirectory}, but removes the directory and the signal handlers as soon as `work` settles. */
export async function withPrivateDirectory<Result>(
  parent: string,
  prefix: string,
  work: (directory: string) => Promise<Result>,
): Promise<Result> {
  using created = createDirectory(parent, prefix, stopSignals);
  return await work(created.directory);
}

/** Removes the directories with `prefix` that killed processes have left in `parent`. None may be in use. */
export function removePrivateDirectories(parent: string, prefix: string): void {
  for (const name of readdirSync(parent))
    if (name.startsWith(prefix))
      rmSync(path.join(parent, name), { recursive: true, force: true, maxRetries: 3 });
}

function createDirectory(parent: string, prefix: string, signals: readonly NodeJS.Signals[]) {
  const exit = (signal: NodeJS.Signals) => process.exit(128 + constants.signals[signal]);
  const removeHandler = handleSignals(signals, exit);
  const directory = mkdtempSync(path.join(parent, prefix));
  const remove = () => {
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
    removeHandler();
    process.off('exit', remove);
  };
  process.on('exit', remove);
  return { directory, [Symbol.dispose]: remove };
}

/** Creates a process's data directory if needed, and checks that it is writable. */
import { accessSync, constants, existsSync, mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { StartupError } from './startup-error.js';

const reasons: Record<string, string> = {
  EACCES: 'this user may not write there',
  EPERM: 'this user may not write there',
  EROFS: 'the disk is mounted to be read only',
  ENOTDIR: 'there is a file of that name',
  EEXIST: 'there is a file of that name',
  ENOSPC: 'the disk is full',
};

const remedy = 'change that, or choose another folder with --data-dir';

/**
 * Creates the directory and checks that it and the process's existing files are writable.
 *
 * @param isOwn - Matches the names of the files that the process writes.
 * @throws StartupError if they are not.
 */
export function prepareDataDirectory(folder: string, isOwn: RegExp): void {
  try {
    makeFolder(path.resolve(folder));
    accessSync(folder, constants.W_OK | constants.X_OK);
  } catch (error) {
    throw toDataDirectoryError(folder, error);
  }
  // Detect files owned by another user, such as root, now instead of halfway through startup.
  for (const name of readdirSync(folder).filter((found) => isOwn.test(found))) {
    const file = path.join(folder, name);
    try {
      accessSync(file, constants.R_OK | constants.W_OK);
    } catch (error) {
      if (existsSync(file)) throw toDataDirectoryError(file, error);
    }
  }
}

/** Creates the directory one level at a time, so that an error refers to the level that failed. */
function makeFolder(folder: string): void {
  if (existsSync(folder)) {
    readdirSync(folder);
    return;
  }
  makeFolder(path.dirname(folder));
  try {
    mkdirSync(folder);
  } catch (error) {
    if (!existsSync(folder)) throw error;
  }
}

/** Converts a file system error for the path `at` into a user-facing startup error. */
export function toDataDirectoryError(at: string, error: unknown): StartupError {
  const { code = '', message } = error as NodeJS.ErrnoException;
  return new StartupError(`${at} cannot be used, ${reasons[code] ?? message}: ${remedy}`, { cause: error });
}

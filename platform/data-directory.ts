/** Creates a process's data directory if needed, and checks that it is writable. */
import { accessSync, constants, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { StartupError } from './startup-error.js';
import { obsoleteFormatMessage } from '../core/ring/data-format.js';
import { ObsoleteRingError, parseRingJson } from '../core/ring/ring-json.js';

const reasons: Record<string, string> = {
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the file system is read-only',
  ENOTDIR: 'the path is not a directory',
  EEXIST: 'the path is not a directory',
  ENOSPC: 'the disk is full',
};

const remedy = 'fix this, or choose another directory with --data-dir';

/**
 * Creates a process's data directory if it is missing. Then checks that the process can write to the
 * directory and to its own files in it.
 *
 * @param isOwn - Matches the names of the files that the process writes.
 * @throws StartupError if the directory or one of those files is not writable.
 */
export function prepareDataDirectory(directory: string, isOwn: RegExp): void {
  try {
    createDirectory(path.resolve(directory));
    accessSync(directory, constants.W_OK | constants.X_OK);
  } catch (error) {
    throw toDataDirectoryError(directory, error);
  }
  // Detect files owned by another user, such as root, now instead of halfway through startup.
  for (const name of readdirSync(directory).filter((found) => isOwn.test(found))) {
    const file = path.join(directory, name);
    try {
      accessSync(file, constants.R_OK | constants.W_OK);
    } catch (error) {
      if (existsSync(file)) throw toDataDirectoryError(file, error);
    }
  }
}

/**
 * Creates a directory and its missing parents, like `mkdir -p`. Each is created separately, so that an error
 * names the exact directory that could not be created.
 */
function createDirectory(directory: string): void {
  if (existsSync(directory)) {
    readdirSync(directory);
    return;
  }
  createDirectory(path.dirname(directory));
  try {
    mkdirSync(directory);
  } catch (error) {
    if (!existsSync(directory)) throw error;
  }
}

/** Converts a file system error for the path `failedPath` into a user-facing startup error. */
export function toDataDirectoryError(failedPath: string, error: unknown): StartupError {
  const { code = '', message } = error as NodeJS.ErrnoException;
  const text = `${failedPath} cannot be used: ${reasons[code] ?? message}; ${remedy}`;
  return new StartupError(text, { cause: error });
}

/**
 * Rejects a controller's data directory if its ring predates the oldest supported data format. Call it before
 * anything is written there. A missing or corrupt ring is left for the ring store to report.
 *
 * @throws StartupError, whose message explains how to move the data.
 */
export function rejectObsoleteRingStore(directory: string): void {
  const file = path.join(directory, 'ring.json');
  try {
    parseRingJson((JSON.parse(readFileSync(file, 'utf8')) as { ring: unknown }).ring);
  } catch (error) {
    if (error instanceof ObsoleteRingError) throw new StartupError(obsoleteFormatMessage(file));
  }
}

/** Returns the parsed content of a file, or null if it is missing or invalid. */
export function readJsonFile(file: string): Record<string, unknown> | null {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown> | null;
  } catch {
    return null;
  }
}

/**
 * Backup target in a directory, either local or on a file system shared by all workers. A file is renamed to
 * its final name only once it is complete and durable, and is readable only by its owner.
 */
import { writeFile, access, mkdir, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { createReadStream, type Stats } from 'node:fs';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { isSafePath, mayContainBackups, joinTargetPath } from '../../core/backup/target-layout.js';
import { randomId } from '../../platform/random.js';
import { TargetError, type StoredFile, type BackupTarget } from './target.js';
import { syncDirectoryAsync } from '../../platform/file-sync.js';

/** Name suffix of files that are still being written. */
const temporarySuffix = '.unfinished-';
const directoryMode = 0o700;
const fileMode = 0o600;

/** File system error codes that need an administrator's action. All other errors are treated as transient. */
const permanentErrorCodes = new Set([
  'EACCES',
  'EPERM',
  'EROFS',
  'ENOTDIR',
  'EISDIR',
  'EEXIST',
  'ENAMETOOLONG',
  'EINVAL',
]);

export class DirectoryTarget implements BackupTarget {
  readonly description: string;
  private readonly directory: string;

  /**
   * Creates a backup target that stores its files under `directory`.
   *
   * @param warn - Receives warnings about skipped directories. By default they are written to stderr.
   */
  constructor(
    directory: string,
    private readonly warn = (text: string): void => void process.stderr.write(`kvorum: warning: ${text}\n`),
  ) {
    this.directory = path.resolve(directory);
    this.description = this.directory;
  }

  /** Writes a file atomically. Iterable content is streamed to disk without being buffered in full. */
  async put(name: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const file = this.resolvePath(name);
    const directory = path.dirname(file);
    const temporary = `${file}${temporarySuffix}${randomId().slice(0, 8)}`;
    try {
      const firstCreated = await mkdir(directory, { recursive: true, mode: directoryMode });
      await writeFile(temporary, content, { flag: 'wx', mode: fileMode, flush: true });
      await rename(temporary, file);
      await this.syncDirectories(directory, firstCreated);
    } catch (error) {
      await rm(temporary, { force: true }).catch(() => undefined);
      throw toTargetError(error, `${file} cannot be written`);
    }
  }

  /**
   * Calls fsync on the directories that lead to a new file, so that the file's path survives a power loss.
   *
   * @param directory - The directory that contains the file.
   * @param firstCreated - The topmost directory that was created for the file, if any. All directories from
   *   `directory` up to the parent of this one are synced.
   */
  private async syncDirectories(directory: string, firstCreated: string | undefined): Promise<void> {
    const last = firstCreated === undefined ? directory : path.dirname(firstCreated);
    for (let current = directory; ; current = path.dirname(current)) {
      await syncDirectoryAsync(current);
      if (current === last || current === path.dirname(current)) return;
    }
  }

  async get(name: string): Promise<Readable> {
    const file = this.resolvePath(name);
    try {
      await access(file);
    } catch (error) {
      throw toTargetError(error, `${file} cannot be read`);
    }
    return createReadStream(file, { highWaterMark: 1024 * 1024 });
  }

  /**
   * Yields all files whose names start with `prefix`. An inaccessible directory that cannot contain backups,
   * such as `lost+found`, is skipped with a warning.
   */
  async *list(prefix: string): AsyncIterable<StoredFile> {
    const start = path.posix.dirname(`${prefix}x`);
    const pending = [start];
    for (let directory = pending.pop(); directory !== undefined; directory = pending.pop()) {
      try {
        const entries = await readdir(path.join(this.directory, directory), { withFileTypes: true });
        for (const entry of entries) {
          const name = joinTargetPath(directory, entry.name);
          if (!name.startsWith(prefix)) continue;
          if (entry.isDirectory()) pending.push(name);
          const found = entry.isFile() ? await statIfPresent(path.join(this.directory, name)) : null;
          if (found !== null) yield { name, bytes: found.size, changedAtMs: found.mtimeMs };
        }
      } catch (error) {
        const failure = toTargetError(error, `${path.join(this.directory, directory)} cannot be listed`);
        if (failure.kind === 'missing') continue;
        if (failure.kind !== 'refused' || directory === start || mayContainBackups(directory)) throw failure;
        this.warn(`skipped an inaccessible directory: ${failure.message}`);
      }
    }
  }

  async delete(name: string): Promise<void> {
    const file = this.resolvePath(name);
    try {
      await rm(file, { force: true });
      for (let current = path.dirname(file); current !== this.directory; current = path.dirname(current))
        await rmdir(current);
    } catch (error) {
      // Removal of parent directories stops at the first one that is not empty.
      const { code = '' } = error as NodeJS.ErrnoException;
      if (!['ENOTEMPTY', 'EEXIST', 'ENOENT'].includes(code))
        throw toTargetError(error, `${file} cannot be deleted`);
    }
  }

  private resolvePath(name: string): string {
    if (!isSafePath(name)) throw new TargetError('refused', `'${name}' is not a valid file name`);
    return path.join(this.directory, ...name.split('/'));
  }
}

/** Returns a file's metadata, or null if the file was renamed or deleted after it was listed. */
function statIfPresent(file: string): Promise<Stats | null> {
  return stat(file).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  });
}

function toTargetError(error: unknown, action: string): TargetError {
  if (error instanceof TargetError) return error;
  const { code = '', message } = error as NodeJS.ErrnoException;
  const kind = code === 'ENOENT' ? 'missing' : permanentErrorCodes.has(code) ? 'refused' : 'unreachable';
  return new TargetError(kind, `${action}: ${message}`, { cause: error });
}

/**
 * Implements `kvorum watch --sync-dir`, which mirrors the keys under a prefix to a local directory, one file
 * per key.
 *
 * Files are replaced atomically, and files that match no key are deleted. The directory must therefore be
 * empty, or have been created by an earlier watch of the same prefix.
 *
 * The keys `a` and `a/b` conflict, because the path `a` cannot be both a file and a directory. `a/b` always
 * wins, regardless of the order of events. The value of `a` is kept in memory, and is written once no key is
 * left under `a/`.
 */
import { lstat, mkdir, readdir, readFile, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Change } from '../client/src/index.js';
import { UsageError } from './exit-codes.js';
import { printNotice } from './output.js';

/** Name of the file that marks a directory as a mirror. It contains the key prefix that is mirrored. */
const markerName = '.kvorum-watch';
const temporaryName = '.kvorum-new';
const maxNameBytes = 255;
/**
 * Matches a key prefix that is empty or ends with a separator, as `--sync-dir` requires. File names are keys
 * without the prefix. With the prefix `cfg`, the keys `cfg/a` and `cfga` would both map to the file `a`.
 */
const endsWithSeparator = /(^|[/:._=-])$/;

export class DirectoryMirror {
  /**
   * File names of the keys received during the watch's initial listing of all keys. When the listing ends,
   * all other files are deleted and this field becomes null.
   */
  private listed: Set<string> | null = new Set();
  /**
   * Values that cannot be written yet, indexed by relative file path. For example, the value of key `a` waits
   * here while key `a/b` makes `a` a directory.
   */
  private readonly shadowed = new Map<string, Uint8Array>();

  private constructor(
    private readonly root: string,
    private readonly prefix: string,
  ) {}

  /** @throws {@link UsageError} if the prefix is unsuitable or the directory contains other files. */
  static async open(root: string, prefix: string): Promise<DirectoryMirror> {
    if (!endsWithSeparator.test(prefix))
      throw new UsageError(
        `--sync-dir requires a prefix that ends with one of / : . _ = -, such as ${prefix}/`,
      );
    try {
      await mkdir(root, { recursive: true });
      const names = await readdir(root);
      const marker = path.join(root, markerName);
      const markedPrefix = names.includes(markerName) ? await readFile(marker, 'utf8') : undefined;
      if (names.length > 0 && markedPrefix !== prefix)
        throw new UsageError(`${root} contains other files, which would be deleted; use an empty directory`);
      await writeFile(marker, prefix);
    } catch (error) {
      if (error instanceof UsageError) throw error;
      throw new UsageError(`cannot use directory ${root}: ${(error as Error).message}`, { cause: error });
    }
    return new DirectoryMirror(path.resolve(root), prefix);
  }

  /** Applies one watch event to the directory. The watch must have been started with `initial: true`. */
  async apply(change: Change<Uint8Array>): Promise<void> {
    if (change.type === 'reset') {
      this.listed = new Set();
      this.shadowed.clear();
    }
    if (change.type === 'synced') await this.removeUnlisted();
    if (change.type !== 'put' && change.type !== 'delete') return;
    const name = fileNameOf(change.key.slice(this.prefix.length));
    if (name === undefined) {
      printNotice(`skipping key ${JSON.stringify(change.key)}: it is not a valid file name`);
    } else if (change.type === 'put') {
      this.listed?.add(name);
      await this.write(name, change.value);
    } else {
      this.shadowed.delete(name);
      await this.remove(name);
    }
  }

  private async write(name: string, value: Uint8Array): Promise<void> {
    if ((await this.kindOf(name)) === 'directory') {
      this.shadow(name, value);
      return;
    }
    for (const parent of parentsOf(name)) {
      if ((await this.kindOf(parent)) !== 'file') continue;
      const isCurrent = this.listed?.has(parent) ?? true;
      if (isCurrent) this.shadow(parent, await readFile(this.pathOf(parent)));
      await rm(this.pathOf(parent));
    }
    await writeFile(this.pathOf(temporaryName), value);
    await mkdir(path.dirname(this.pathOf(name)), { recursive: true });
    await rename(this.pathOf(temporaryName), this.pathOf(name));
  }

  private shadow(name: string, value: Uint8Array): void {
    if (!this.shadowed.has(name))
      printNotice(
        `key ${JSON.stringify(this.prefix + name)} has no file while a directory has the same name`,
      );
    this.shadowed.set(name, value);
  }

  /**
   * Removes a key's file, and any parent directories that become empty. If another key has the same path as a
   * removed directory, writes that key's file in its place.
   */
  private async remove(name: string): Promise<void> {
    if ((await this.kindOf(name)) === 'file') await rm(this.pathOf(name));
    for (const directory of [name, ...parentsOf(name)]) {
      if ((await this.kindOf(directory)) !== 'directory') continue;
      if (!(await removeIfEmpty(this.pathOf(directory)))) return;
      const value = this.shadowed.get(directory);
      this.shadowed.delete(directory);
      if (value !== undefined) return this.write(directory, value);
    }
  }

  /** Removes the files of keys that were deleted while the directory was not being updated. */
  private async removeUnlisted(): Promise<void> {
    const { listed } = this;
    this.listed = null;
    if (listed === null) return;
    for (const name of await readdir(this.root, { recursive: true })) {
      const isKept = name === markerName || (listed.has(name) && !this.shadowed.has(name));
      if (!isKept) await this.remove(name);
    }
  }

  private async kindOf(name: string): Promise<'file' | 'directory' | 'absent'> {
    try {
      return (await lstat(this.pathOf(name))).isDirectory() ? 'directory' : 'file';
    } catch (error) {
      if (hasCode(error, 'ENOENT', 'ENOTDIR')) return 'absent';
      throw error;
    }
  }

  private pathOf(name: string): string {
    return path.join(this.root, name);
  }
}

async function removeIfEmpty(directory: string): Promise<boolean> {
  try {
    await rmdir(directory);
    return true;
  } catch (error) {
    if (hasCode(error, 'ENOTEMPTY', 'EEXIST')) return false;
    throw error;
  }
}

function hasCode(error: unknown, ...codes: string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? '');
}

/** Returns the parent directories of a relative path, innermost first. */
function parentsOf(name: string): string[] {
  const parent = path.dirname(name);
  return parent === '.' ? [] : [parent, ...parentsOf(parent)];
}

/**
 * Returns the relative file path for a key. Returns undefined if a segment of the key is not a safe file
 * name, for example because it is empty, `..` or too long.
 */
function fileNameOf(key: string): string | undefined {
  const parts = key.split('/');
  const isValid = parts.every(
    (part) =>
      !['', '.', '..', markerName, temporaryName].includes(part) &&
      !part.includes('\\') &&
      Buffer.byteLength(part) <= maxNameBytes,
  );
  return isValid ? parts.join(path.sep) : undefined;
}

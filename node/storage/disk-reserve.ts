/**
 * A ballast file that is deleted to let a worker start on a completely full disk. Startup has to write a
 * little before the worker can report that its disk is full.
 */
import { writeFile, rename, rm } from 'node:fs/promises';
import { randomBytes } from 'node:crypto';
import { existsSync, rmSync, statfsSync } from 'node:fs';
import path from 'node:path';

const reserveBytes = 8 * 1024 * 1024;
/**
 * Free disk space that a worker needs to start, in bytes. With less, the reserve file is deleted to make
 * room.
 */
const startupBytes = reserveBytes;
const freeSpaceFactor = 16;

const reservePath = (directory: string) => path.join(directory, 'reserve');
const temporaryPath = (directory: string) => path.join(directory, 'reserve.new');

/**
 * Deletes the reserve (ballast) file if the disk is nearly full, and returns whether it did. Call it before
 * opening the database files.
 */
export function releaseDiskReserve(directory: string): boolean {
  const found = [reservePath(directory), temporaryPath(directory)].filter((file) => existsSync(file));
  if (found.length === 0) return false;
  const { bavail, bsize } = statfsSync(directory);
  if (bavail * bsize >= startupBytes) return false;
  for (const file of found) rmSync(file);
  return true;
}

/**
 * Recreates the reserve (ballast) file once the disk has enough free space again. Call `ensure` periodically.
 */
export class DiskReserve {
  private isCreating = false;

  constructor(private readonly directory: string) {}

  ensure(freeBytes: number): void {
    const hasSpace = freeBytes >= freeSpaceFactor * reserveBytes;
    if (this.isCreating || !hasSpace || existsSync(reservePath(this.directory))) return;
    this.isCreating = true;
    // Ignore failures: the next check retries, and other writes report disk errors.
    void this.create()
      .catch(() => undefined)
      .finally(() => (this.isCreating = false));
  }

  /**
   * Creates the reserve file. It contains random bytes, so that the file system cannot compress it or store
   * it sparsely.
   */
  private async create(): Promise<void> {
    const temporary = temporaryPath(this.directory);
    try {
      await writeFile(temporary, randomBytes(reserveBytes), { flush: true });
      await rename(temporary, reservePath(this.directory));
    } finally {
      await rm(temporary, { force: true });
    }
  }
}

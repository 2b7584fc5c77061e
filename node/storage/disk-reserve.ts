/**
 * A ballast file that is deleted to let a worker start on a completely full disk. Startup has to write a
 * little before the worker can report that its disk is full.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, rmSync, statfsSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import path from 'node:path';

const reserveBytes = 8 * 1024 * 1024;
/**
 * The reserve is deleted at startup if less than this is free, and recreated at `timesFree` times its size.
 */
const neededBytes = reserveBytes;
const timesFree = 16;

const fileIn = (folder: string) => path.join(folder, 'reserve');
const unfinishedIn = (folder: string) => path.join(folder, 'reserve.new');

/**
 * Deletes the reserve if the disk is nearly full, and returns whether it did. Call before opening the store.
 */
export function releaseDiskReserve(folder: string): boolean {
  const found = [fileIn(folder), unfinishedIn(folder)].filter((file) => existsSync(file));
  if (found.length === 0) return false;
  const { bavail, bsize } = statfsSync(folder);
  if (bavail * bsize >= neededBytes) return false;
  for (const file of found) rmSync(file);
  return true;
}

/** Recreates the reserve of an open store. Call `keep` periodically with the disk's free space. */
export class DiskReserve {
  private isMaking = false;

  constructor(private readonly folder: string) {}

  keep(freeBytes: number): void {
    if (this.isMaking || freeBytes < timesFree * reserveBytes || existsSync(fileIn(this.folder))) return;
    this.isMaking = true;
    // Ignore failures: the next check retries, and other writes report disk errors.
    void this.make()
      .catch(() => undefined)
      .finally(() => (this.isMaking = false));
  }

  /** Writes random bytes, so that the file system cannot compress the file or store it sparsely. */
  private async make(): Promise<void> {
    const unfinished = unfinishedIn(this.folder);
    try {
      const file = await open(unfinished, 'w');
      try {
        await file.writeFile(randomBytes(reserveBytes));
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(unfinished, fileIn(this.folder));
    } catch (error) {
      await rm(unfinished, { force: true });
      throw error;
    }
  }
}

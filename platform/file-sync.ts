/** Makes files and directory entries durable. */
import { closeSync, fsyncSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';

/** Calls `fsync(2)` on a file, or on a directory to persist the creation, renaming or deletion of its entries. */
export function syncPath(path: string, flags: 'r' | 'r+' = 'r'): void {
  const descriptor = openSync(path, flags);
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Syncs a directory without blocking the event loop. */
export async function syncDirectoryAsync(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  await handle.sync().finally(() => handle.close());
}

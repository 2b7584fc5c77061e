/** Makes files and directory entries durable, and replaces files atomically. */
import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs';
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

/** Replaces a file atomically: writes and syncs `FILE.new`, and renames it. `mode` applies to the new file. */
export function replaceFile(file: string, text: string, mode = 0o666): void {
  writeFileSync(`${file}.new`, text, { mode, flush: true });
  renameSync(`${file}.new`, file);
}

/** Creates a temporary data directory for each test, and wraps the local store's callbacks in promises. */
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { defaultLimits } from '../../../core/limits.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
} from '../../../core/protocol/messages/log-writer-command.js';
import {
  openLocalStore,
  type OpenLocalStoreOptions,
  type LocalStore,
} from '../../../node/storage/open-local-store.js';

/**
 * Creates a temporary directory. `memory` uses tmpfs, where fsync is free, for tests that do not simulate
 * power loss.
 */
export function createTempDirectory(where: 'disk' | 'memory' = 'disk'): string {
  const base = where === 'memory' && existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
  return mkdtempSync(path.join(base, 'kvorum-store-'));
}

export function removeTempDirectory(directory: string): void {
  rmSync(directory, { recursive: true, force: true });
}

/** Copies the database files without closing them, as a crash would leave them. Returns the new directory. */
export function crashImage(directory: string): string {
  const image = createTempDirectory();
  for (const name of ['log.db', 'log.db-wal', 'table.db', 'table.db-wal']) {
    if (existsSync(path.join(directory, name))) cpSync(path.join(directory, name), path.join(image, name));
  }
  return image;
}

export function storeOptions(changes: Partial<OpenLocalStoreOptions> = {}): OpenLocalStoreOptions {
  return {
    clusterId: 'c',
    newStoreId: 'a1',
    limits: defaultLimits,
    onFailure: (error) => {
      throw error;
    },
    onCorruption: (partition) => {
      throw new Error(`damage in ${String(partition)}`);
    },
    ...changes,
  };
}

export function open(directory: string, changes: Partial<OpenLocalStoreOptions> = {}): Promise<LocalStore> {
  return openLocalStore(directory, storeOptions(changes));
}

export function submit(store: LocalStore, commands: LogWriterCommand[]): Promise<LogWriterResult[]> {
  return new Promise((resolve) => store.log.submit(commands, resolve));
}

export async function submitDone(store: LocalStore, commands: LogWriterCommand[]): Promise<void> {
  for (const result of await submit(store, commands)) {
    if (result.status !== 'done') throw new Error(JSON.stringify(result));
  }
}

export function read(
  store: LocalStore,
  partition: number,
  fromSeq: number,
  bytesMax = 1e9,
): Promise<Entry[]> {
  return new Promise((resolve) => store.log.read(partition, fromSeq, bytesMax, resolve));
}

export function apply(store: LocalStore, partition: number, entries: Entry[]): Promise<'applied' | 'full'> {
  return new Promise((resolve) =>
    store.table.apply(
      [{ partition, entries }],
      { formatVersion: oldestDataFormat, partitionCount: 32 },
      resolve,
    ),
  );
}

export function checkpoint(store: LocalStore): Promise<{ partition: number; seq: number }[]> {
  return new Promise((resolve) => store.table.checkpoint(resolve));
}

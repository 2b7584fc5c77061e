/** Detects database files that are deleted or replaced while open. Writes to them succeed, but are not durable. */
import { realpath, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { msUntilNextAlignedTick } from '../../platform/time/aligned-timer.js';

const pollIntervalMs = 1_000;

/** Resolves with a description once one of the databases or its WAL is lost. Does not keep the process alive. */
export async function waitForLostFile(databases: readonly string[]): Promise<string> {
  const inodes = new Map<string, bigint>();
  for (;;) {
    try {
      for (const database of databases) {
        for (const file of [database, `${await realpath(database)}-wal`]) {
          const { ino } = await stat(file, { bigint: true });
          if (ino !== (inodes.get(file) ?? ino)) return `${file} was replaced`;
          inodes.set(file, ino);
        }
      }
    } catch (error) {
      // The store's own writes report other errors.
      const { code, path = '' } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') return `${path} was deleted`;
    }
    await sleep(msUntilNextAlignedTick(pollIntervalMs), undefined, { ref: false });
  }
}

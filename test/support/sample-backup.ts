/** Generates a small backup target in the current format. */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { partitionOf } from '../../core/ring/hash.js';
import { LogArchiveHarness } from '../integration/backup/log-archive-harness.js';

/**
 * Writes a backup of four partitions, with seven restore points before it and three after it.
 *
 * @returns The keys in the full backup.
 */
export async function writeSampleBackup(directory: string): Promise<string[]> {
  const harness = new LogArchiveHarness(1024 * 1024);
  const { source } = harness;
  const partitions = [0, 1, 2, 3];
  const write = (key: string) => source.write(partitionOf(Buffer.from(key), partitions.length), { key });
  const keys = Array.from({ length: 20 }, (_, index) => `key-${index}`);
  try {
    for (const partition of partitions) source.logs.set(partition, []);
    keys.forEach(write);
    for (const partition of partitions) source.apply(partition);
    harness.follow(...partitions);
    for (let index = 0; index < 7; index += 1) await harness.takeRestorePoint();
    await harness.backUp({ mark: { wallMs: harness.restorePoints.at(-1)?.wallMs ?? 0 } });
    for (let index = 0; index < 3; index += 1) {
      write(`later-${index}`);
      await harness.takeRestorePoint();
    }
    cpSync(path.join(source.directory, 'backups'), directory, { recursive: true });
    return keys;
  } finally {
    harness.close();
  }
}

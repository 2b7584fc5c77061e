/** Growth of the table's WAL while a worker sends snapshots. */
import { statSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { entryOfSize } from '../local-store/entries.js';
import { apply, createTempDirectory, open, removeTempDirectory } from '../local-store/temp-directory.js';

it('reuses the WAL between consecutive snapshots', async () => {
  const directory = createTempDirectory();
  const store = await open(directory);
  try {
    for (let seq = 1; seq <= 10; seq += 1) {
      const { handle } = await new Promise<{ handle: number }>((done) => store.table.openSnapshot(1, done));
      await apply(store, 1, [entryOfSize(seq, 500_000)]);
      store.table.closeSnapshot(handle);
    }
    expect(statSync(path.join(directory, 'table.db-wal')).size).toBeLessThan(2_000_000);
  } finally {
    await store.close();
    removeTempDirectory(directory);
  }
});

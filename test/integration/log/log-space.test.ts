/** Tests that a local store reports the disk space that the entries of each partition keep in use. */
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { planRetention, type RetainedLog } from '../../../core/replication/state/history-quota.js';
import { blockBytes } from '../../../node/storage/log/log-block.js';
import { samplingRounds } from '../../../node/storage/log/log-space-sampler.js';
import type { LocalStore } from '../../../node/storage/open-local-store.js';
import { append, entryOfSize } from '../local-store/entries.js';
import { initialBoot } from './log-contents.js';
import { createTempDirectory, open, removeTempDirectory, submitDone } from '../local-store/temp-directory.js';

let directory: string;
let store: LocalStore;
beforeEach(async () => {
  directory = createTempDirectory('memory');
  store = await open(directory);
  await submitDone(store, initialBoot);
});
afterEach(async () => {
  await store.close();
  removeTempDirectory(directory);
});

function spaceOf(partition: number) {
  for (let round = 1; round < samplingRounds; round += 1) store.space();
  return store.space().logSpace?.get(partition);
}

const bytesOf = (partition: number) => spaceOf(partition)?.bytesAfter[0] ?? NaN;

it.each([
  { busyBytes: 200, busyEntries: 20, blocks: 1 },
  { busyBytes: 17_000, busyEntries: 1, blocks: 5 },
])(
  'charges a quiet partition for the blocks that a busy one has left: %j',
  async ({ busyBytes, busyEntries, blocks }) => {
    let busySeq = 0;
    for (let seq = 1; seq <= 50; seq += 1) {
      const busy = Array.from({ length: busyEntries }, () => entryOfSize((busySeq += 1), busyBytes));
      await submitDone(store, [append(1, 5, busy), append(2, 5, [entryOfSize(seq, 200)])]);
    }
    expect(bytesOf(1) + bytesOf(2)).toBeCloseTo(store.space().keptInLogBytes);
    await submitDone(store, [{ type: 'trim', partition: 1, throughSeq: busySeq }]);
    expect([bytesOf(1), bytesOf(2)]).toEqual([0, 50 * blocks * blockBytes]);

    // A densely packed burst must not change the cost of the oldest entries.
    const burst = Array.from({ length: 900 }, (_, index) => entryOfSize(51 + index, 200));
    await submitDone(store, [append(2, 5, burst)]);
    const log: RetainedLog = {
      baseSeq: 0,
      lastSeq: 950,
      bytes: 950 * 200,
      space: spaceOf(2),
      oldSeq: 950,
      readSeq: Infinity,
    };
    const historyBytes = bytesOf(2) - 9.5 * blocks * blockBytes;
    const unlimited = { partitionBytesMax: Infinity, logBytesMax: Infinity, retentionBytesMax: Infinity };
    const throughSeq = planRetention([log], { ...unlimited, historyBytes }).historySeq(log);
    expect(throughSeq).toBe(10);
    await submitDone(store, [{ type: 'trim', partition: 2, throughSeq }]);
    expect(store.space().keptInLogBytes).toBeLessThanOrEqual(historyBytes);
  },
);

it('estimates a long log within 10% if its entry sizes repeat at the sampling interval', async () => {
  const count = 2_048;
  for (let seq = 1; seq < count; seq += 2)
    await submitDone(store, [append(1, 5, [entryOfSize(seq, 200), entryOfSize(seq + 1, 9_000)])]);
  expect(Math.abs(bytesOf(1) / store.space().keptInLogBytes - 1)).toBeLessThan(0.1);
});

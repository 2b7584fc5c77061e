/** Log compaction waits, within limits, for entries that a backup or the log archive has yet to read. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { archiveRetentionBytesMax } from '../../../core/replication/state/archive-cursors.js';
import { CommittedEntryFeed } from '../../../node/backup/committed-entry-feed.js';
import { entry, ScriptedWorker } from '../replication/harness.js';

const lastSeq = 10;
const maxLogBytesPerPartition = 64 * 2 ** 20;
const oversizedBytes = maxLogBytesPerPartition + 1;

/** Returns the position up to which a checkpoint compacts an oversized log. */
function compactedSeq(
  prepare: (follow: (afterSeq: number) => CommittedEntryFeed) => void,
  logBytes = oversizedBytes,
) {
  const found = { lastSeq, commitSeq: lastSeq, appliedSeq: lastSeq - 1, tail: [entry(1, lastSeq)], logBytes };
  const worker = new ScriptedWorker(found, { maxLogBytesPerPartition });
  const replicas = { inspect: () => [worker.replica], readHistory: () => undefined };
  prepare((afterSeq) => {
    const feed = new CommittedEntryFeed({ replicas, send: () => undefined, onGap: () => false });
    feed.follow(0, afterSeq);
    feed.poll();
    return feed;
  });
  for (let tick = 0; tick < 2; tick += 1) {
    worker.settle();
    worker.pass(defaultLimits.tickIntervalMs);
  }
  for (const done of worker.checkpoints.splice(0)) done([{ partition: 0, seq: lastSeq }]);
  return worker.replica.log.durable.baseSeq;
}

it('log compaction removes the entire log if no backup or archiver is reading it', () => {
  expect(compactedSeq(() => undefined)).toBe(lastSeq);
});

it('log compaction retains the entries that the slowest running backup has not read yet', () => {
  expect(compactedSeq((follow) => [7, 4].forEach((seq) => void follow(seq)))).toBe(4);
});

it.each<[string, (feed: CommittedEntryFeed) => void]>([
  ['stops following the partition', (feed) => void feed.unfollow(0)],
  ['stops', (feed) => feed.unfollowAll()],
  ['continues from a later position', (feed) => feed.follow(0, lastSeq)],
])('log compaction removes the retained entries when the archiver %s', (_name, release) => {
  expect(compactedSeq((follow) => release(follow(4)))).toBe(lastSeq);
});

it('log compaction stops retaining entries for a stalled archiver once its backlog exceeds the size limit', () => {
  expect(compactedSeq((follow) => void follow(4), 2 * archiveRetentionBytesMax)).toBe(lastSeq);
});

it('log compaction waits for an archiver that keeps up, even if the log has reached its default limit', () => {
  expect(compactedSeq((follow) => void follow(9), defaultLimits.maxLogBytesPerPartition + 1)).toBe(9);
});

/** Tests which log positions a watcher can resume from, and which entries historical reads return. */
import { afterEach, expect, it } from '@jest/globals';
import { ChangeFeedReader, isLogRetainedFrom } from '../../../core/replication/primary/change-feed-reads.js';
import type { ReadHandler } from '../../../core/replication/primary/reads.js';
import type { ReplicaContext } from '../../../core/replication/state/replica-context.js';
import { PartitionLog } from '../../../core/replication/state/partition-log.js';
import type { Replica } from '../../../core/replication/state/replica.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { entries } from '../../integration/local-store/entries.js';

/** Epoch 1 wrote entries 1 and 2, and epoch 3 wrote entries 3 and 4. */
const epochStarts = [
  { epoch: 1, firstSeq: 1 },
  { epoch: 3, firstSeq: 3 },
];
const log = { epochStarts, lastSeq: 4, durable: { syncedEpoch: 3, epochStarts, lastSeq: 4, baseSeq: 0 } };

it.each([
  ['the start of the log', { epoch: 0, seq: 0 }, true],
  ['an entry', { epoch: 1, seq: 2 }, true],
  ['the latest entry', { epoch: 3, seq: 4 }, true],
  ['an entry overwritten in another epoch', { epoch: 2, seq: 3 }, false],
  ['a position beyond the end of the log', { epoch: 3, seq: 5 }, false],
])('the change feed determines whether a watcher can resume from %s', (_title, position, can) => {
  expect(isLogRetainedFrom(log, position)).toBe(can);
});

it('a watch wrongly resumes from an overwritten log entry when the safety rule position-matches-epoch is disabled', () => {
  disableRule('position-matches-epoch');
  expect(isLogRetainedFrom(log, { epoch: 2, seq: 3 })).toBe(true);
});

afterEach(enableAllRules);

it('reading past log entries, as a backup does, returns only committed entries', () => {
  const tail = entries(1, 1, 3);
  const epochs = [{ epoch: 1, firstSeq: 1 }];
  const found = { syncedEpoch: 1, epochStarts: epochs, lastSeq: 3, baseSeq: 0, commitSeq: 1, appliedSeq: 0 };
  const replica = { log: new PartitionLog({ ...found, tail, logBytes: 0 }), deleting: false };
  const context = { respond: (run: () => void) => run() };
  const reported = () => {
    let seqs: number[] = [];
    const reads = new ChangeFeedReader(context as unknown as ReplicaContext, null as unknown as ReadHandler);
    reads.readPast(replica as unknown as Replica, { fromSeq: 1, throughSeq: 9, bytesMax: 1e6 }, (outcome) => {
      if (outcome.type === 'found') seqs = outcome.entries.map(({ seq }) => seq);
    });
    return seqs;
  };
  expect(reported()).toEqual([1]);
  disableRule('history-committed-only');
  expect(reported()).toEqual([1, 2, 3]);
});

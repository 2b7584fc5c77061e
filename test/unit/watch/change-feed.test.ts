/** Tests the change feed of one partition, whose requests the test completes in any order. */
import { expect, it } from '@jest/globals';
import type {
  PartitionChanges,
  ChangeFeedRequest,
} from '../../../core/protocol/messages/change-feed-message.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { ChangeFeed, type ChangeFeedOptions } from '../../../node/cluster/watch/change-feed.js';
import { createBudget, exhaust } from '../../support/memory-budget.js';

const at = (seq: number): Version => ({ epoch: 1, seq });

class ScriptedFeed {
  readonly reported: number[] = [];
  readonly requests: { after: Version | null; answer: (through: number) => void }[] = [];
  readonly feed: ChangeFeed;
  private deferred: (() => void)[] = [];

  readonly memory = createBudget();

  constructor(client?: string) {
    const ring = { partitions: [{ epoch: 1, primary: { id: 'a' }, voters: [{ id: 'a' }] }] };
    const response = ({ partitions }: ChangeFeedRequest, done: (parts: PartitionChanges[]) => void) => {
      const part = { partition: 0, state: 'found' as const, entries: [], detail: '' };
      const after = partitions[0]?.after ?? null;
      this.requests.push({ after, answer: (seq) => done([{ ...part, through: at(seq) }]) });
    };
    const options = {
      ...{ id: 'a', clock: { now: () => 0 }, server: { serve: response }, local: { ring: () => ring } },
      memory: this.memory,
      defer: (run: () => void) => void this.deferred.push(run),
    };
    this.feed = new ChangeFeed(
      options as unknown as ChangeFeedOptions,
      {
        changes: (_partition, _entries, { seq }) => void this.reported.push(seq),
        gone: () => undefined,
      },
      client,
    );
  }

  begin(position: Version | null): void {
    this.feed.remove(0);
    this.feed.add(0, position);
    this.turn();
  }

  turn(): void {
    for (const run of this.deferred.splice(0)) run();
  }
}

it('a change feed that is restarted at an earlier log position ignores responses to requests from before the restart', () => {
  const feed = new ScriptedFeed();
  for (const position of [at(20), at(5)]) feed.begin(position);
  const [first, second] = feed.requests;
  first?.answer(22);
  second?.answer(8);
  feed.turn();
  expect(feed.reported).toEqual([8]);
  expect(feed.requests.at(-1)?.after).toEqual(at(8));
});

it('a change feed that is restarted at the end of the log ignores responses to requests from before the restart', () => {
  const feed = new ScriptedFeed();
  for (const position of [at(5), null, null]) feed.begin(position);
  for (const [index, request] of feed.requests.entries()) request.answer(10 + index);
  expect(feed.reported).toEqual([12]);
});

it('a watch that catches up reads the log only while it has memory reserved', async () => {
  const feed = new ScriptedFeed('client');
  const release = exhaust(feed.memory, 'client');
  feed.begin(at(5));
  expect(feed.requests).toEqual([]);
  release();
  await Promise.resolve();
  expect(feed.memory.utilization('requests')).toBeGreaterThan(0);
  feed.requests[0]?.answer(8);
  expect([feed.reported, feed.memory.utilization('requests')]).toEqual([[8], 0]);
});

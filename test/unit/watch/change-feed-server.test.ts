import { expect, it } from '@jest/globals';
import {
  changeFeedResponseCodec,
  type ChangeFeedReadOutcome,
  type PartitionChanges,
  type ChangeFeedReadRequest,
} from '../../../core/protocol/messages/change-feed-message.js';
import { messageBytesMax } from '../../../core/protocol/wire/message-fields.js';
import { encode } from '../../../core/protocol/wire/wire.js';
import type { LocalReplicas } from '../../../node/ports.js';
import { ChangeFeedServer } from '../../../node/cluster/watch/change-feed-server.js';

it('the change feed keeps each response within the message size limit, and eventually returns all changes', () => {
  const entry = { epoch: 1, seq: 1, bytes: new Uint8Array(256 * 1024) };
  const readChanges = (_partition: number, _epoch: number, { after }: ChangeFeedReadRequest, done: unknown) =>
    (done as (outcome: ChangeFeedReadOutcome) => void)({
      type: 'found',
      entries: after?.seq === 0 ? [entry] : [],
      through: { epoch: 1, seq: 1 },
    });
  const local = { readChanges, awaitCommit: () => undefined } as unknown as LocalReplicas;
  const responses = new ChangeFeedServer(local, { now: () => 0, wall: () => 0 }, () => undefined);
  const seqs = new Map(Array.from({ length: 128 }, (_, partition) => [partition, 0]));
  for (let requested = 0; requested < 128 && [...seqs.values()].includes(0); requested += 1) {
    const partitions = [...seqs].map(([partition, seq]) => ({
      partition,
      epoch: 1,
      after: { epoch: 1, seq },
    }));
    const reported: PartitionChanges[] = [];
    responses.serve({ partitions, bytesMax: 1, waitMs: 0 }, (parts) => reported.push(...parts));
    expect(encode(changeFeedResponseCodec, { parts: reported, ringVersion: 1 }).length).toBeLessThan(
      messageBytesMax,
    );
    for (const { partition, through } of reported) seqs.set(partition, through.seq);
  }
  expect([...seqs.values()]).not.toContain(0);
});

it('the change feed reports the log positions of healthy partitions even while another partition has no quorum', () => {
  const readChanges = (partition: number, _epoch: number, _read: ChangeFeedReadRequest, done: unknown) => {
    const outcome: ChangeFeedReadOutcome = { type: 'found', entries: [], through: { epoch: 1, seq: 1 } };
    if (partition === 1) (done as (outcome: ChangeFeedReadOutcome) => void)(outcome);
  };
  const local = { readChanges, awaitCommit: () => undefined } as unknown as LocalReplicas;
  let now = 0;
  const responses = new ChangeFeedServer(local, { now: () => now, wall: () => 0 }, () => undefined);
  const partitions = [0, 1].map((partition) => ({ partition, epoch: 1, after: null }));
  const received: PartitionChanges[] = [];
  responses.serve({ partitions, bytesMax: 1, waitMs: 2_000 }, (parts) => received.push(...parts));
  now = 1_000;
  responses.tick();
  expect(received).toMatchObject([{ partition: 1, state: 'found' }]);
});

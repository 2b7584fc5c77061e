/** Tests the cursor of a stream that cannot catch up, because one of its two partitions is unreachable. */
import { expect, it } from '@jest/globals';
import { parseCursor, type PartitionLogPositions } from '../../../node/cluster/watch/cursor.js';
import { ChangeStream } from '../../../node/service/watch/change-stream.js';
import type { WatchScope } from '../../../node/service/watch/watch-command.js';
import { WatchHarness } from './watch-harness.js';

const positionsAt = (...seqs: number[]) =>
  new Map(seqs.map((seq, partition) => [partition, { epoch: 1, seq }]));

/** Starts a stream, and commits one write to the reachable partition. */
function startStream(since: PartitionLogPositions | null, isInitial: boolean) {
  const worker = new WatchHarness();
  const scope = {
    ...{ store: worker.hub, clusterId: 'test', partitionCount: 2, partitions: [0, 1], since },
    command: { watched: [{ text: '', isPrefix: true }], isInitial },
    caller: { memory: {} },
  };
  const events: string[] = [];
  const record = (event: string) => () => events.push(event) > 0;
  const stream = new ChangeStream(scope as unknown as WatchScope, {
    rows: record('rows'),
    changes: record('changes'),
    live: record('live'),
    reset: record('reset'),
    failed: record('failed'),
  });
  stream.start();
  worker.turns(5);
  worker.write('a', 1);
  worker.turns(10);
  return { worker, stream, events };
}

it.each([false, true])(
  'a resumed stream advances its cursor while it catches up (initial: %s)',
  (isInitial) => {
    const { stream, events } = startStream(positionsAt(5, 3), isInitial);
    expect(events).toEqual(['changes']);
    expect(parseCursor(stream.cursor() ?? '', 'test', 2)).toEqual(positionsAt(6, 3));
  },
);

it.each([false, true])('a new stream has no cursor until it has caught up (initial: %s)', (isInitial) => {
  expect(startStream(null, isInitial).stream.cursor()).toBeNull();
});

it('a resumed stream has no cursor between a reset and its listing', () => {
  const { worker, stream, events } = startStream(positionsAt(5, 3), true);
  worker.ends[0] = { epoch: 2, seq: 3 };
  worker.committed();
  worker.turns(20);
  expect(events).toEqual(['changes', 'reset']);
  expect(stream.cursor()).toBeNull();
});

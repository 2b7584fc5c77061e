/**
 * Tests a replica whose log was found corrupt at startup. Its log is cleared and it does not vote, but its
 * rows are retained until a snapshot transfer replaces them.
 */
import { expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

const emptied = { syncedEpoch: 0, epochStarts: [], lostLog: true };

it('a replica whose corrupt log was cleared reports an empty log to the leader, so that it receives a snapshot', () => {
  const a = new ScriptedWorker(emptied);
  a.from('b', a.appendMessage({ epoch: 2, previousSeq: 3, commitSeq: 3 }));
  a.settle();
  expect(a.take('b', 'report')).toMatchObject([{ syncedEpoch: 0, lastSeq: 0, appliedSeq: 1 }]);
});

it.each([
  ['keeps its rows and does not vote when the leader has lost some of them', 4, 0],
  ['is rebuilt by a leader that has all of its rows', 3, 2],
])('%s', (_title, leftSeq, syncedEpoch) => {
  const a = new ScriptedWorker({ ...emptied, leftSeq });
  a.from('b', a.appendMessage({ epoch: 2, previousSeq: 3, commitSeq: 3 }));
  a.settle();
  const head = { partition: 0, epoch: 2 };
  a.from('b', { type: 'snapshotOffer', ...head, number: 7, atSeq: 3 });
  a.settle();
  a.from('b', { type: 'snapshotChunk', ...head, number: 7, chunk: 0, rows: new Uint8Array(1), last: true });
  a.settle();
  const positions = { cutTo: 3, previousSeq: 3, snapshotNumber: 7, epochStarts: [{ epoch: 1, firstSeq: 1 }] };
  a.from('b', { type: 'sync', ...head, ...positions, entries: [], last: true });
  a.settle();
  expect(a.replica).toMatchObject({ log: { syncedEpoch }, lostLog: syncedEpoch === 0 });
});

it('a replica whose corrupt log was cleared is deleted only on a command from the controller', () => {
  const a = new ScriptedWorker(emptied);
  a.worker.controllerConnected('controller');
  a.publish({
    epoch: 2,
    voters: [{ id: 'b', storeId: 'store-b' }],
    primary: { id: 'b', storeId: 'store-b', bootCount: 1 },
  });
  a.pass(1_000);
  a.settle();
  expect(a.dropped).toEqual([]);
  expect(a.heartbeats.flatMap(({ report }) => report.replicas)[0]).toMatchObject({ corrupt: true });
  const own = { storeId: 'store-a', bootId: 'run' };
  a.from('b', { type: 'shared', partition: 0, epoch: 2, lastSeq: 0, throughSeq: 0 });
  a.worker.controllerRequest('controller', { type: 'remove', ...own, items: [{ partition: 0, epoch: 2 }] });
  a.settle();
  expect(a.dropped).toEqual([0]);
});

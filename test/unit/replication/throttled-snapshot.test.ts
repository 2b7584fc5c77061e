import { expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

it('a replica that receives a heavily throttled snapshot still requests the next chunk before the leader times out', () => {
  const a = new ScriptedWorker({}, { maxTransferRate: 1_000 });
  const shared = { partition: 0, epoch: 2, number: 7 };
  a.fence(2);
  a.from('b', a.appendMessage({ epoch: 2, previousSeq: 9, commitSeq: 9 }));
  a.settle();
  a.from('b', { type: 'snapshotOffer', ...shared, atSeq: 9 });
  a.settle();
  expect(a.take('b', 'snapshotPull').map(({ chunk }) => chunk)).toContain(0);
  a.from('b', { type: 'snapshotChunk', ...shared, chunk: 0, last: false, rows: new Uint8Array(1_000_000) });
  a.settle();
  a.pass(6_000);
  expect(a.take('b', 'snapshotPull').map(({ chunk }) => chunk)).toContain(1);
});

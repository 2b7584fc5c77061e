import { describe, expect, it } from '@jest/globals';
import { entry, ScriptedWorker } from './harness.js';

/** Creates a follower with an uncommitted log tail from epoch 1. */
function backup(): ScriptedWorker {
  const tail = [entry(1, 1), entry(1, 2), entry(1, 3)];
  return new ScriptedWorker({ lastSeq: 3, tail, commitSeq: 1 });
}

/** Reconciles the follower's log with the leader of epoch 2, replacing everything after the first entry. */
function syncTo(a: ScriptedWorker): void {
  a.from('b', a.appendMessage({ epoch: 2, previousSeq: 3, commitSeq: 3 }));
  a.settle();
  expect(a.take('b', 'report')).toMatchObject([{ syncedEpoch: 1, lastSeq: 3 }]);
  const epochStarts = [
    { epoch: 1, firstSeq: 1 },
    { epoch: 2, firstSeq: 2 },
  ];
  const entries = [entry(2, 2, 'other2').bytes, entry(2, 3, 'other3').bytes];
  const positions = { epoch: 2, cutTo: 1, previousSeq: 1, snapshotNumber: 0 };
  a.from('b', { type: 'sync', partition: 0, ...positions, entries, last: true, epochStarts });
}

describe('a follower whose log diverges from the log of a new leader', () => {
  it('applies newly committed entries only after the leader’s entries have replaced its own on disk', () => {
    const a = backup();
    a.settle();
    syncTo(a);
    a.from('b', a.appendMessage({ epoch: 2, previousSeq: 3, commitSeq: 3 }));
    a.pass(100);
    a.endTick();
    expect(a.applied.map(({ seq }) => seq)).toEqual([1]);
    a.settle();
    a.from('b', a.appendMessage({ epoch: 2, previousSeq: 3, commitSeq: 3 }));
    a.pass(100);
    a.settle();
    expect(a.applied.map(({ epoch, seq }) => [epoch, seq])).toEqual([
      [1, 1],
      [2, 2],
      [2, 3],
    ]);
  });

  it('does not commit its divergent entries if a full disk prevents it from replacing them', () => {
    const a = backup();
    a.settle();
    syncTo(a);
    a.from('b', a.appendMessage({ epoch: 2, previousSeq: 3, commitSeq: 3 }));
    expect(a.waiting()).toContain('sync');
    a.completeLogCommands('full');
    expect(a.replica.log).toMatchObject({ syncedEpoch: 1, lastSeq: 3, commitSeq: 1 });
    a.pass(200);
    a.settle();
    expect(a.applied.map(({ epoch, seq }) => [epoch, seq])).toEqual([[1, 1]]);
  });
});

it('a new primary does not use a commit position from an earlier epoch to commit new writes without a quorum', () => {
  const a = backup();
  a.settle();
  a.from('b', a.appendMessage({ epoch: 1, previousSeq: 3, commitSeq: 9 }));
  a.settle();
  a.serve(2);
  const outcome = a.write('key');
  a.settle();
  expect(outcome).toEqual([]);
  a.from('b', a.ackMessage(2, 4, 99));
  a.settle();
  expect(outcome).toMatchObject([{ type: 'applied', version: { epoch: 2, seq: 4 } }]);
});

it('a follower does not use a commit position from an earlier epoch to apply the entries of a new epoch', () => {
  const a = backup();
  a.from('b', a.appendMessage({ epoch: 1, previousSeq: 3, commitSeq: 9 }));
  a.from('b', a.appendMessage({ epoch: 2, previousSeq: 4, commitSeq: 3 }));
  a.settle();
  const epochStarts = [
    { epoch: 1, firstSeq: 1 },
    { epoch: 2, firstSeq: 4 },
  ];
  const positions = { epoch: 2, cutTo: 3, previousSeq: 3, snapshotNumber: 0 };
  const entries = [entry(2, 4).bytes];
  a.from('b', { type: 'sync', partition: 0, ...positions, entries, last: true, epochStarts });
  a.settle();
  a.pass(100);
  a.settle();
  expect(a.replica.log).toMatchObject({ syncedEpoch: 2, lastSeq: 4, commitSeq: 3 });
  expect(a.applied.map(({ seq }) => seq)).toEqual([1, 2, 3]);
});

import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { entry, ScriptedWorker, voters } from './harness.js';

const nothing = { promisedEpoch: 0, syncedEpoch: 0, epochStarts: [] };
const others = voters.slice(1);
const primary = { id: 'b', storeId: 'store-b', bootCount: 1 };

/** Creates a learner that has started to receive a snapshot transfer from `b`. */
function staging(): ScriptedWorker {
  const a = new ScriptedWorker(nothing);
  a.publish({ epoch: 2, primary, voters: others, learners: voters.slice(0, 1) });
  a.from('b', a.appendMessage({ epoch: 2, previousSeq: 9, commitSeq: 9 }));
  a.settle();
  expect(a.take('b', 'report')).toHaveLength(1);
  const copy = { partition: 0, epoch: 2, number: 77 };
  a.from('b', { type: 'snapshotOffer', ...copy, atSeq: 9 });
  expect(a.take('b', 'snapshotPull')).toHaveLength(1);
  a.from('b', { type: 'snapshotChunk', ...copy, chunk: 0, last: false, rows: new Uint8Array(10) });
  a.settle();
  return a;
}

describe('a learner that is receiving a snapshot', () => {
  it('deletes the partial snapshot when it is removed from the partition', () => {
    const a = staging();
    expect(a.dropped).toEqual([]);
    a.publish({ epoch: 2, primary, voters: others, learners: [] });
    expect(a.waiting()).toContain('delete');
    a.settle();
    expect(a.dropped).toEqual([0]);
    expect(a.replica).toMatchObject({ promisedEpoch: 2, stagedRows: false, deleting: false });
  });

  it('deletes the partial snapshot only once if it is notified twice of its removal', () => {
    const a = staging();
    a.publish({ epoch: 2, primary, voters: others, learners: [] });
    a.settle();
    a.publish({ epoch: 2, primary, voters: others, learners: [] });
    a.settle();
    a.pass(3_000);
    a.settle();
    expect(a.dropped).toEqual([0]);
  });

  it('discards the partial snapshot when the transfer is aborted', () => {
    const a = staging();
    a.pass(1_000);
    expect(a.cleanup?.replicas).toMatchObject([{ keepsStage: true }]);
    a.worker.peerDisconnected('b');
    a.pass(1_000);
    expect(a.cleanup?.replicas).toMatchObject([{ keepsStage: false }]);
  });

  it('keeps its partly received snapshot as long as it remains a learner', () => {
    const a = staging();
    a.publish({ epoch: 2, primary, voters: others, learners: voters.slice(0, 1) });
    a.pass(3_000);
    expect(a.dropped).toEqual([]);
  });
});

describe('log compaction after a worker starts', () => {
  const found = () => ({ lastSeq: 10, commitSeq: 10, appliedSeq: 9, tail: [entry(1, 10)] });

  function trims(logBytes: number): string[] {
    const a = new ScriptedWorker({ ...found(), logBytes });
    a.settle();
    a.pass(defaultLimits.tickIntervalMs);
    a.settle();
    a.pass(defaultLimits.tickIntervalMs);
    for (const done of a.checkpoints.splice(0)) done([{ partition: 0, seq: 10 }]);
    return a.waiting().filter((type) => type === 'trim');
  }

  it('compacts an oversized log as soon as the first checkpoint completes', () => {
    expect(trims(defaultLimits.maxLogBytesPerPartition + 1)).toEqual(['trim']);
  });

  it('retains a log that is below the size limit for lagging followers', () => {
    expect(trims(defaultLimits.maxLogBytesPerPartition - 1_000)).toEqual([]);
  });
});

import { describe, expect, it } from '@jest/globals';
import { entry, ScriptedWorker } from './harness.js';

/**
 * Creates a leader whose log is compacted up to the applied position, so the empty follower `b` needs a
 * snapshot transfer.
 */
function offering(): { a: ScriptedWorker; pull: (number: number) => void; report: () => void } {
  const a = new ScriptedWorker({ lastSeq: 9, commitSeq: 9, appliedSeq: 8, baseSeq: 8, tail: [entry(1, 9)] });
  a.serve(2);
  const report = () => {
    a.from('b', a.reportMessage(2, {}));
    a.settle();
  };
  const pull = (number: number) => {
    a.from('b', { type: 'snapshotPull', partition: 0, epoch: 2, number, chunk: 0 });
    a.settle();
  };
  return { a, pull, report };
}

describe('a snapshot transfer whose receiver keeps requesting the same chunk', () => {
  it('is aborted after a few retries, and restarts with a new snapshot', () => {
    const { a, pull, report } = offering();
    let offered = 0;
    for (let round = 0; round < 5; round += 1) {
      report();
      offered = a.take('b', 'snapshotOffer').at(-1)?.number ?? offered;
      pull(offered);
    }
    expect(a.take('b', 'snapshotEnd')).toHaveLength(1);
    const first = offered;
    const progress = a.replica.leader?.progress;
    expect(progress).toBeGreaterThan(0);
    report();
    expect(a.copiesOpened).toBe(2);
    const second = a.take('b', 'snapshotOffer').at(-1)?.number ?? first;
    expect(second).not.toBe(first);
    // Retries must not count as progress: the controller replaces a leader only if it makes none, and would
    // otherwise wait forever for a corrupt table.
    pull(second);
    expect(a.replica.leader?.progress).toBe(progress);
  });

  it('resends the chunk a few times, because it may have been lost in transit', () => {
    const { a, pull, report } = offering();
    report();
    const offered = a.take('b', 'snapshotOffer').at(-1)?.number ?? 0;
    for (let round = 0; round < 4; round += 1) pull(offered);
    expect(a.take('b', 'snapshotChunk').map(({ chunk }) => chunk)).toEqual([0, 0, 0, 0]);
    expect(a.take('b', 'snapshotEnd')).toEqual([]);
    expect(a.copiesOpened).toBe(1);
  });
});

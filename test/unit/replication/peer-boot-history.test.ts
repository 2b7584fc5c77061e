import { describe, expect, it } from '@jest/globals';
import { acknowledgedPositions } from '../../../core/replication/table/log-entry-applier.js';
import { PeerBootHistory, maxTrackedLocalStores } from '../../../core/replication/state/peer-boot-history.js';
import { ScriptedWorker, voters } from './harness.js';

function run(storeId: string, bootCount: number) {
  return { id: 'b', storeId, bootCount, bootId: `${storeId} ${bootCount}` };
}

describe('a worker that reconnects to a peer after switching back to its previous disk', () => {
  it('is sent the highest boot count that the peer has seen for that disk, so that it can detect a disk rollback', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.worker.peerConnected(run('store-b', 5));
    a.from('b', a.ackMessage(2, 0));
    a.worker.peerConnected(run('fresh', 1));
    a.sent.length = 0;
    a.worker.peerConnected(run('store-b', 4));
    const remembered = { type: 'remembered', storeId: 'store-b', bootCount: 5, bootId: 'store-b 5' };
    expect(a.take('b', 'remembered')).toEqual([remembered]);
  });

  it('counts toward the write quorum if the peer has not seen a later boot from that disk', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.worker.peerConnected(run('fresh', 9));
    a.worker.peerConnected(run('store-b', 5));
    const outcome = a.write('key');
    a.settle();
    a.from('b', a.ackMessage(2, 1, 99));
    a.settle();
    expect(outcome).toMatchObject([{ type: 'applied' }]);
  });
});

describe('the log positions that a follower has acknowledged', () => {
  it('are tracked separately for each local store, so that a replaced disk does not inherit them', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.write('key');
    a.settle();
    a.from('b', a.ackMessage(2, 1, 5));
    a.fence(3);
    a.worker.peerConnected(run('fresh', 1));
    const renewed = voters.map((voter) => (voter.id === 'b' ? { id: 'b', storeId: 'fresh' } : voter));
    a.worker.controllerRequest('controller', {
      type: 'lead',
      requestId: 3,
      epoch: 3,
      storeId: 'store-a',
      items: [{ partition: 0, syncedEpoch: 2, lastSeq: 1, voters: renewed }],
    });
    a.settle();
    a.from('b', a.ackMessage(3, 1, 5));
    const ofB = acknowledgedPositions(a.replica).filter(({ id }) => id === 'b');
    expect(ofB).toEqual([
      { id: 'b', storeId: 'store-b', epoch: 2, seq: 1 },
      { id: 'b', storeId: 'fresh', epoch: 3, seq: 1 },
    ]);
  });
});

describe('PeerBootHistory', () => {
  it('keeps only the most recently seen local stores of each worker', () => {
    const memory = new PeerBootHistory();
    for (let index = 0; index < maxTrackedLocalStores + 2; index += 1) memory.remember(run(`s${index}`, 1));
    memory.remember(run('s2', 2));
    expect(memory.all().map(({ storeId }) => storeId)).toEqual(['s3', 's4', 's5', 's2']);
    expect(memory.of('b', 's2')?.bootCount).toBe(2);
    expect(memory.of('b', 's0')).toBeUndefined();
    expect(memory.latest('b')?.storeId).toBe('s2');
    expect(memory.latest('c')).toBeUndefined();
  });
});

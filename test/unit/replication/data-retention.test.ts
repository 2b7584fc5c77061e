/**
 * Checks that a worker never discards data on its own, with each safety rule enabled and disabled. The
 * simulation cannot detect these violations, because there other replicas always have the same data.
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import type { ControlRequestOf } from '../../../core/protocol/messages/control-message.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { entry, ScriptedWorker, voters } from './harness.js';

const primary = { id: 'b', storeId: 'store-b', bootCount: 1 };
const log = [entry(1, 1), entry(1, 2), entry(1, 3)];

afterEach(enableAllRules);

describe('a replica that is removed from the ring configuration', () => {
  function leftOut(commitSeq = 3): ScriptedWorker {
    const a = new ScriptedWorker({ lastSeq: 3, tail: [...log], commitSeq });
    a.worker.peerConnected({ id: 'b', storeId: 'store-b', bootCount: 1, bootId: 'run-b' });
    a.settle();
    const others = [...voters.slice(1), { id: 'd', storeId: 'store-d' }];
    a.publish({ epoch: 2, primary, voters: others });
    a.settle();
    return a;
  }

  it('is kept until the controller commands its deletion', () => {
    const a = leftOut();
    expect(a.dropped).toEqual([]);
    const order = { type: 'remove' as const, storeId: 'store-a', items: [{ partition: 0, epoch: 2 }] };
    a.worker.controllerRequest('c', { ...order, bootId: 'another' });
    a.settle();
    expect(a.dropped).toEqual([]);
    expect(a.take('b', 'leftOut')).toEqual([]);
    for (const dropped of [[], [0]]) {
      a.worker.controllerRequest('c', { ...order, bootId: 'run' });
      a.settle();
      expect(a.dropped).toEqual(dropped);
      for (const { epoch } of a.take('b', 'leftOut'))
        a.from('b', { type: 'shared', partition: 0, epoch, lastSeq: 3, throughSeq: 3 });
    }
  });

  it('is not deleted if it has committed entries that the primary lacks', () => {
    const a = leftOut();
    const order = { type: 'remove', storeId: 'store-a', bootId: 'run', items: [{ partition: 0, epoch: 2 }] };
    a.worker.controllerRequest('c', order as ControlRequestOf<'remove'>);
    a.from('c', { type: 'shared', partition: 0, epoch: 2, lastSeq: 3, throughSeq: 3 });
    a.from('b', { type: 'shared', partition: 0, epoch: 1, lastSeq: 3, throughSeq: 3 });
    a.from('b', { type: 'shared', partition: 0, epoch: 2, lastSeq: 3, throughSeq: 2 });
    a.worker.controllerRequest('c', order as ControlRequestOf<'remove'>);
    a.settle();
    expect(a.dropped).toEqual([]);
    const reason = 'it holds entries';
    a.worker.controllerRequest('c', {
      type: 'quarantine',
      storeId: 'store-a',
      bootId: 'run',
      reason,
      mayBeOnlyCopy: false,
    });
    expect(a.stops).toEqual([expect.stringContaining('(kept)')]);
  });

  it('is deleted if the primary lacks only its uncommitted entries', () => {
    const a = leftOut(1);
    a.from('b', { type: 'shared', partition: 0, epoch: 2, lastSeq: 3, throughSeq: 2 });
    const item = { type: 'remove', storeId: 'store-a', items: [{ partition: 0, epoch: 2 }] } as const;
    a.worker.controllerRequest('c', { ...item, items: [...item.items], bootId: 'run' });
    a.settle();
    expect(a.dropped).toEqual([0]);
  });

  it('can ask the primary for the last position at which their logs match', () => {
    const a = new ScriptedWorker({ lastSeq: 3, tail: [...log], commitSeq: 3 });
    a.serve(2);
    a.worker.peerConnected({ id: 'd', storeId: 'store-d', bootCount: 1, bootId: 'run-d' });
    const request = (epoch: number, lastSeq: number, epochs: number[]) => {
      const epochStarts = epochs.map((started) => ({ epoch: started, firstSeq: 1 }));
      a.from('d', { type: 'leftOut', partition: 0, epoch, epochStarts, lastSeq });
      return a.take('d', 'shared').map(({ throughSeq }) => throughSeq);
    };
    expect(request(2, 5, [1])).toEqual([3]);
    expect(request(2, 2, [1])).toEqual([2]);
    expect(request(2, 2, [])).toEqual([3]);
    expect(request(1, 5, [1])).toEqual([]);
  });

  it('is wrongly deleted without a controller command when the safety rule delete-needs-command is disabled', () => {
    disableRule('delete-needs-command');
    expect(leftOut().dropped).toEqual([0]);
  });
});

describe('a follower that has committed entries that the new leader lacks', () => {
  /** Syncs a follower with the leader of epoch 2, which has only the first of its three entries. */
  function cut(commitSeq: number): ScriptedWorker {
    const a = new ScriptedWorker({ lastSeq: 3, tail: [...log], commitSeq });
    a.from('b', a.appendMessage({ epoch: 2, previousSeq: 1, commitSeq: 1 }));
    a.settle();
    const positions = { partition: 0, epoch: 2, cutTo: 1, previousSeq: 1, snapshotNumber: 0 };
    const epochStarts = [{ epoch: 1, firstSeq: 1 }];
    a.from('b', { type: 'sync', ...positions, entries: [], last: true, epochStarts });
    a.settle();
    return a;
  }

  it('keeps those entries and does not join the new epoch', () => {
    expect(cut(3).replica.log).toMatchObject({ syncedEpoch: 1, lastSeq: 3 });
    expect(cut(1).replica.log).toMatchObject({ syncedEpoch: 2, lastSeq: 1 });
  });

  it('does not accept a snapshot that would replace those entries', () => {
    const a = new ScriptedWorker({ lastSeq: 3, tail: [...log], commitSeq: 3 });
    a.from('b', a.appendMessage({ epoch: 2, previousSeq: 9, commitSeq: 9 }));
    a.settle();
    a.from('b', { type: 'shared', partition: 0, epoch: 2, lastSeq: 3, throughSeq: 2 });
    a.from('b', { type: 'snapshotOffer', partition: 0, epoch: 2, number: 1, atSeq: 9 });
    expect(a.take('b', 'snapshotPull')).toEqual([]);
    expect(a.replica.log).toMatchObject({ syncedEpoch: 1, lastSeq: 3 });
  });

  it('wrongly truncates those entries when the safety rule committed-never-truncated is disabled', () => {
    disableRule('committed-never-truncated');
    expect(cut(3).replica.log).toMatchObject({ syncedEpoch: 2, lastSeq: 1 });
  });
});

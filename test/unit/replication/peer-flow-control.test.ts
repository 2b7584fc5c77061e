/**
 * Checks that large log ranges wait while a peer's send queue is long, so that small messages are not queued
 * behind them.
 */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { PeerFlowControl } from '../../../core/replication/primary/peer-flow-control.js';
import { createReplica } from '../../../core/replication/state/replica.js';
import { ScriptedWorker } from './harness.js';

const large = new Uint8Array(500_000);
const muchBytes = 16 * 1024 * 1024;

describe('a peer with a long send queue', () => {
  const serving = () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.queued.b = muchBytes;
    return a;
  };
  const entriesTo = (a: ScriptedWorker, peer: string) =>
    a.take(peer, 'append').reduce((sum, { entries }) => sum + entries.length, 0);

  it('receives a large value only after the queue drains, while the write commits without it', () => {
    const a = serving();
    const outcomes = a.write('large', large);
    a.settle();
    expect([entriesTo(a, 'b'), entriesTo(a, 'c')]).toEqual([0, 1]);
    a.from('c', a.ackMessage(2, a.replica.log.lastSeq));
    a.settle();
    expect(outcomes).toMatchObject([{ type: 'applied' }]);
    a.queued.b = 0;
    a.pass(defaultLimits.tickIntervalMs);
    expect(entriesTo(a, 'b')).toBe(1);
  });

  it('still receives small values and read lease requests immediately', () => {
    const a = serving();
    a.write('small');
    a.settle();
    expect(entriesTo(a, 'b')).toBe(1);
    a.write('large', large);
    a.settle();
    a.pass(2 * defaultLimits.readLeaseRenewIntervalMs);
    const requested = a.take('b', 'append');
    expect(requested.length).toBeGreaterThan(0);
    expect(requested.every(({ entries, wantsLease }) => entries.length === 0 && wantsLease)).toBe(true);
  });
});

describe('flow control for replicas that share a peer connection', () => {
  it('serves waiting replicas in FIFO order, ahead of later arrivals', () => {
    let queuedBytes = muchBytes;
    const share = new PeerFlowControl(() => queuedBytes);
    const [first, second, third] = [createReplica(1), createReplica(2), createReplica(3)];
    expect([first, second].map((replica) => share.take(replica, 1, 0))).toEqual([false, false]);
    expect(share.next(0)).toBeNull();
    queuedBytes = 0;
    expect(share.take(third, 1, 1)).toBe(false);
    const order = [];
    for (let next = share.next(1); next !== null; next = share.next(1)) {
      order.push(next.partition);
      expect(share.take(next, 1, 1)).toBe(true);
    }
    expect(order).toEqual([1, 2, 3]);
    expect(share.take(first, 1, 1)).toBe(true);
  });

  it('counts bytes that a replica has reserved but not yet queued for sending', () => {
    const share = new PeerFlowControl(() => 0);
    expect(share.take(createReplica(1), muchBytes, 5)).toBe(true);
    expect(share.take(createReplica(2), 1, 5)).toBe(false);
    expect(share.next(6)?.partition).toBe(2);
  });

  it('lets a follower’s ongoing catch-up continue, but starts no new one, while the send queue is long', () => {
    const share = new PeerFlowControl(() => 5 * 1024 * 1024);
    expect([share.takeSync(1, true, 0), share.takeSync(1, false, 0)]).toEqual([false, true]);
  });
});

/**
 * Tests how a worker handles out-of-range epochs, and messages from a non-member that has the cluster key.
 */
import { describe, expect, it } from '@jest/globals';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import { encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { ScriptedWorker } from './harness.js';

const bootId = 'run-9';
const nonMember = { id: 'x', storeId: 'store-x', bootCount: 1, bootId };

function settled(): { a: ScriptedWorker; ring: RingRecord } {
  const a = new ScriptedWorker();
  a.serve(2);
  a.worker.peerConnected(nonMember);
  a.settle();
  a.sent.length = 0;
  const ring = a.worker.ring();
  if (ring === null) throw new Error('it was published');
  return { a, ring };
}

function changed(ring: RingRecord, change: Partial<RingRecord> = {}): PeerMessage {
  return { type: 'ring', payload: encodeRing({ ...ring, version: ring.version + 10, ...change }) };
}

describe('a worker that is not a member of the ring configuration', () => {
  const orders: [string, (a: ScriptedWorker, ring: RingRecord) => PeerMessage][] = [
    ['a newer ring', (_a, ring) => changed(ring)],
    [
      'a newer boot of the local store',
      () => ({ type: 'remembered', storeId: 'store-a', bootCount: 9, bootId }),
    ],
    [
      'a suspected stale disk',
      () => ({
        type: 'compared',
        storeId: 'store-a',
        bootId: 'run',
        distrustReason: 'older',
        promisedEpochs: [],
      }),
    ],
    ['lost entries', () => ({ type: 'lostEntries', partition: 0, epoch: 2, seq: 99 })],
    ['a higher epoch', (a) => a.appendMessage({ epoch: 3, previousSeq: 0, commitSeq: 0 })],
  ];

  it.each(orders)('cannot disturb the primary by sending %s', (_title, wordOf) => {
    const { a, ring } = settled();
    a.from('x', wordOf(a, ring), wordOf(a, ring));
    a.settle();
    a.pass(100);
    expect([a.worker.ring()?.version, a.replica.promisedEpoch]).toEqual([ring.version, 2]);
    expect(a.replica.leader?.active).toBe(true);
    expect(a.worker.stats.nonMemberRejections).toBe(2);
  });

  it('can send ring updates to other workers once it has been added as a member', () => {
    const { a, ring } = settled();
    const place = { host: 'x', peerPort: 1, clientPort: 2, zone: '', node: '', state: 'active' } as const;
    a.from('b', changed(ring, { members: { ...ring.members, x: place } }));
    a.from('x', changed(ring, { version: ring.version + 20 }));
    expect(a.worker.ring()?.version).toBe(ring.version + 20);
  });

  it('can still fetch the ring configuration from a member', () => {
    const { a, ring } = settled();
    a.from('x', { type: 'ringVersion', epochSum: 0, version: 0 });
    expect(a.take('x', 'ring')).toHaveLength(1);
    const fresh = new ScriptedWorker();
    fresh.worker.peerConnected(nonMember);
    fresh.from('x', changed(ring));
    expect(fresh.worker.ring()?.version).toBe(ring.version + 10);
  });
});

describe('a worker that receives an implausibly high epoch or boot count', () => {
  const impossible = Number.MAX_SAFE_INTEGER;

  it('rejects a fencing request that carries such an epoch, and reports the reason to the controller', () => {
    const { a } = settled();
    const head = { type: 'fence', requestId: 7, ringVersion: impossible } as const;
    a.worker.controllerRequest('controller', { ...head, epoch: impossible, partitions: [0] });
    a.settle();
    expect(a.fenced.at(-1)).toMatchObject({
      requestId: 7,
      refused: 'the epoch is out of range',
      items: [],
    });
    expect([a.replica.promisedEpoch, a.worker.stats.outOfRangeEpochs]).toEqual([2, 1]);
  });

  it('ignores a replication message or a ring configuration with that epoch', () => {
    const { a, ring } = settled();
    a.from('b', a.appendMessage({ epoch: impossible, previousSeq: 0, commitSeq: 0 }));
    a.from('b', changed(ring, { epochCounter: impossible }));
    const payload = encodeRing({ ...ring, version: impossible });
    a.worker.controllerRequest('controller', { type: 'ring', payload });
    a.settle();
    expect([a.replica.promisedEpoch, a.worker.ring()?.version]).toEqual([2, ring.version]);
    expect(a.worker.stats.outOfRangeEpochs).toBe(3);
  });

  it('ignores messages from a peer with that boot count', () => {
    const { a } = settled();
    a.worker.peerConnected({ id: 'b', storeId: 'store-b', bootCount: impossible, bootId: 'run' });
    a.from('b', a.appendMessage({ epoch: 3, previousSeq: 0, commitSeq: 0 }));
    expect(a.replica.promisedEpoch).toBe(2);
    a.worker.peerConnected({ id: 'b', storeId: 'store-b', bootCount: 2, bootId: 'run 2' });
    a.from('b', a.appendMessage({ epoch: 3, previousSeq: 0, commitSeq: 0 }));
    expect(a.replica.promisedEpoch).toBe(3);
  });

  it('accepts such an epoch once it appears in a ring configuration from the controller', () => {
    const { a, ring } = settled();
    // The local clock shows February 2026, while the rest of the cluster is in December.
    a.suspendedMs = Date.UTC(2026, 1, 1) - 1_700_000_000_000;
    const later = 500_000_000;
    const fence = () => {
      const head = { type: 'fence', requestId: 7, ringVersion: impossible } as const;
      a.worker.controllerRequest('controller', { ...head, epoch: later, partitions: [0] });
      a.settle();
      return a.replica.promisedEpoch;
    };
    expect(fence()).toBe(2);
    const payload = encodeRing({ ...ring, version: later, epochCounter: later });
    a.worker.controllerRequest('controller', { type: 'ring', payload });
    expect(fence()).toBe(later);
  });
});

/** Tests forwarded requests that are duplicated, delayed, or from an earlier boot of the sender. */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { toForwardWriteMessage } from '../../../node/cluster/coordinator/forward-message.js';
import { ForwardedRequestHandler } from '../../../node/cluster/coordinator/forwarded-request-handler.js';
import { LargeWriteLimiter } from '../../../node/cluster/coordinator/large-write-limiter.js';
import { buildRing } from '../../support/ring-builder.js';
import { put, ScriptedReplicas } from './coordinator-harness.js';
import { createBudget } from '../../support/memory-budget.js';

/** First request IDs of two boots. */
const earlierRun = 1_750_000_062_943_000;
const laterRun = 1_750_000_011_174_000;

class Receiver {
  readonly replicas = new ScriptedReplicas();
  readonly sent: PeerMessage[] = [];
  bulkBytes = 0;
  private readonly requests: ForwardedRequestHandler;

  constructor() {
    this.replicas.record = buildRing(1, 1, 'b');
    const local = this.replicas;
    this.requests = new ForwardedRequestHandler({
      limits: defaultLimits,
      local,
      send: (_peer, message) => this.sent.push(message),
      canQueue: (_peer, bytes) => bytes < 1024 || this.bulkBytes < 1e9,
      memory: createBudget(),
      largeWrites: new LargeWriteLimiter({
        limits: defaultLimits,
        clock: { now: () => 0, wall: () => 0 },
        local,
      }),
    });
  }

  /** Delivers a forwarded write and returns whether it reached the replica. */
  takes(id: number, operation = put()): boolean {
    const before = this.replicas.writes.length;
    const partition = partitionOf(operation.key, this.replicas.record?.partitionCount ?? 1);
    this.requests.write(
      'a',
      toForwardWriteMessage({ id, partition, epoch: 1, deadlineMs: 1_000 }, operation),
    );
    return this.replicas.writes.length > before;
  }

  disconnect(): void {
    this.requests.peerDisconnected('a');
  }
}

it.each([
  ['applied', 1_000_000, 0, 'applied'],
  ['applied', 100, 1e9, 'applied'],
  ['applied', 1_000_000, 1e9, 'unknown'],
  ['unchanged', 1_000_000, 1e9, 'notApplied'],
] as const)(
  'a primary reports a forwarded %s transaction with %d result bytes and %d bytes in the send queue as %s',
  (...row) => {
    const [type, resultBytes, bulkBytes, expected] = row;
    const b = new Receiver();
    b.bulkBytes = bulkBytes;
    b.takes(earlierRun, { ...put(), type: 'transaction' });
    const receipt = { version: { epoch: 1, seq: 1 }, partition: 0, created: false, replayed: false, acks: 2 };
    b.replicas.writes[0]?.done({ ...receipt, type, result: new Uint8Array(resultBytes) });
    expect(b.sent.map((message) => 'result' in message && message.result)).toEqual([expected]);
  },
);

describe('duplicate detection for writes forwarded from another worker', () => {
  it('executes a write that arrives twice only once', () => {
    const b = new Receiver();
    expect([b.takes(earlierRun), b.takes(earlierRun), b.takes(earlierRun + 1)]).toEqual([true, false, true]);
    expect(b.takes(earlierRun)).toBe(false);
  });

  it('accepts a lower request ID after the sender reconnects', () => {
    const b = new Receiver();
    b.takes(earlierRun + 5);
    b.disconnect();
    expect(b.takes(earlierRun)).toBe(true);
  });

  it('accepts writes after the sender has restarted with lower IDs, even if older requests arrive late', () => {
    const b = new Receiver();
    b.takes(earlierRun + 5);
    b.disconnect();
    expect(b.takes(laterRun)).toBe(true);
    b.takes(earlierRun + 6);
    expect(b.takes(laterRun + 1)).toBe(true);
    expect(b.takes(laterRun + 1)).toBe(false);
    expect(b.takes(earlierRun + 6)).toBe(false);
  });

  it('does not mistake a write from a restarted sender for a duplicate, after any number of restarts', () => {
    const b = new Receiver();
    for (let run = 0; run < 10; run += 1) {
      const first = earlierRun - run * 5_000_000;
      expect([b.takes(first), b.takes(first), b.takes(first + 1)]).toEqual([true, false, true]);
    }
  });
});

/**
 * Tests how the coordinator handles responses, closed connections and ring changes, and which outcome it
 * reports to the client.
 */
import { beforeEach, describe, expect, it } from '@jest/globals';
import type { NotAppliedReason, ReadOutcome, WriteOutcome } from '../../../core/protocol/model/operation.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { applied, found, get, CoordinatorHarness, put } from './coordinator-harness.js';
import { buildRing } from '../../support/ring-builder.js';
import { overloadedOutcome } from '../../../core/rejections.js';
import { createBudget, exhaust } from '../../support/memory-budget.js';

let workers: CoordinatorHarness;
let written: WriteOutcome[];
let readBack: ReadOutcome[];

const write = (changes: Parameters<typeof put>[0] = {}) =>
  workers.a.coordinator.write(put(changes), (outcome) => written.push(outcome));
const read = (changes: Parameters<typeof get>[0] = {}) =>
  workers.a.coordinator.read(get(changes), (outcome) => readBack.push(outcome));
const notApplied = (reason: NotAppliedReason): WriteOutcome & ReadOutcome => ({
  type: 'notApplied',
  reason,
  detail: `because ${reason}`,
});

beforeEach(() => {
  workers = new CoordinatorHarness();
  written = [];
  readBack = [];
});

describe('a request whose primary is on the worker that received it', () => {
  it('is passed to the local replica with the epoch from the ring', () => {
    workers.publish(buildRing(1, 4, 'a'));
    write();
    const requested = workers.a.replicas.takeWrite();
    expect(requested).toMatchObject({ partition: 0, epoch: 4, operation: put() });
    expect(written).toEqual([]);
    requested.done(applied);
    expect(written).toEqual([applied]);
    expect(workers.a.coordinator.counts).toMatchObject({ inFlight: 0, forwarded: 0 });
  });

  it.each<NotAppliedReason>(['full', 'overloaded', 'idempotencyConflict'])(
    'fails immediately on a non-retryable rejection: %s',
    (reason) => {
      workers.publish(buildRing(1, 4, 'a'));
      write();
      workers.a.replicas.takeWrite().done(notApplied(reason));
      expect(written).toEqual([notApplied(reason)]);
    },
  );

  it.each<NotAppliedReason>(['moved', 'moving', 'noQuorum', 'unavailable'])(
    'is retried after a delay on a transient rejection: %s',
    (reason) => {
      workers.publish(buildRing(1, 4, 'a'));
      write();
      read();
      workers.a.replicas.takeWrite().done(notApplied(reason));
      workers.a.replicas.takeRead().done(notApplied(reason));
      expect(workers.a.replicas.writes).toHaveLength(0);
      workers.pass(50);
      workers.a.replicas.takeWrite().done(applied);
      workers.a.replicas.takeRead().done(found);
      expect(written).toEqual([applied]);
      expect(readBack).toEqual([found]);
    },
  );

  it('fails as “not applied”, with the last rejection reason, if the primary rejects it until the deadline', () => {
    workers.publish(buildRing(1, 4, 'a'));
    write();
    for (let passed = 0; passed < workers.limits.requestDeadlineMs; passed += 50) {
      for (const requested of workers.a.replicas.writes.splice(0)) requested.done(notApplied('noQuorum'));
      expect(written).toEqual([]);
      workers.pass(50);
    }
    expect(written).toEqual([notApplied('noQuorum')]);
    expect(workers.a.coordinator.counts).toMatchObject({ inFlight: 0, timedOut: 1 });
  });

  it('reports an unknown outcome for a write that times out, and ignores a late response', () => {
    workers.publish(buildRing(1, 4, 'a'));
    write();
    read();
    workers.pass(workers.limits.requestDeadlineMs);
    expect(written).toMatchObject([{ type: 'unknown' }]);
    expect(readBack).toMatchObject([{ type: 'notApplied', reason: 'unavailable' }]);
    workers.a.replicas.takeWrite().done(applied);
    workers.a.replicas.takeRead().done(found);
    expect([written.length, readBack.length]).toEqual([1, 1]);
  });
});

describe('a request whose primary is on another worker', () => {
  it('is forwarded once with all fields, and the full response is returned', () => {
    workers.publish(buildRing(1, 4, 'b'));
    const operation = put({
      precondition: { type: 'ifMatch', versions: [{ epoch: 3, seq: 9 }] },
      idempotencyKey: 'order 66',
    });
    write(operation);
    workers.deliver();
    const requested = workers.b.replicas.takeWrite();
    expect(requested).toMatchObject({ partition: 0, epoch: 4, operation });
    requested.done(applied);
    workers.deliver();
    expect(written).toEqual([applied]);
  });

  it.each<WriteOutcome>([
    { type: 'preconditionFailed', current: { epoch: 2, seq: 5 } },
    { type: 'preconditionFailed', current: null },
    { type: 'absent' },
    { type: 'unknown', reason: 'an append failed in this epoch' },
    { type: 'notApplied', reason: 'full', detail: 'the disk is full' },
    { ...applied, created: false, replayed: true, acks: 3 },
  ])('returns every kind of write outcome: %j', (outcome) => {
    workers.publish(buildRing(1, 4, 'b'));
    write();
    workers.deliver();
    workers.b.replicas.takeWrite().done(outcome);
    workers.deliver();
    expect(written).toEqual([outcome]);
  });

  it.each<ReadOutcome>([
    found,
    { type: 'missing', partition: 0, staleMs: 12.5 },
    { type: 'notApplied', reason: 'overloaded', detail: 'too much' },
  ])('returns every kind of read outcome: %j', (outcome) => {
    workers.publish(buildRing(1, 4, 'b'));
    read({});
    workers.deliver();
    const requested = workers.b.replicas.takeRead();
    expect(requested.operation).toEqual(get({ isMultiplexed: false }));
    requested.done(outcome);
    workers.deliver();
    expect(readBack).toEqual([outcome]);
  });

  it('returns only the length of a large value for a HEAD read', () => {
    workers.publish(buildRing(1, 4, 'b'));
    read({ headOnly: true });
    workers.deliver();
    const requested = workers.b.replicas.takeRead();
    expect(requested.operation).toEqual(get({ headOnly: true, isMultiplexed: false }));
    const row = { version: { epoch: 1, seq: 7 }, contentType: 'text/plain', value: new Uint8Array(0) };
    const head = { type: 'found', row, valueBytes: 20_000, partition: 0, staleMs: null } as const;
    requested.done({ ...head, row: { ...row, value: new Uint8Array(20_000) } });
    workers.deliver();
    expect(readBack).toEqual([head]);
  });

  it('is not forwarded a second time, even if two workers each consider the other the primary', () => {
    workers.a.replicas.record = buildRing(1, 4, 'b');
    workers.b.replicas.record = buildRing(2, 5, 'a');
    write();
    workers.deliver();
    workers.b.replicas.takeWrite().done(notApplied('moved'));
    workers.deliver();
    expect(workers.wire).toEqual([]);
    expect(written).toEqual([]);
    workers.publish(buildRing(2, 5, 'a'));
    workers.a.replicas.takeWrite().done(applied);
    expect(written).toEqual([applied]);
  });

  it('is applied only once even if the network duplicates every message', () => {
    workers.publish(buildRing(1, 4, 'b'));
    write();
    workers.deliver(2);
    expect(workers.b.replicas.writes).toHaveLength(1);
    workers.b.replicas.takeWrite().done(applied);
    workers.deliver(2);
    expect(written).toEqual([applied]);
  });

  it('is rejected if the key is not in the specified partition', () => {
    workers.publish(buildRing(1, 4, 'b'));
    write();
    workers.b.replicas.record = {
      ...buildRing(1, 4, 'b'),
      partitionCount: 65_536,
    };
    workers.deliver();
    expect(workers.b.replicas.writes).toEqual([]);
    expect(workers.onTheWire()).toMatchObject([
      { type: 'writeReply', result: 'notApplied', detail: 'the key belongs to another partition' },
    ]);
  });

  it('waits for the peer to connect', () => {
    workers.publish(buildRing(1, 4, 'b'));
    workers.disconnect();
    write();
    expect(workers.wire).toEqual([]);
    workers.reconnect();
    workers.deliver();
    workers.b.replicas.takeWrite().done(applied);
    workers.deliver();
    expect(written).toEqual([applied]);
  });

  it('reports how many replicas are reachable when it times out', () => {
    workers.publish(buildRing(1, 4, 'b'));
    workers.disconnect();
    write();
    workers.pass(workers.limits.requestDeadlineMs);
    expect(written).toMatchObject([
      {
        type: 'notApplied',
        reason: 'noQuorum',
        detail: '1 of the 3 replicas of partition 0 can be reached, 2 are needed',
      },
    ]);
  });

  it('gets a response even if the failure reason is too long or not printable ASCII', () => {
    workers.publish(buildRing(1, 4, 'b'));
    write();
    workers.deliver();
    workers.b.replicas.takeWrite().done({ type: 'unknown', reason: 'é\n'.repeat(400) });
    workers.deliver();
    expect(written).toEqual([{ type: 'unknown', reason: '??'.repeat(256) }]);
  });
});

describe('request routing during a failover', () => {
  it('holds a request while no primary is reachable, and sends it to the new primary', () => {
    workers.publish(buildRing(1, 4, 'c'));
    write();
    read();
    expect(workers.wire).toEqual([]);
    workers.publish(buildRing(2, 5, 'b'));
    workers.deliver();
    workers.b.replicas.takeWrite().done(applied);
    workers.b.replicas.takeRead().done(found);
    workers.deliver();
    expect(written).toEqual([applied]);
    expect(readBack).toEqual([found]);
  });

  it('reports an unknown outcome for a write, but retries a read, when the connection to the primary closes', () => {
    workers.publish(buildRing(1, 4, 'b'));
    write();
    read();
    workers.deliver();
    workers.disconnect();
    expect(written).toEqual([{ type: 'unknown', reason: 'the connection to b closed before it responded' }]);
    workers.publish(buildRing(2, 5, 'a'));
    workers.a.replicas.takeRead().done(found);
    expect(readBack).toEqual([found]);
    expect(workers.a.coordinator.counts.forwardFailures).toBe(2);
  });

  it('resends a read to the new primary if the old primary has not responded', () => {
    workers.publish(buildRing(1, 4, 'b'));
    read();
    workers.deliver();
    workers.publish(buildRing(2, 5, 'a'));
    workers.a.replicas.takeRead().done(found);
    workers.b.replicas.takeRead().done({ type: 'missing', partition: 0, staleMs: null });
    workers.deliver();
    expect(readBack).toEqual([found]);
  });

  it('does not retry requests for unaffected partitions', () => {
    workers.publish(buildRing(1, 4, 'b'));
    write();
    workers.deliver();
    workers.b.replicas.takeWrite().done(notApplied('moving'));
    workers.deliver();
    workers.publish(buildRing(2, 4, 'b'));
    expect(workers.wire).toEqual([]);
    workers.publish(buildRing(3, 6, 'b'));
    expect(workers.wire).toHaveLength(1);
  });

  it('retries a read whose message was dropped', () => {
    workers.publish(buildRing(1, 4, 'b'));
    read();
    workers.wire.length = 0;
    workers.pass(1_000);
    workers.deliver();
    workers.b.replicas.takeRead().done(found);
    workers.deliver();
    expect(readBack).toEqual([found]);
  });
});

describe('an idempotency key', () => {
  const breakAndRecover = () => {
    workers.publish(buildRing(1, 4, 'b'));
    write({ idempotencyKey: 'k', precondition: { type: 'ifNoneMatch', versions: null } });
    workers.deliver();
    workers.disconnect();
    expect(written).toEqual([]);
    workers.publish(buildRing(2, 5, 'a'));
    return workers.a.replicas.takeWrite();
  };

  it('allows a write with an unknown outcome to be retried', () => {
    const replayed = { ...applied, replayed: true };
    breakAndRecover().done(replayed);
    expect(written).toEqual([replayed]);
  });

  it.each<WriteOutcome>([
    { type: 'preconditionFailed', current: { epoch: 4, seq: 1 } },
    { type: 'absent' },
    notApplied('full'),
  ])('keeps the outcome unknown when the retry is rejected: %j', (outcome) => {
    breakAndRecover().done(outcome);
    expect(written).toMatchObject([{ type: 'unknown' }]);
  });

  it('causes a conflict when it is reused for a different request', () => {
    breakAndRecover().done(notApplied('idempotencyConflict'));
    expect(written).toEqual([notApplied('idempotencyConflict')]);
  });

  it('leaves the outcome of a write “unknown” if the first attempt got no response and all retries are rejected', () => {
    breakAndRecover().done(notApplied('moving'));
    for (let passed = 0; passed < workers.limits.requestDeadlineMs; passed += 50) {
      workers.pass(50);
      for (const requested of workers.a.replicas.writes.splice(0)) requested.done(notApplied('moving'));
    }
    expect(written).toMatchObject([{ type: 'unknown' }]);
  });
});

describe('reads that any replica can serve', () => {
  it.each([{ consistency: 'eventual' as const }, { minVersion: { epoch: 4, seq: 3 } }])(
    'try the local replica first, then the primary: %j',
    (changes) => {
      workers.publish(buildRing(1, 4, 'b'));
      read(changes);
      workers.a.replicas.takeRead().done(notApplied('unavailable'));
      workers.pass(50);
      workers.deliver();
      workers.b.replicas.takeRead().done(found);
      workers.deliver();
      expect(readBack).toEqual([found]);
    },
  );

  it('succeed without a primary or a quorum', () => {
    workers.publish(buildRing(1, 4, 'b'));
    workers.disconnect();
    read({ consistency: 'eventual' });
    workers.a.replicas.takeRead().done(found);
    expect(readBack).toEqual([found]);
  });
});

describe('admission control', () => {
  it('retries the write of a light client on an overloaded primary, for half of its deadline', () => {
    workers.publish(buildRing(1, 4, 'a'));
    write({ isFromLightClient: true });
    workers.a.replicas.takeWrite().done(overloadedOutcome('apply_lag'));
    workers.pass(0.6 * workers.limits.requestDeadlineMs);
    expect(written).toEqual([]);
    workers.a.replicas.takeWrite().done(overloadedOutcome('apply_lag'));
    expect(written).toEqual([overloadedOutcome('apply_lag')]);
  });

  it('reserves part of the memory for the partitions that are not stalled', () => {
    const memory = createBudget();
    workers = new CoordinatorHarness({ memory });
    const ring = buildRing(1, 4, 'a');
    workers.publish({ ...ring, partitionCount: 2, partitions: [...ring.partitions, ...ring.partitions] });
    const keys = Array.from({ length: 8 }, (_, index) => Buffer.of(97 + index));
    const [stalled, healthy] = [0, 1].map((at) => keys.find((key) => partitionOf(key, 2) === at));
    write({ key: stalled });
    workers.pass(1_000);
    write({ key: stalled });
    exhaust(memory, 'client');
    write({ key: stalled });
    expect(written.splice(0)).toEqual([overloadedOutcome('request_memory')]);
    write({ key: healthy });
    expect(workers.a.replicas.writes.map(({ partition }) => partition)).toEqual([0, 0, 1]);

    for (const { done } of workers.a.replicas.writes.splice(0)) done(applied);
    workers.pass(workers.limits.tickIntervalMs);
    write({ key: stalled });
    expect(workers.a.replicas.writes).toHaveLength(1);
  });

  it('also limits requests forwarded by peers', () => {
    workers = new CoordinatorHarness({ memory: createBudget({ peers: 6_000 }) });
    workers.publish(buildRing(1, 4, 'b'));
    write();
    workers.deliver();
    workers.pass(workers.limits.requestDeadlineMs);
    expect(written).toMatchObject([{ type: 'unknown' }]);
    write();
    workers.deliver();
    workers.deliver();
    expect(written[1]).toMatchObject({ type: 'notApplied', reason: 'overloaded' });
  });

  it('queues a request until the initial ring configuration arrives', () => {
    write();
    workers.publish(buildRing(1, 1, 'a'));
    workers.a.replicas.takeWrite().done(applied);
    expect(written).toEqual([applied]);
  });
});

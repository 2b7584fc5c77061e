/**
 * Tests admission control for large values, which are queued so that they do not delay small requests or
 * replication.
 */
import { beforeEach, describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { ReadOutcome, WriteOutcome } from '../../../core/protocol/model/operation.js';
import { buildRing } from '../../support/ring-builder.js';
import { applied, found, get, CoordinatorHarness, put } from './coordinator-harness.js';

let workers: CoordinatorHarness;
let written: WriteOutcome[];
let readBack: ReadOutcome[];

const write = (changes: Parameters<typeof put>[0] = {}) =>
  workers.a.coordinator.write(put(changes), (outcome) => written.push(outcome));
const read = () => workers.a.coordinator.read(get(), (outcome) => readBack.push(outcome));
const large = new Uint8Array(100_000);
const overloaded = { type: 'notApplied', reason: 'overloaded' };

beforeEach(() => {
  written = [];
  readBack = [];
});

describe('forwarding writes over a congested peer connection', () => {
  let calls: (() => void)[];

  beforeEach(() => {
    calls = [];
    workers = new CoordinatorHarness({ whenWritable: (_peer, run) => calls.push(run) });
    workers.publish(buildRing(1, 4, 'b'));
  });

  it('sends small writes immediately, and a large write once there is capacity', () => {
    write({ value: large });
    expect(workers.wire).toEqual([]);
    write();
    expect(workers.wire).toHaveLength(1);
    for (const call of calls) call();
    expect(workers.wire).toHaveLength(2);
  });

  it('rejects a waiting large write as overloaded before its deadline if the connection stays congested', () => {
    write({ value: large });
    write({ value: large });
    workers.pass(workers.limits.requestDeadlineMs - 1_000);
    calls[0]?.();
    expect(written).toMatchObject([overloaded]);
    workers.pass(1_000);
    expect(written).toMatchObject([overloaded, overloaded]);
    calls[1]?.();
    expect(workers.wire).toEqual([]);
  });

  it('sends a waiting large write exactly once after a reconnect', () => {
    write({ value: large });
    workers.disconnect();
    workers.reconnect();
    expect(calls).toHaveLength(2);
    for (const call of calls) call();
    expect(workers.wire).toHaveLength(1);
  });
});

it('a primary rejects forwarded reads of large values, but not small ones, while its send queue to that peer is long', () => {
  let bulkBytes = 0;
  workers = new CoordinatorHarness({ canQueue: (_peer, bytes) => bytes < 1024 || bulkBytes === 0 });
  workers.publish(buildRing(1, 4, 'b'));
  read();
  read();
  workers.deliver();
  bulkBytes = 64 * 1024 * 1024;
  const row = { version: { epoch: 4, seq: 1 }, contentType: '', value: large };
  const largeFound = { type: 'found', row, valueBytes: large.length, partition: 0, staleMs: null } as const;
  workers.b.replicas.takeRead().done(largeFound);
  workers.b.replicas.takeRead().done(found);
  workers.deliver();
  expect(readBack).toMatchObject([{ type: 'notApplied', reason: 'overloaded' }, { type: 'found' }]);
});

describe('a primary that receives more writes than its disks can handle', () => {
  const value = new Uint8Array(1024 * 1024);

  beforeEach(() => {
    workers = new CoordinatorHarness();
    workers.publish(buildRing(1, 4, 'a'));
    for (let count = 0; count < 20; count += 1) write({ value });
  });

  it('admits some large values and all small ones', () => {
    const started = workers.a.replicas.writes.length;
    expect(started).toBeGreaterThan(0);
    expect(started).toBeLessThan(20);
    write();
    expect(workers.a.replicas.writes).toHaveLength(started + 1);
  });

  it('admits queued writes as earlier ones commit', () => {
    for (let count = 0; count < 20; count += 1) workers.a.replicas.takeWrite().done(applied);
    expect(written).toEqual(Array(20).fill(applied));
  });

  it('rejects writes as overloaded if they are still queued shortly before their deadline', () => {
    workers.pass(workers.limits.requestDeadlineMs - 1_000);
    const started = workers.a.replicas.writes.length;
    expect(started).toBeLessThan(10);
    expect(written).toHaveLength(20 - started);
    expect(written[0]).toMatchObject(overloaded);
  });

  it('starts one more queued write when the writes in flight make no progress', () => {
    const started = workers.a.replicas.writes.length;
    workers.pass(workers.limits.requestDeadlineMs * 0.4);
    expect(workers.a.replicas.writes).toHaveLength(started + 1);
    expect(written).toEqual([]);
  });

  it('reserves capacity for small requests regardless of the number of large ones', () => {
    for (let count = 0; count < 100; count += 1) write({ value });
    written = [];
    write();
    workers.a.replicas.writes.at(-1)?.done(applied);
    expect(written).toEqual([applied]);
  });
});

it('while commits are slow, a primary rejects queued writes early but admits one write as a probe', () => {
  const { requestDeadlineMs } = defaultLimits;
  const value = new Uint8Array(1024 * 1024);
  workers = new CoordinatorHarness();
  workers.publish(buildRing(1, 4, 'a'));
  write({ value });
  workers.pass(requestDeadlineMs * 0.6);
  workers.a.replicas.takeWrite().done(applied);
  for (let count = 0; count < 5; count += 1) write({ value });
  workers.pass(requestDeadlineMs * 0.15);
  expect(written).toMatchObject([applied, ...Array<object>(4).fill(overloaded)]);
  workers.a.replicas.takeWrite().done(applied);
  written = [];
  for (let count = 0; count < 2; count += 1) write({ value });
  workers.pass(requestDeadlineMs * 0.15);
  expect(written).toEqual([]);
});

it('a primary admits a large write shortly before its deadline if no other write is in flight', () => {
  workers = new CoordinatorHarness();
  workers.publish(buildRing(1, 4, 'a'));
  write({ value: large });
  workers.pass(workers.limits.requestDeadlineMs * 0.6);
  workers.a.replicas.takeWrite().done({ type: 'notApplied', reason: 'moved', detail: '' });
  workers.publish(buildRing(2, 5, 'a'));
  workers.pass(200);
  expect(workers.a.replicas.writes).toHaveLength(1);
  expect(written).toEqual([]);
});

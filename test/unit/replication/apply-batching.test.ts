/** Tests when committed entries are applied to the table, and how they are then released from memory. */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { entry, ScriptedWorker } from './harness.js';

const epoch = 2;
const { tickIntervalMs } = defaultLimits;
const longApplyDelay = { applyDelayMs: 60_000 };

/** Creates a primary with `writes` committed entries, none of which has been submitted to the table. */
function committed(
  writes: number,
  limits: Partial<typeof defaultLimits>,
  keyOf: (number: number) => string = String,
): ScriptedWorker {
  const a = new ScriptedWorker({}, limits);
  a.serve(epoch);
  for (let number = 1; number <= writes; number += 1) a.write(keyOf(number));
  a.settle();
  a.from('b', a.ackMessage(epoch, writes));
  return a;
}

describe('committed log entries', () => {
  it('are batched for up to the configured delay before they are applied to the table', () => {
    const a = committed(1, { applyDelayMs: 2_000 });
    a.pass(2_000 - tickIntervalMs);
    expect(a.applied).toHaveLength(0);
    a.pass(tickIntervalMs);
    expect(a.applied).toHaveLength(1);
  });

  it('are applied at the worker’s scheduled time slot, even if the batching delay has not elapsed', () => {
    const a = new ScriptedWorker({}, { applyDelayMs: 2_000 });
    a.serve(epoch);
    // The clock started at the beginning of one of this worker's apply slots.
    a.pass(500);
    a.write('key');
    a.settle();
    a.from('b', a.ackMessage(epoch, 1));
    a.pass(1_500 - tickIntervalMs);
    expect(a.applied).toHaveLength(0);
    a.pass(tickIntervalMs);
    expect(a.applied).toHaveLength(1);
  });

  it('are applied immediately when there are many of them', () => {
    const few = committed(9, { ...longApplyDelay, maxApplyLagEntries: 60 });
    few.pass(1_000);
    expect(few.applied).toHaveLength(0);
    const many = committed(10, { ...longApplyDelay, maxApplyLagEntries: 30 });
    many.pass(tickIntervalMs);
    expect(many.applied).toHaveLength(10);
  });

  it('are applied without the batching delay once their total size reaches a threshold', () => {
    const a = committed(20, { ...longApplyDelay, maxApplyLagBytes: 3_600 });
    a.pass(tickIntervalMs);
    expect(a.applied).toHaveLength(20);
    expect(a.write('another')).toEqual([]);
  });

  it('are applied without the batching delay if the previous batch left a large backlog', () => {
    const a = committed(10, { ...longApplyDelay, maxApplyLagEntries: 60 });
    a.pass(tickIntervalMs);
    for (let number = 11; number <= 25; number += 1) a.write(String(number));
    a.completeLogCommands();
    a.endTick();
    a.settle();
    a.from('b', a.ackMessage(epoch, 25));
    a.pass(tickIntervalMs);
    a.settle();
    a.pass(tickIntervalMs);
    a.settle();
    expect(a.replica.log.appliedSeq).toBe(25);
  });
});

describe('applying entries on a nearly full disk', () => {
  it('uses small table transactions with no delay between them', () => {
    const a = committed(1_000, { applyDelayMs: 2_000 });
    a.diskMeasured({ freeBytes: 10_000_000, totalBytes: 100_000_000 });
    a.pass(2_000);
    a.settle();
    expect(a.applied).toHaveLength(1_000);
    expect(a.transactions.length).toBeGreaterThan(2);
  });

  it('retries a transaction that runs out of space, halving its size each time', () => {
    const a = committed(1_000, { applyDelayMs: 2_000 });
    a.tableCapacity = 100;
    for (let passed = 0; passed < 6_000; passed += tickIntervalMs) {
      a.pass(tickIntervalMs);
      a.settle();
    }
    expect(a.applied).toHaveLength(1_000);
    expect(a.transactions.slice(0, 5)).toEqual([1_000, 501, 251, 126, 64]);
  });
});

describe('freeing the memory of applied log entries', () => {
  /** Limits under which ten entries are released per step. */
  const inSteps = { maxApplyLagEntries: 1_200, applyDelayMs: 1 };

  function unappliedCount(a: ScriptedWorker): number {
    return a.replica.leader?.unapplied.size ?? 0;
  }

  it('frees a limited number of entries per event loop iteration', () => {
    const a = committed(25, inSteps);
    a.pass(tickIntervalMs);
    expect(a.replica.log.appliedSeq).toBe(0);
    const seen = [];
    for (let turn = 0; turn < 4; turn += 1) {
      a.endTick();
      seen.push([a.replica.log.appliedSeq, unappliedCount(a)]);
    }
    expect(seen).toEqual([
      [10, 15],
      [20, 5],
      [25, 0],
      [25, 0],
    ]);
  });

  it('finishes before the worker requests a checkpoint or reports itself idle', () => {
    const a = committed(25, inSteps);
    a.pass(tickIntervalMs);
    a.endTick();
    a.worker.tick();
    expect(a.replica.log.appliedSeq).toBe(20);
    expect(a.worker.isIdle).toBe(false);
    expect(a.checkpoints).toHaveLength(0);
    a.worker.tick();
    expect(a.replica.log.appliedSeq).toBe(25);
    expect(a.checkpoints).toHaveLength(1);
  });

  it('drops the applied versions of a frequently written key and keeps the unapplied ones', () => {
    const a = committed(30, inSteps, () => 'counter');
    for (let number = 31; number <= 50; number += 1) a.write('counter');
    a.settle();
    a.pass(tickIntervalMs);
    a.settle();
    expect(a.replica.log).toMatchObject({ appliedSeq: 30, lastSeq: 50 });
    const [latest = null] = a.replica.leader?.unapplied.values() ?? [];
    const left: number[] = [];
    for (let item = latest; item !== null; item = item.previous) left.push(item.seq);
    expect(left).toEqual(Array.from({ length: 20 }, (_, index) => 50 - index));
  });
});

describe.each(['sync', 'append'])(
  'a worker whose apply lag is at its limit after a catch-up by %s',
  (path) => {
    /** Returns a worker that has just received 40 old entries. Its table does not finish before `endTick`. */
    function caughtUp(): ScriptedWorker {
      const a = new ScriptedWorker({}, { maxApplyLagEntries: 40 });
      const entries = Array.from({ length: 40 }, (_, index) => entry(epoch, index + 1, 'old'));
      a.from('b', a.appendMessage({ epoch, previousSeq: 40, commitSeq: 40 }));
      a.settle();
      const head = {
        type: 'sync',
        partition: 0,
        epoch,
        cutTo: 0,
        previousSeq: 0,
        snapshotNumber: 0,
      } as const;
      const synced = path === 'sync' ? entries.map(({ bytes }) => bytes) : [];
      a.from('b', { ...head, entries: synced, last: true, epochStarts: [{ epoch, firstSeq: 1 }] });
      a.settle();
      a.from('b', a.appendMessage({ epoch, previousSeq: 0, commitSeq: 40, entries }));
      a.completeLogCommands();
      return a;
    }

    it('accepts new entries as a follower, but no further old ones', () => {
      const a = caughtUp();
      a.pass(tickIntervalMs);
      a.from(
        'b',
        a.appendMessage({ epoch, previousSeq: 40, commitSeq: 40, entries: [entry(epoch, 41, 'new')] }),
      );
      a.from(
        'b',
        a.appendMessage({ epoch, previousSeq: 41, commitSeq: 42, entries: [entry(epoch, 42, 'old')] }),
      );
      expect(a.replica.log).toMatchObject({ appliedSeq: 0, lastSeq: 41 });
    });

    it('accepts writes as a primary, up to a quarter of the limit', () => {
      const a = caughtUp();
      a.serve(epoch + 1);
      a.pass(tickIntervalMs);
      for (let key = 0; key < 10; key += 1) expect(a.write(String(key))).toEqual([]);
      a.pass(tickIntervalMs);
      expect(a.write('excess')).toMatchObject([{ reason: 'overloaded' }]);
    });
  },
);

/** Tests which partitions may serve a range read, and that it includes unapplied entries. */
import { describe, expect, it, jest } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { RangeReadOutcome } from '../../../core/protocol/messages/range-read.js';
import { minDataKey } from '../../../core/protocol/model/key-range.js';
import type { Consistency } from '../../../core/protocol/model/operation.js';
import { ScriptedWorker } from './harness.js';
import { unpackRows } from '../../../core/protocol/wire/packed-rows.js';
import { mergeUnapplied } from '../../../core/replication/primary/merge-unapplied-entries.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';

function startRead(a: ScriptedWorker, numbers: number[], consistency: Consistency = 'linearizable') {
  const outcomes: (string[] | RangeReadOutcome)[] = [];
  const range = { start: minDataKey, end: null };
  const read = { ...buildRangeQuery(range, 9, 'keys'), consistency };
  const partitions = numbers.map((partition) => ({ partition, epoch: 0 }));
  a.worker.readRange(partitions, read, (outcome) =>
    outcomes.push(
      outcome.type === 'found' ? unpackRows(outcome).map(({ key }) => Buffer.from(key).toString()) : outcome,
    ),
  );
  a.endTick();
  return outcomes;
}

/** Acknowledges the primary's latest message without granting a lease. */
function acknowledge(a: ScriptedWorker): void {
  a.settle();
  const round = a.take('b', 'append').at(-1)?.round ?? 0;
  a.from('b', a.ackMessage(2, a.replica.log.lastSeq, round));
}

/** Returns a primary whose table has `x` and `y`, while unapplied entries delete `x` and add `w`. */
function primaryWithUnappliedEntries(): ScriptedWorker {
  const a = new ScriptedWorker();
  a.serve(2);
  for (const key of ['x', 'y']) a.write(key);
  acknowledge(a);
  a.pass(100);
  a.settle();
  a.remove('x');
  a.write('w');
  acknowledge(a);
  expect([a.replica.log.appliedSeq, a.replica.log.commitSeq]).toEqual([2, 4]);
  return a;
}

describe('a range read', () => {
  it('returns only committed changes, once a quorum has confirmed a primary that has no lease', () => {
    const a = primaryWithUnappliedEntries();
    a.write('uncommitted');
    const outcomes = startRead(a, [0]);
    expect(outcomes).toEqual([]);
    acknowledge(a);
    expect(outcomes).toEqual([['w', 'y']]);
  });

  it('visits only the unapplied keys of its page', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    const keys = Array.from({ length: 900 }, (_, index) => String(1_000 + index));
    for (const key of keys.toReversed()) a.write(key);
    acknowledge(a);
    expect(startRead(a, [0], 'eventual')).toEqual([keys.slice(0, 9)]);
    for (const key of keys.slice(0, 400)) a.remove(key);
    acknowledge(a);
    const { log } = a.replica;
    const visits = jest.spyOn(log.committedChanges(log.commitSeq).byKey, 'get');
    expect(startRead(a, [0], 'eventual')).toEqual([keys.slice(400, 409)]);
    expect(visits).toHaveBeenCalledTimes(10);
  });

  it('counts a key once if the table has applied it, but has not reported that yet', () => {
    const { log } = primaryWithUnappliedEntries().replica;
    const query = buildRangeQuery({ start: minDataKey, end: null }, 9, 'count');
    const countAt = (tableSeq: number, count: number) => {
      const unapplied = { changes: log.committedChanges(log.commitSeq, tableSeq), logTime: null };
      return mergeUnapplied({ packed: new Uint8Array(0), count, next: null }, [unapplied], query).count;
    };
    expect([countAt(2, 2), countAt(3, 1), countAt(4, 2)]).toEqual([2, 2, 2]);
  });

  it('needs no confirmation while the lease of the primary is valid', () => {
    const a = primaryWithUnappliedEntries();
    a.from('b', { ...a.ackMessage(2, a.replica.log.lastSeq), leaseMs: defaultLimits.readLeaseDurationMs });
    expect(startRead(a, [0])).toEqual([['w', 'y']]);
    a.now += defaultLimits.readLeaseDurationMs;
    expect(startRead(a, [0])).toEqual([]);
  });

  it('returns no rows if any partition is not served here, and names only those partitions', () => {
    const a = primaryWithUnappliedEntries();
    const outcomes = startRead(a, [7, 0, 9]);
    acknowledge(a);
    expect(outcomes).toMatchObject([{ type: 'notApplied', reason: 'moved', partitions: [7, 9] }]);
  });

  it('is served by a former primary only if it is eventually consistent', () => {
    const a = primaryWithUnappliedEntries();
    a.fence(3);
    expect(startRead(a, [0])).toMatchObject([{ type: 'notApplied', partitions: [0] }]);
    expect(startRead(a, [0], 'eventual')).toEqual([['w', 'y']]);
  });
});

import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { entry, ScriptedWorker, voters } from './harness.js';

/** Number of log entries after the applied position (10). None of them is known to be committed yet. */
const tailEntries = 40;
const maxSyncBytes = 400;

function leading(): ScriptedWorker {
  const tail = Array.from({ length: tailEntries }, (_, index) => entry(1, 11 + index));
  const positions = { lastSeq: 10 + tailEntries, commitSeq: 10, appliedSeq: 10, baseSeq: 10 };
  const a = new ScriptedWorker({ ...positions, tail }, { maxSyncBytes });
  a.lead(2);
  a.sent.length = 0;
  return a;
}

describe('a follower that is too far behind to catch up with one message', () => {
  it('receives the missing entries in several messages, without a new snapshot, if it already has a recent one', () => {
    const a = leading();
    a.from('b', a.reportMessage(2, { staged: { number: 1, atSeq: 10 } }));
    const parts = a.take('b', 'sync');
    for (let tick = 0; tick < tailEntries; tick += 1) {
      a.pass(defaultLimits.tickIntervalMs);
      const next = a.take('b', 'sync');
      // The parts are paced, because the connection's send queue is bounded.
      expect(next.length).toBeLessThanOrEqual(1);
      parts.push(...next);
    }
    expect(parts.flatMap(({ entries }) => entries)).toHaveLength(tailEntries);
    expect(parts.map(({ last }) => last).indexOf(true)).toBe(parts.length - 1);
    expect(a.take('b', 'snapshotOffer')).toEqual([]);
    expect(a.copiesOpened).toBe(0);
  });

  it('receives a snapshot first if the leader has applied entries that the follower lacks', () => {
    const a = leading();
    a.from('b', a.reportMessage(2, { epochStarts: [{ epoch: 1, firstSeq: 1 }], lastSeq: 5 }));
    a.settle();
    expect(a.copiesOpened).toBe(1);
    expect(a.take('b', 'snapshotOffer').map(({ atSeq }) => atSeq)).toEqual([10]);
  });
});

describe('a sync that waits for longer than the timeout of the follower', () => {
  /** Connects a leader with ten entries on disk to an empty follower. */
  function connect() {
    const leader = new ScriptedWorker({ lastSeq: 10, commitSeq: 10, appliedSeq: 10, baseSeq: 0 });
    const follower = new ScriptedWorker();
    leader.serve(2);
    follower.publish({ epoch: 2, primary: { id: 'b', storeId: 'store-b', bootCount: 1 } });
    const exchange = (ms: number) => {
      for (let passed = 0; passed < ms; passed += defaultLimits.tickIntervalMs) {
        for (const worker of [leader, follower]) worker.pass(defaultLimits.tickIntervalMs);
        follower.from('b', ...leader.take('b', 'sync'), ...leader.take('b', 'append'));
        follower.settle();
        leader.from('b', ...follower.take('b', 'report'), ...follower.take('b', 'ack'));
      }
    };
    const completeRead = () => {
      const read = leader.logReads.shift();
      read?.done(Array.from({ length: 5 }, (_, index) => entry(1, read.fromSeq + index)));
    };
    return { leader, follower, exchange, completeRead };
  }

  it('completes with one log read at a time if the reads are slow', () => {
    const { leader, follower, exchange, completeRead } = connect();
    exchange(3_000);
    for (const fromSeq of [1, 6]) {
      expect(leader.logReads.map((read) => read.fromSeq)).toEqual([fromSeq]);
      completeRead();
      exchange(3_000);
    }
    expect(follower.replica.log.durable).toMatchObject({ syncedEpoch: 2, lastSeq: 10 });
  });

  it('continues where it stopped if the send queue was full', () => {
    const { leader, follower, exchange, completeRead } = connect();
    exchange(3_000);
    leader.queued.b = 1e9;
    completeRead();
    exchange(3_000);
    leader.queued.b = 0;
    exchange(100);
    completeRead();
    exchange(100);
    expect(follower.replica.log.durable).toMatchObject({ syncedEpoch: 2, lastSeq: 10 });
  });
});

describe('an empty replica of a partition whose whole log is retained', () => {
  function report(role: 'learner' | 'voter', lastSeq: number): ScriptedWorker {
    const a = new ScriptedWorker({ lastSeq, commitSeq: lastSeq, appliedSeq: lastSeq, baseSeq: 0 });
    a.lead(2);
    if (role === 'learner') {
      const learners = voters.filter(({ id }) => id === 'b');
      a.publish({ epoch: 2, voters: voters.filter(({ id }) => id !== 'b'), learners });
    }
    a.from('b', a.reportMessage(2, {}));
    return a;
  }

  it('is built from a snapshot if it is a learner and the log is long', () => {
    const a = report('learner', 20_000);
    expect(a.logReads).toEqual([]);
    a.settle();
    expect(a.take('b', 'snapshotOffer').map(({ atSeq }) => atSeq)).toEqual([20_000]);
  });

  it.each([
    ['learner', 100],
    ['voter', 20_000],
  ] as const)('replays the log if it is a %s and the log has %i entries', (role, lastSeq) => {
    expect(report(role, lastSeq).logReads.map(({ fromSeq }) => fromSeq)).toEqual([1]);
  });
});

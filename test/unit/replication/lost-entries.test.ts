import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ScriptedWorker, voters } from './harness.js';

function written(count: number): ScriptedWorker {
  const a = new ScriptedWorker();
  a.serve(2);
  for (let seq = 1; seq <= count; seq += 1) a.write(`key${seq}`);
  a.settle();
  a.from('b', a.ackMessage(2, count, 5));
  a.settle();
  a.sent.length = 0;
  return a;
}

describe('a follower that lost entries it acknowledged in the current epoch', () => {
  it('does not count toward the quorum until it has recovered those entries', () => {
    const a = written(3);
    a.from('b', a.reportMessage(2, {}));
    a.settle();
    const parts = a.take('b', 'sync');
    expect(parts.flatMap(({ entries }) => entries)).toHaveLength(3);
    const progress = a.replica.leader?.peers.get('b');
    expect(progress).toMatchObject({ synced: false, matchSeq: 0 });
    a.from('b', a.ackMessage(2, 3));
    expect(progress).toMatchObject({ synced: true, matchSeq: 3, state: 'inSync' });
  });

  it('stays in sync after recovering those entries, even if it then misses a newer message', () => {
    const a = written(3);
    a.from('b', a.reportMessage(2, {}), a.ackMessage(2, 3));
    const rejection = { type: 'refusal', partition: 0, epoch: 2, promisedEpoch: 2 } as const;
    a.from('b', { ...rejection, round: 99, reason: 'gap', lastSeq: 3 });
    expect(a.replica.leader?.peers.get('b')?.state).toBe('inSync');
    expect(a.take('b', 'lostEntries')).toEqual([]);
  });
});

describe('a follower whose log is shorter than the position that it has acknowledged', () => {
  const rejection = {
    type: 'refusal',
    partition: 0,
    epoch: 2,
    promisedEpoch: 2,
    round: 99,
    reason: 'gap',
    lastSeq: 1,
  } as const;

  it('is notified by the primary that its disk lost entries, if it is a voter', () => {
    const a = written(3);
    a.from('b', rejection);
    expect(a.take('b', 'lostEntries')).toHaveLength(1);
  });

  it('is simply sent the entries again if it is a learner, because its replica may have been deleted and recreated', () => {
    const a = written(3);
    a.publish({
      epoch: 2,
      voters: voters.filter(({ id }) => id !== 'b'),
      learners: voters.filter(({ id }) => id === 'b'),
    });
    a.settle();
    a.sent.length = 0;
    a.from('b', rejection);
    a.settle();
    expect(a.take('b', 'lostEntries')).toEqual([]);
    expect(a.take('b', 'append').flatMap(({ entries }) => entries)).toHaveLength(2);
  });
});

/** Creates a primary that has already sent its initial report to a controller. */
function reporting(): ScriptedWorker {
  const a = new ScriptedWorker();
  a.serve(2);
  a.worker.controllerConnected('controller');
  a.pass(2 * defaultLimits.heartbeatIntervalMs);
  a.heartbeats.length = 0;
  return a;
}

/** Returns the in-sync states that heartbeats reported for `b` since the last call. */
function reported(a: ScriptedWorker): boolean[] {
  const replicas = a.heartbeats.splice(0).flatMap(({ report }) => report.replicas);
  return replicas.flatMap(({ followers }) =>
    followers.filter(({ id }) => id === 'b').map(({ caughtUp }) => caughtUp),
  );
}

function leaveBehind(a: ScriptedWorker): void {
  for (let round = 1; round <= 5; round += 1) {
    for (let write = 0; write < 1_000; write += 1) a.write('key');
    a.settle();
    a.from('c', a.ackMessage(2, round * 1_000, round));
  }
}

describe('a primary’s heartbeats to the controller', () => {
  it('report a follower’s sync status only when it changes, on falling far behind and on catching up', () => {
    const a = reporting();
    leaveBehind(a);
    a.pass(2 * defaultLimits.heartbeatIntervalMs);
    expect(reported(a)).toEqual([false]);
    a.from('b', a.ackMessage(2, 100, 6));
    a.pass(2 * defaultLimits.heartbeatIntervalMs);
    expect(reported(a)).toEqual([]);
    a.from('b', a.ackMessage(2, 4_990, 7));
    a.pass(2 * defaultLimits.heartbeatIntervalMs);
    expect(reported(a)).toEqual([true]);
  });

  it('report a follower as in sync again after a very brief disconnect', () => {
    const a = reporting();
    const b = { id: 'b', storeId: 'store-b', bootCount: 1, bootId: 'run' };
    a.worker.peerDisconnected('b');
    a.worker.controllerConnected('another');
    a.worker.peerConnected(b);
    a.from('b', a.ackMessage(2, a.replica.log.durable.lastSeq));
    a.pass(2 * defaultLimits.heartbeatIntervalMs);
    const seen = reported(a);
    expect(seen[0]).toBe(false);
    expect(seen.at(-1)).toBe(true);
  });
});

/**
 * Tests how a newly opened local store becomes eligible to vote. Each condition matters only when few
 * up-to-date processes remain, a state that the simulation rarely reaches.
 */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import { ReplicaContext } from '../../../core/replication/state/replica-context.js';
import { checksum } from '../../../platform/checksum.js';
import { ScriptedWorker, voters } from './harness.js';

const bootId = 'run-1';
const peers = voters.slice(1);

/** Reconnects both peers, which take part in validating local stores. */
function connect(a: ScriptedWorker): void {
  for (const peer of peers) a.worker.peerConnected({ ...peer, bootCount: 1, bootId });
  a.sent.length = 0;
}

/** Returns whether the worker accepts an append from a leader. An acknowledgement counts as a vote. */
function votes(a: ScriptedWorker): boolean {
  a.from('b', a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 0 }));
  a.settle();
  return a.take('b', 'refusal').length === 0;
}

describe('when no controller is available to check a restarted worker for a rolled-back disk', () => {
  function opened(...others: string[]): ScriptedWorker {
    const a = new ScriptedWorker({}, {}, { isCompared: false });
    a.publish({ epoch: 1, voters: voters.filter(({ id }) => id === 'a' || others.includes(id)) });
    connect(a);
    return a;
  }

  function send(a: ScriptedWorker, from: string, change: Partial<PeerMessageOf<'compared'>> = {}): void {
    a.from(from, {
      type: 'compared',
      storeId: 'store-a',
      bootId: 'run',
      distrustReason: '',
      promisedEpochs: [],
      ...change,
    });
  }

  it('the worker may vote once all other voters have confirmed that its disk is current', () => {
    const a = opened('b', 'c');
    expect(votes(a)).toBe(false);
    send(a, 'b');
    send(a, 'c', { bootId: 'the run before' });
    expect(votes(a)).toBe(false);
    send(a, 'c');
    expect(votes(a)).toBe(true);
    // An approval applies to this boot, so it outlasts the connection.
    connect(a);
    expect(votes(a)).toBe(true);
  });

  it('the worker does not take part in leader election until its peers have confirmed that its disk is current', () => {
    const a = opened('b', 'c');
    a.pass(defaultLimits.readLeaseDurationMs);
    a.fence(2);
    a.pass(100);
    expect(a.fenced).toEqual([]);
    for (const from of ['b', 'c']) send(a, from);
    a.pass(100);
    expect(a.fenced).toMatchObject([{ epoch: 2, items: [{ promisedEpoch: 2 }] }]);
  });

  it('the worker may not vote if any peer reports its disk as stale, even if all others approve', () => {
    const a = opened('b', 'c');
    send(a, 'b');
    send(a, 'c', { distrustReason: 'its disk is stale' });
    a.compared('');
    expect(votes(a)).toBe(false);
  });

  it('a worker that is the only voter may not vote, because no peer can check its disk', () => {
    expect(votes(opened())).toBe(false);
  });
});

describe('a local store that is eligible to vote', () => {
  it('stops voting when a peer’s record of a later boot shows that the disk was rolled back', () => {
    const a = new ScriptedWorker();
    expect(votes(a)).toBe(true);
    const run = { storeId: 'store-a', bootCount: 9, bootId: 'a later run' };
    a.from('b', { type: 'remembered', ...run, storeId: 'another' });
    expect(votes(a)).toBe(true);
    a.from('b', { type: 'remembered', ...run });
    expect(votes(a)).toBe(false);
  });
});

describe('a worker that checks a peer for a rolled-back disk', () => {
  const runs = [{ bootCount: 1, bootId, startPosition: 0 }];
  const own = { type: 'ownStore', storeId: 'store-b', bootId, position: 5, runs, votes: true } as const;
  const next = { bootCount: 2, bootId: 'run-2', startPosition: 5 };

  function answersTo(a: ScriptedWorker, message: PeerMessageOf<'ownStore'>): string[] {
    connect(a);
    a.from('b', message);
    return a.take('b', 'compared').map(({ distrustReason }) => distrustReason);
  }

  it('gives a verdict only if it has seen that peer’s local store before', () => {
    const a = new ScriptedWorker();
    expect(answersTo(a, own)).toEqual([]);
    expect(answersTo(a, { ...own, bootId: next.bootId, runs: [...runs, next] })).toEqual(['']);
    expect(answersTo(a, own)).toEqual([expect.stringContaining('known boot is missing')]);
  });

  it('persists the peer’s boot count when the peer first acknowledges a replication message', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    connect(a);
    a.endTick();
    expect(a.waiting()).not.toContain('peerBoot');
    a.from('b', a.ackMessage(2, 0));
    a.endTick();
    expect(a.waiting()).toContain('peerBoot');
  });

  it('reports a rollback if the peer’s write counter is lower after a restart than before it', () => {
    const a = new ScriptedWorker();
    answersTo(a, { ...own, position: 6 });
    // An older report that arrives out of order.
    a.from('b', own);
    const message = { ...own, bootId: next.bootId, runs: [...runs, next] };
    expect(answersTo(a, message)).toEqual([expect.stringContaining('earlier writes are missing')]);
  });
});

it('a worker persists its deployment ID once the controller has verified its disk, so that a cloned disk can be detected', () => {
  const self = { id: 'a', storeId: 'store-a', bootCount: 1, bootId: 'run', deploymentId: 'here' };
  const context = new ReplicaContext(self, 'c', defaultLimits, checksum);
  const { storeId, bootId } = self;
  const response = {
    type: 'compared',
    storeId,
    bootId,
    distrustReason: '',
  } as const;
  context.eligibility.comparedByController(response);
  expect(context.takeEffects()).toMatchObject([{ type: 'log', command: { type: 'home', home: 'here' } }]);
});

/**
 * Who gives a store that was opened its vote. Each condition matters only when few are left who know better,
 * which the simulation seldom comes to.
 */
import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { PeerMessageOf } from '../../../core/protocol/peer-message.js';
import { Context } from '../../../core/replication/state/context.js';
import { checksum } from '../../../node/storage/checksum.js';
import { ScriptedWorker, voters } from './harness.js';

const runId = 'run-1';
const peers = voters.slice(1);

/** Peers that compare stores, as they are connected anew. */
function connect(a: ScriptedWorker): void {
  for (const peer of peers) a.worker.peerConnected({ ...peer, bootCount: 1, runId });
  a.sent.length = 0;
}

/** Whether it takes what a leader sends: to acknowledge it is a vote. */
function votes(a: ScriptedWorker): boolean {
  a.from('b', a.appendMessage({ epoch: 1, previousSeq: 0, commitSeq: 0 }));
  a.settle();
  return a.take('b', 'refusal').length === 0;
}

describe('without a controller', () => {
  function opened(...others: string[]): ScriptedWorker {
    const a = new ScriptedWorker({}, {}, { isCompared: false });
    a.publish({ epoch: 1, voters: voters.filter(({ id }) => id === 'a' || others.includes(id)) });
    connect(a);
    return a;
  }

  function say(a: ScriptedWorker, from: string, change: Partial<PeerMessageOf<'compared'>> = {}): void {
    a.from(from, { type: 'compared', storeId: 'store-a', runId: 'run', doubt: '', ...change });
  }

  it('a store votes once all other voters have found nothing wrong with this very run of it', () => {
    const a = opened('b', 'c');
    expect(votes(a)).toBe(false);
    say(a, 'b');
    say(a, 'c', { runId: 'the run before' });
    expect(votes(a)).toBe(false);
    say(a, 'c');
    expect(votes(a)).toBe(true);
    // What was said on a stream that has ended is not relied on.
    connect(a);
    expect(votes(a)).toBe(false);
  });

  it('a store answers no fence before, though it has promised', () => {
    const a = opened('b', 'c');
    a.pass(defaultLimits.leaseMs);
    a.fence(2);
    a.pass(100);
    expect(a.fenced).toEqual([]);
    for (const from of ['b', 'c']) say(a, from);
    a.pass(100);
    expect(a.fenced).toMatchObject([{ epoch: 2, items: [{ promisedEpoch: 2 }] }]);
  });

  it('one word against it is enough, whoever speaks for it', () => {
    const a = opened('b', 'c');
    say(a, 'b');
    say(a, 'c', { doubt: 'it is an older image' });
    a.compared('');
    expect(votes(a)).toBe(false);
  });

  it('nobody can speak for the only voter', () => {
    expect(votes(opened())).toBe(false);
  });
});

describe('a store that has its vote', () => {
  it('loses it when a peer remembers a newer run', () => {
    const a = new ScriptedWorker();
    expect(votes(a)).toBe(true);
    const run = { storeId: 'store-a', bootCount: 9, runId: 'a later run' };
    a.from('b', { type: 'remembered', ...run, storeId: 'another' });
    expect(votes(a)).toBe(true);
    a.from('b', { type: 'remembered', ...run });
    expect(votes(a)).toBe(false);
  });
});

describe('the store of a peer', () => {
  const runs = [{ bootCount: 1, runId, begunAt: 0 }];
  const own = { type: 'ownStore', storeId: 'store-b', runId, position: 5, runs } as const;
  const next = { bootCount: 2, runId: 'run-2', begunAt: 5 };

  function answersTo(a: ScriptedWorker, message: PeerMessageOf<'ownStore'>): string[] {
    connect(a);
    a.from('b', message);
    return a.take('b', 'compared').map(({ doubt }) => doubt);
  }

  it('is compared only by who has heard of it before', () => {
    const a = new ScriptedWorker();
    expect(answersTo(a, own)).toEqual([]);
    expect(answersTo(a, { ...own, runId: next.runId, runs: [...runs, next] })).toEqual(['']);
    expect(answersTo(a, own)).toEqual([expect.stringContaining('lacks a run')]);
  });

  it('is written down with the first vote of a run, so that no older image of it votes later', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    connect(a);
    a.endTick();
    expect(a.waiting()).not.toContain('peerRun');
    a.from('b', a.ackMessage(2, 0));
    a.endTick();
    expect(a.waiting()).toContain('peerRun');
  });

  it('is doubted if its next run begins below what it had told', () => {
    const a = new ScriptedWorker();
    answersTo(a, { ...own, position: 6 });
    // Overtaken by the one before.
    a.from('b', own);
    const message = { ...own, runId: next.runId, runs: [...runs, next] };
    expect(answersTo(a, message)).toEqual([expect.stringContaining('lacks what it had written')]);
  });
});

it('where a store gets its vote is written in it, so that a copy elsewhere is told from it', () => {
  const self = { id: 'a', storeId: 'store-a', bootCount: 1, runId: 'run.@here' };
  const context = new Context(self, 'c', defaultLimits, checksum);
  const { storeId, runId } = self;
  const answer = { type: 'compared', storeId, runId, isOfAnotherCluster: false, doubt: '' } as const;
  context.standing.comparedByController({ ...answer, losses: [] });
  expect(context.takeEffects()).toMatchObject([{ type: 'log', command: { type: 'home', home: 'here' } }]);
});

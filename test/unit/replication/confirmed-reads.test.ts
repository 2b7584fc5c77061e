import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ScriptedWorker } from './harness.js';

const { readLeaseDurationMs: leaseMs } = defaultLimits;

/** Creates a primary that holds a read lease from `b`. */
function leased(reads: 'lease' | 'quorum'): ScriptedWorker {
  const a = new ScriptedWorker({}, {}, { reads });
  a.serve(2);
  a.from('b', { ...a.ackMessage(2, 0), leaseMs });
  return a;
}

describe('a primary that confirms each read with a quorum', () => {
  it('responds to a read only after a follower acknowledges a message sent after the read arrived', () => {
    const a = leased('quorum');
    const responses = [a.startRead('x'), a.startRead('y'), a.startRead('z')];
    const before = a.ackMessage(2, 0, a.replica.leader?.round);
    a.endTick();
    const requests = a.take('b', 'append');
    a.from('b', { ...before, leaseMs });
    expect(responses.flat()).toEqual([]);
    // A single request confirms all three reads.
    expect(requests).toHaveLength(1);
    a.from('b', a.ackMessage(2, 0, requests[0]?.round));
    expect(responses.flat().map(({ type }) => type)).toEqual(['missing', 'missing', 'missing']);
    expect(a.worker.stats).toMatchObject({ readsByLease: 0, readsByRound: 3 });
  });

  it('also waits for a quorum before responding to a write that changes nothing, such as deleting a missing key', () => {
    const a = leased('quorum');
    const outcomes = a.remove('never there');
    expect(outcomes).toEqual([]);
    a.endTick();
    a.from('b', a.ackMessage(2, 0, a.take('b', 'append')[0]?.round));
    expect(outcomes).toEqual([{ type: 'absent' }]);
  });
});

describe('a primary in the lease read mode', () => {
  it('responds to reads immediately under its read lease', () => {
    const a = leased('lease');
    expect(a.startRead('x')).toHaveLength(1);
    expect(a.worker.stats).toMatchObject({ readsByLease: 1, readsByRound: 0 });
  });
});

import { describe, expect, it } from '@jest/globals';
import { ScriptedWorker } from './harness.js';

describe('an entry that a primary replicates', () => {
  it('is never sent to followers before it is in the primary’s own log', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    const first = a.write('first');
    a.endTick();
    expect(a.take('b', 'append').flatMap(({ entries }) => entries)).toHaveLength(1);
    const second = a.write('second');
    a.from('b', a.ackMessage(2, 1, 5));
    expect(a.take('b', 'append').flatMap(({ entries }) => entries)).toHaveLength(0);
    // Fenced before the tick ends: the second write was never replicated, so it is safe to report it as not
    // applied.
    a.from('c', a.appendMessage({ epoch: 3, previousSeq: 1, commitSeq: 0 }));
    a.endTick();
    expect(second).toMatchObject([{ type: 'notApplied' }]);
    expect(a.take('b', 'append').flatMap(({ entries }) => entries)).toHaveLength(0);
    // The first write was replicated, so only a new ring configuration can decide its outcome.
    expect(first).toEqual([]);
  });

  it('is sent at the end of the event loop iteration and acknowledged once a quorum has it', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    const outcome = a.write('key');
    a.settle();
    expect(outcome).toEqual([]);
    a.from('b', a.ackMessage(2, 1, 5));
    expect(outcome).toMatchObject([{ type: 'applied', version: { epoch: 2, seq: 1 } }]);
  });
});

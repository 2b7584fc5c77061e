import { afterEach, describe, expect, it } from '@jest/globals';
import { markHoldMaxMs, markHoldMs, markVouchMs } from '../../../core/backup/mark.js';
import { defaultLimits } from '../../../core/limits.js';
import { breakRule, mendRules } from '../../../core/rules.js';
import { ScriptedWorker } from './harness.js';

afterEach(mendRules);

const { leaseMs } = defaultLimits;

function ask(a: ScriptedWorker, step: 'hold' | 'letGo', requestId = 1): void {
  a.worker.controllerRequest('controller', { type: 'mark', requestId, step });
  if (step === 'letGo') a.pass(defaultLimits.tickMs);
}

/** A primary with a lease of b that holds its writes; one entry is committed. */
function holding(): ScriptedWorker {
  const a = new ScriptedWorker();
  a.serve(2);
  a.write('before');
  a.settle();
  a.from('b', { ...a.ackMessage(2, 1), leaseMs });
  ask(a, 'hold');
  return a;
}

const position = { partition: 0, epoch: 2, seq: 1 };

describe('a primary that is asked for a mark', () => {
  it('numbers no write until it is let go, and vouches for what it told', () => {
    const a = holding();
    expect(a.marks).toEqual([
      { type: 'mark', requestId: 1, step: 'held', refused: '', positions: [position] },
    ]);
    const outcomes = a.write('meanwhile');
    a.settle();
    expect(a.replica.log.lastSeq).toBe(1);
    ask(a, 'letGo');
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'vouched', refused: '', positions: [position] });
    a.from('b', a.ackMessage(2, 2));
    expect(outcomes).toMatchObject([{ type: 'applied', version: { epoch: 2, seq: 2 } }]);
  });

  it('answers reads meanwhile', () => {
    expect(holding().ask('before')).toMatchObject([{ type: 'found' }]);
  });

  it('goes on by itself after a moment, and then vouches for nothing', () => {
    const a = holding();
    a.write('meanwhile');
    a.pass(markHoldMs + defaultLimits.tickMs);
    expect(a.replica.log.lastSeq).toBe(2);
    ask(a, 'letGo');
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'vouched', refused: 'it had to let its writes go' });
  });

  it('pauses writes for longer on request, up to a maximum', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.worker.controllerRequest('controller', { type: 'longHold', requestId: 1, holdMs: 60_000 });
    a.write('meanwhile');
    a.pass(markHoldMaxMs / 2);
    expect(a.replica.log.lastSeq).toBe(0);
    a.from('b', a.ackMessage(2, 0));
    a.pass(markHoldMaxMs / 2 + defaultLimits.tickMs);
    ask(a, 'letGo');
    expect(a.marks.at(-1)).toMatchObject({ step: 'vouched', refused: 'it had to let its writes go' });
  });

  it('vouches for nothing where it may not answer a read either', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    ask(a, 'hold');
    ask(a, 'letGo');
    a.settle();
    expect(a.marks).toHaveLength(1);
    a.pass(markVouchMs + defaultLimits.tickMs);
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'vouched', refused: 'too few replicas answer' });
  });

  it('waits until what it told is committed', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.from('b', { ...a.ackMessage(2, 0), leaseMs });
    a.write('in flight');
    a.settle();
    ask(a, 'hold');
    ask(a, 'letGo');
    a.settle();
    expect(a.marks).toHaveLength(1);
    a.from('b', { ...a.ackMessage(2, 1), leaseMs });
    a.pass(defaultLimits.tickMs);
    expect(a.marks.at(-1)).toMatchObject({ step: 'vouched', refused: '', positions: [position] });
  });

  it('holds for one mark at a time', () => {
    const a = holding();
    ask(a, 'hold', 2);
    expect(a.marks.at(-1)).toMatchObject({ requestId: 2, step: 'held' });
    expect(a.marks.at(-1)?.refused).not.toBe('');
  });

  it('would vouch without the right to read, without the rule', () => {
    breakRule('mark-needs-lease');
    const a = new ScriptedWorker();
    a.serve(2);
    ask(a, 'hold');
    ask(a, 'letGo');
    a.settle();
    a.pass(defaultLimits.tickMs);
    expect(a.marks.at(-1)).toMatchObject({ step: 'vouched', refused: '' });
  });

  it('would vouch for what it let go, without the rule', () => {
    breakRule('mark-needs-hold');
    const a = holding();
    a.pass(markHoldMs + defaultLimits.tickMs);
    ask(a, 'letGo');
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'vouched', refused: '' });
  });
});

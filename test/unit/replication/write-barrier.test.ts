import { afterEach, describe, expect, it } from '@jest/globals';
import { maxWritePauseMs, writePauseMs, cutConfirmTimeoutMs } from '../../../core/backup/consistent-cut.js';
import { defaultLimits } from '../../../core/limits.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { ScriptedWorker } from './harness.js';

afterEach(enableAllRules);

const { readLeaseDurationMs: leaseMs } = defaultLimits;

function request(a: ScriptedWorker, step: 'hold' | 'resume', requestId = 1): void {
  a.worker.controllerRequest('controller', { type: 'consistentCut', requestId, step, holdMs: writePauseMs });
  if (step === 'resume') a.pass(defaultLimits.tickIntervalMs);
}

/** Creates a primary with a read lease from `b`, one committed entry, and writes paused. */
function pausedPrimary(): ScriptedWorker {
  const a = new ScriptedWorker();
  a.serve(2);
  a.write('before');
  a.settle();
  a.from('b', { ...a.ackMessage(2, 1), leaseMs });
  request(a, 'hold');
  return a;
}

const position = { partition: 0, epoch: 2, seq: 1 };

describe('a primary that pauses writes to give a backup a consistent log position', () => {
  it('holds new writes until the controller ends the pause, and then confirms that position', () => {
    const a = pausedPrimary();
    expect(a.marks).toEqual([
      { type: 'consistentCut', requestId: 1, step: 'held', refused: '', positions: [position] },
    ]);
    const outcomes = a.write('meanwhile');
    a.settle();
    expect(a.replica.log.lastSeq).toBe(1);
    request(a, 'resume');
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'confirmed', refused: '', positions: [position] });
    a.from('b', a.ackMessage(2, 2));
    expect(outcomes).toMatchObject([{ type: 'applied', version: { epoch: 2, seq: 2 } }]);
  });

  it('reports the epoch of the last entry, which identifies the history, instead of its own', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    request(a, 'hold');
    expect(a.marks).toMatchObject([{ step: 'held', positions: [{ partition: 0, epoch: 0, seq: 0 }] }]);
  });

  it('serves reads while writes are paused', () => {
    expect(pausedPrimary().startRead('before')).toMatchObject([{ type: 'found' }]);
  });

  it('resumes writes when the pause times out, and reports the position as invalid', () => {
    const a = pausedPrimary();
    a.write('meanwhile');
    a.pass(writePauseMs + defaultLimits.tickIntervalMs);
    expect(a.replica.log.lastSeq).toBe(2);
    request(a, 'resume');
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'confirmed', refused: 'it had to let its writes go' });
  });

  it('pauses writes for longer on request, up to a maximum', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.worker.controllerRequest('controller', {
      type: 'consistentCut',
      step: 'hold',
      requestId: 1,
      holdMs: 60_000,
    });
    a.write('meanwhile');
    a.pass(maxWritePauseMs / 2);
    expect(a.replica.log.lastSeq).toBe(0);
    a.from('b', a.ackMessage(2, 0));
    a.pass(maxWritePauseMs / 2 + defaultLimits.tickIntervalMs);
    request(a, 'resume');
    expect(a.marks.at(-1)).toMatchObject({ step: 'confirmed', refused: 'it had to let its writes go' });
  });

  it('refuses to confirm its log position if it cannot verify with a quorum that it is still the primary', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    request(a, 'hold');
    request(a, 'resume');
    a.settle();
    expect(a.marks).toHaveLength(1);
    a.pass(cutConfirmTimeoutMs + defaultLimits.tickIntervalMs);
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'confirmed', refused: 'too few replicas responded' });
  });

  it('confirms its log position only once that position is committed', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.from('b', { ...a.ackMessage(2, 0), leaseMs });
    a.write('in flight');
    a.settle();
    request(a, 'hold');
    request(a, 'resume');
    a.settle();
    expect(a.marks).toHaveLength(1);
    a.from('b', { ...a.ackMessage(2, 1), leaseMs });
    a.pass(defaultLimits.tickIntervalMs);
    expect(a.marks.at(-1)).toMatchObject({ step: 'confirmed', refused: '', positions: [position] });
  });

  it('rejects a second pause request while one is in progress', () => {
    const a = pausedPrimary();
    request(a, 'hold', 2);
    expect(a.marks.at(-1)).toMatchObject({ requestId: 2, step: 'held' });
    expect(a.marks.at(-1)?.refused).not.toBe('');
  });

  it('wrongly confirms the position without a read lease when the safety rule `cut-needs-lease` is disabled', () => {
    disableRule('cut-needs-lease');
    const a = new ScriptedWorker();
    a.serve(2);
    request(a, 'hold');
    request(a, 'resume');
    a.settle();
    a.pass(defaultLimits.tickIntervalMs);
    expect(a.marks.at(-1)).toMatchObject({ step: 'confirmed', refused: '' });
  });

  it('wrongly confirms the position after the pause timed out when the safety rule `cut-needs-write-pause` is disabled', () => {
    disableRule('cut-needs-write-pause');
    const a = pausedPrimary();
    a.pass(writePauseMs + defaultLimits.tickIntervalMs);
    request(a, 'resume');
    a.settle();
    expect(a.marks.at(-1)).toMatchObject({ step: 'confirmed', refused: '' });
  });
});

import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ScriptedWorker } from './harness.js';

function refusalOf(a: ScriptedWorker, key: string): string | undefined {
  const outcomes = a.write(key);
  a.settle();
  const [outcome] = outcomes;
  return outcome?.type === 'notApplied' ? outcome.reason : undefined;
}

describe('a primary whose log file is locked by another process', () => {
  it('rejects writes as unavailable until a log write succeeds again', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.publish({ epoch: 2 });
    a.completeLogCommands('locked');
    expect(refusalOf(a, 'meanwhile')).toBe('unavailable');
    expect(a.worker.isDiskFull()).toBe(true);
    a.pass(1_000);
    a.settle();
    expect(a.worker.isDiskFull()).toBe(false);
    expect(refusalOf(a, 'after')).toBeUndefined();
  });

  it('does not report a full disk after the lock is released', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    const { diskReserveBytes } = defaultLimits;
    const space = { freeBytes: 1.2 * diskReserveBytes, totalBytes: 1_000 * diskReserveBytes };
    a.diskMeasured(space);
    expect(a.worker.isDiskFull()).toBe(false);
    a.publish({ epoch: 2 });
    a.completeLogCommands('locked');
    a.pass(1_000);
    a.settle();
    expect(a.worker.isDiskFull()).toBe(false);
  });

  it('persists only the latest ring configuration once the log is writable again', () => {
    const a = new ScriptedWorker();
    a.serve(2);
    a.settle();
    a.publish({ epoch: 2 });
    a.publish({ epoch: 2 });
    expect(a.waiting()).toEqual(['ring', 'ring']);
    a.completeLogCommands('locked');
    a.pass(1_000);
    expect(a.waiting()).toEqual(['lease']);
    a.completeLogCommands();
    a.pass(50);
    expect(a.waiting()).toEqual(['ring']);
  });
});

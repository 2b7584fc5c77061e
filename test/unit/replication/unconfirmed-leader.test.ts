import { describe, expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ScriptedWorker } from './harness.js';

const leasesWanted = (a: ScriptedWorker) => a.take('b', 'append').map(({ wantsLease }) => wantsLease);

describe('a newly elected leader that is not yet confirmed as primary in the ring configuration', () => {
  it('requests no read lease, because another failover would have to wait for that lease to expire', () => {
    const a = new ScriptedWorker();
    a.lead(2);
    a.pass(2 * defaultLimits.readLeaseDurationMs);
    a.settle();
    const desired = leasesWanted(a);
    expect(desired.length).toBeGreaterThan(2);
    expect(desired).not.toContain(true);
  });

  it('requests a read lease as soon as it is confirmed as primary', () => {
    const a = new ScriptedWorker();
    a.lead(2);
    a.settle();
    a.take('b', 'append');
    a.publish({ epoch: 2 });
    a.settle();
    expect(leasesWanted(a)).toContain(true);
  });
});

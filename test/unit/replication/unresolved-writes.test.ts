/** Tests the outcome of a write that was in flight when its primary stepped down. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { ScriptedWorker, voters } from './harness.js';

const fiveVoters = [...voters, ...['d', 'e'].map((id) => ({ id, storeId: `store-${id}` }))];

it.each([
  { count: 1, acks: 1 },
  { count: 3, acks: 2 },
  { count: 5, acks: 3 },
])(
  'a write that is pending during a reconfiguration reports $acks acknowledgements once $count new voters have it',
  ({ count, acks }) => {
    const a = new ScriptedWorker();
    a.serve(2);
    const outcomes = a.write('k');
    a.settle();
    const newVoters = fiveVoters.slice(0, count);
    a.lead(3, newVoters);
    expect(outcomes).toEqual([]);
    a.publish({ epoch: 3, voters: newVoters });
    a.pass(defaultLimits.tickIntervalMs);
    a.settle();
    expect(outcomes).toMatchObject([{ type: 'applied', version: { epoch: 2 }, acks }]);
  },
);

import { expect, it } from '@jest/globals';
import { findExceededLimits, findUnreportedOutage, usageLimits } from './checks.js';

// Each character is a sample, four seconds after the previous one. The outage lasts from the second to the seventh.
it.each([
  ['is never reported', '++++++++', false],
  ['is reported only before and after it', '-++++++-', false],
  ['is reported late', '+++++---', false],
  ['is reported only at first', '+--+++++', false],
  ['is reported in time', '++++---+', true],
])('checks the status of an outage that %s', (_title, pattern, passes) => {
  const outage = { start: 4_000, end: 24_000 };
  const samples = pattern.split('').map((sign, index) => ({ at: 4_000 * index, isHealthy: sign === '+' }));
  expect(findUnreportedOutage([outage], samples)).toBe(passes ? undefined : outage);
});

it.each(usageLimits)('the $name may reach its limit, and must be measured', ({ name, bytes }) => {
  const check = (peak) =>
    findExceededLimits(new Map(usageLimits.map((one) => [one.name, 1])).set(name, peak));
  expect(check(bytes)).toEqual([]);
  expect(check(bytes + 1)).toEqual([expect.stringContaining(`the ${name} reached`)]);
  for (const peak of [0, NaN]) expect(check(peak)).toEqual([`the ${name} was not measured`]);
});

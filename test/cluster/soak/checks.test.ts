import { expect, it } from '@jest/globals';
import { diskLevelsOff, findUnreportedOutage, memoryLevelsOff } from './checks.js';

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

it.each([
  [[100, 180, 200, 170, 210, 190], true],
  [[100, 120, 140, 160, 180, 200], false],
  [[203, 221, 239], false],
  [[323, 344, 326, 373, 315, 323, 319, 417, 297], true],
  [[0, 0, 0], false],
  [[100, NaN, 100], false],
  [[], false],
])('the usage %j levels off: %s', (series, expected) => {
  expect([memoryLevelsOff(series), diskLevelsOff(series)]).toEqual([expected, expected]);
});

it.each([
  ['a late spike', [40, 70, 80, 82, 79, 83, 81, 160, 80], { memory: false, disk: true }],
  ['isolated low samples', Array<number>(24).fill(60).with(0, 20).with(12, 20), { memory: true, disk: true }],
  ['a spike above the budget', [40, 70, 80, 82, 79, 83, 81, 250, 80], { memory: false, disk: false }],
  ['growth below an early spike', [80, 160, 80, 82, 79, 83, 100, 110, 120], { memory: true, disk: false }],
])('checks the usage with %s', (_title, series, expected) => {
  expect({ memory: memoryLevelsOff(series), disk: diskLevelsOff(series) }).toEqual(expected);
});

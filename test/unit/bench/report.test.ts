/**
 * Tests the tables, targets and charts that all scenarios share.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { abbreviate } from '../../../tools/bench/report/svg-text.js';
import { axisMax, lineChart, renderCharts } from '../../../tools/bench/report/svg.js';
import { check, formatTables, hasMissedTarget, type Row } from '../../../tools/bench/report/table.js';

it('benchmark reports align text left and numbers right, leave missing cells empty, and omit empty tables', () => {
  const rows: Row[] = [{ a: 'wide cell', 'long head': 1.2345 }, { a: 'b' }];
  const text = formatTables([
    { title: 'Empty', rows: [] },
    { title: 'Title', rows, note: 'Note.' },
  ]);
  expect(text.split('\n')).toEqual([
    '### Title',
    '',
    '| a         | long head |',
    '| --------- | --------: |',
    '| wide cell |      1.23 |',
    '| b         |           |',
    '',
    'Note.',
  ]);
});

it.each([
  [2, false],
  [2.1, true],
  [NaN, true],
  [null, true],
])('a benchmark result of %p misses a goal of at most 2: %p', (measured, isMissed) => {
  expect(hasMissedTarget([{ title: '', rows: [check('metric', measured, { atMost: 2 })] }])).toBe(isMissed);
});

it('benchmark charts escape names and use a logarithmic axis', () => {
  const rows = [10, 100, 1_000].map((keys) => ({ keys, '<y>': 1 }));
  const svg = renderCharts([lineChart('title', rows, { x: 'keys', ys: ['<y>'], xScale: 'log' })]);
  expect(svg).toContain('&lt;y&gt;');
  expect(svg).toContain('points="58.0,34.0 238.0,34.0 418.0,34.0"');
});

it('benchmark charts label axes with round numbers', () => {
  expect([0, 3, 21, 1_001, 9_900].map(axisMax)).toEqual([1, 3, 24, 1_200, 10_000]);
  expect([0.5, 12, 12_500, 3_000_000].map(abbreviate)).toEqual(['0.5', '12', '12.5k', '3M']);
});

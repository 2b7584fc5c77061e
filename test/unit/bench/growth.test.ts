/**
 * Tests the growth benchmark's linear extrapolation beyond the measured sizes, which is labeled as a model.
 */
import { describe, expect, it } from '@jest/globals';
import { growthText, lineThrough } from '../../../bench/growth/present.js';
import type { Growth } from '../../../bench/growth/run.js';

const nothingElse: Omit<Growth, 'start'> = { planning: [], failover: [], workers: [] };
const starts = [1, 2, 4].map((millions) => ({
  rows: millions * 1_000_000,
  seconds: 3 + millions * 0.5,
  megabytes: 600 + millions * 40,
}));

describe('the linear fit', () => {
  it('passes through collinear points', () => {
    const line = lineThrough(starts.map(({ rows, seconds }) => ({ x: rows, y: seconds })));
    expect(line?.(39_000_000)).toBeCloseTo(22.5);
    expect(line?.(0)).toBeCloseTo(3);
  });

  it('averages points that are not collinear', () => {
    expect(lineThrough([0, 2, 0, 2].map((y, index) => ({ x: index >> 1, y })))?.(10)).toBeCloseTo(1);
  });

  it('is null for a single point', () => {
    expect(lineThrough([{ x: 1, y: 1 }])).toBeNull();
    expect(growthText({ ...nothingElse, start: starts.slice(0, 1) })).not.toContain('model');
  });
});

it('labels extrapolated values as a model and states the underlying costs', () => {
  const text = growthText({ ...nothingElse, start: starts });
  expect(text).toContain('A model, not measured');
  expect(text).toContain('add 0.50 s to a start and 40.0 MB');
  expect(text).toMatch(/\| +39000000 \| +10 \| +22\.5 \| +2160 \|/);
  expect(text).toMatch(/\| +100000000 \| +26 \| +53\.0 \| +4600 \|/);
});

it('does not extrapolate a negative slope', () => {
  const faster = starts.map(({ rows, megabytes }) => ({ rows, seconds: 9 - rows / 1e6, megabytes }));
  const text = growthText({ ...nothingElse, start: faster });
  expect(text).toMatch(/\| +39000000 \| +10 \| +no growth seen \| +2160 \|/);
});

it('does not extrapolate from small sizes, where noise dominates', () => {
  const small = starts.map(({ rows, ...costs }) => ({ rows: rows / 1_000, ...costs }));
  expect(growthText({ ...nothingElse, start: small })).not.toContain('model');
});

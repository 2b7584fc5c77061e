import { describe, expect, it } from '@jest/globals';
import { checkVersionUniqueness } from '../../simulation/checkers/version-uniqueness.js';
import { at, put, read, remove } from './calls.js';

const observed = [put(0, 1, 'a', at(7)), remove(2, 3, at(8))];

describe('the checker that verifies that no version is reused after a restore', () => {
  it('accepts new versions, and a restored version with its original value', () => {
    expect(
      checkVersionUniqueness(observed, [read(5, 6, ['a', at(7)]), put(7, 8, 'b', at(8, 2))]),
    ).toBeUndefined();
  });

  it('finds a version of a put or delete that is reused for another value', () => {
    expect(checkVersionUniqueness(observed, [put(5, 6, 'b', at(7))])).toMatch(
      /version 1-7 was k=a and is k=b/,
    );
    expect(checkVersionUniqueness(observed, [read(5, 6, ['b', at(7)])])).toMatch(/version 1-7/);
    expect(checkVersionUniqueness(observed, [put(5, 6, 'b', at(8))])).toMatch(/version 1-8/);
  });

  it('finds a version that is reused for another key of the partition', () => {
    const other = put(5, 6, 'a', at(7), { key: 'other' });
    expect(checkVersionUniqueness(observed, [other])).toMatch(/was k=a and is other=a/);
  });
});

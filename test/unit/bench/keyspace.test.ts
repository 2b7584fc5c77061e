/**
 * Tests the order in which a benchmark loads its keys.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { Keyspace } from '../../../tools/bench/harness/keyspace.js';

describe('the scattered key order of the benchmark', () => {
  it.each([1, 2, 3, 10, 997, 1_000, 65_536])('is a permutation of all %i keys', (keys) => {
    const keyspace = new Keyspace(keys, 8);
    const order = Array.from({ length: keys }, (_, position) => keyspace.scattered(position));
    expect([...order].sort((a, b) => a - b)).toEqual(Array.from({ length: keys }, (_, index) => index));
  });

  it('maps consecutive positions to keys that are far apart in the key space', () => {
    const keyspace = new Keyspace(1_000_000, 8);
    for (let position = 0; position < 100; position += 1) {
      expect(Math.abs(keyspace.scattered(position + 1) - keyspace.scattered(position))).toBeGreaterThan(
        300_000,
      );
    }
  });
});

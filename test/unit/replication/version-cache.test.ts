/**
 * Checks that `VersionCache` returns either the latest version of a key or a miss, regardless of evictions.
 */
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from '@jest/globals';
import type { Version } from '../../../core/protocol/model/operation.js';
import { VersionCache } from '../../../core/replication/state/version-cache.js';
import { Random } from '../../simulation/random.js';

const bucketBytes = 256;

interface Found {
  known: number;
  unknown: number;
  /** Results that were neither the latest version nor a miss. */
  wrong: unknown[];
}

/** Runs random puts and lookups against a model, and counts hits, misses and wrong results. */
function compare(seed: number, bytesMax: number, keyCount: number): Found {
  const random = new Random(seed);
  const versions = new VersionCache(bytesMax);
  const model = new Map<string, Version | null>();
  const found: Found = { known: 0, unknown: 0, wrong: [] };
  const check = (seen: Version | null | undefined, expected: Version | null | undefined) => {
    if (!isDeepStrictEqual(seen, expected)) found.wrong.push({ seen, expected });
  };
  for (let step = 1; step <= 20_000; step += 1) {
    const number = random.integer(1, keyCount);
    const key = `${'k'.repeat(number % 40)}ÿ${number}`;
    const term = random.integer(1, 3);
    const held = versions.get(term, key);
    if (held === undefined) found.unknown += 1;
    else {
      found.known += 1;
      check(held, model.get(`${term}/${key}`));
    }
    if (random.integer(1, 3) > 1) continue;
    const version = random.integer(1, 10) === 1 ? null : { epoch: 2 ** 40 + step, seq: 2 ** 50 + step };
    versions.put(term, key, version);
    model.set(`${term}/${key}`, version);
    check(versions.get(term, key), version);
  }
  return found;
}

describe('VersionCache', () => {
  it.each([1, 2, 3, 4, 5, 6])('returns the latest version or a miss (seed %i)', (seed) => {
    // With only a few buckets, most entries are evicted, either from a full bucket or with a whole cache
    // half.
    const few = compare(seed, 2 * bucketBytes * seed, 60);
    expect(few.wrong).toEqual([]);
    expect(few.known).toBeGreaterThan(200);
    expect(few.unknown).toBeGreaterThan(200);
    const many = compare(seed, 2 * bucketBytes * 200, 2_000);
    expect(many.wrong).toEqual([]);
    expect(many.known).toBeGreaterThan(2_000);
  });

  it('distinguishes keys that have the same hash', () => {
    // Enough keys that some 32-bit hashes collide.
    const count = 300_000;
    const versions = new VersionCache(64 * 1024 * 1024);
    for (let seq = 1; seq <= count; seq += 1) versions.put(1, `key-${seq}`, { epoch: 1, seq });
    let known = 0;
    let wrong = 0;
    for (let seq = 1; seq <= count; seq += 1) {
      const version = versions.get(1, `key-${seq}`);
      if (version !== undefined) known += 1;
      if (version !== undefined && version?.seq !== seq) wrong += 1;
    }
    expect(wrong).toBe(0);
    expect(known).toBeGreaterThan(count * 0.99);
  });

  it('skips a key that is larger than its capacity and keeps working', () => {
    const versions = new VersionCache(2 * bucketBytes);
    versions.put(1, 'k'.repeat(1_000), { epoch: 1, seq: 1 });
    expect(versions.get(1, 'k'.repeat(1_000))).toBeUndefined();
    versions.put(1, 'k', { epoch: 1, seq: 2 });
    expect(versions.get(1, 'k')).toEqual({ epoch: 1, seq: 2 });
  });
});

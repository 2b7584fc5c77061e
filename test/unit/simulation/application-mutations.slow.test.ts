/**
 * Checks that the history checkers for the real client detect reintroduced bugs. `--mutations` covers all
 * mutations.
 */
import { expect, it } from '@jest/globals';
import { runJob } from '../../simulation/batch.js';
import type { MutationName } from '../../simulation/fault-profile-builders.js';

const seedsMax = 20;

it.each<[MutationName, RegExp]>([
  ['cursor-after-delivery', /^watch (completeness|freshness|state)/],
  ['watch-needs-quorum', /^watch freshness/],
  ['retry-budget-refills', /^watch freshness/],
  ['expiry-matches-version', /^TTL dropped/],
  ['ttl-clock-is-persisted', /^TTL late/],
  ['renewal-only-extends', /^lost job/],
  ['retry-returns-first-result', /^applied field/],
  ['lock-counts-from-request', /^lock exclusion/],
  ['lock-checks-wall-clock', /^lock exclusion/],
])(
  'the simulation detects a violation when the safety rule %s is disabled',
  async (rule, checker) => {
    const mutation = { rule, site: null };
    let [seed, found] = [0, ''];
    // In some seeds, another checker detects the mutation first.
    while (!checker.test(found) && seed < seedsMax) {
      seed += 1;
      found = (await runJob({ seed, mutation, isApplied: true })).failure?.found ?? '';
    }
    expect(found).toMatch(checker);
    expect((await runJob({ seed, mutation, isApplied: false })).failure).toBeNull();
  },
  300_000,
);

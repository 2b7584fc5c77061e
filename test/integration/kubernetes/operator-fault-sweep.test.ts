/**
 * Extends operator-faults.test.ts with more faults: the operator is killed before its first write to an
 * object and around later writes, restarts at other times, and misses watch events.
 *
 * @level nightly
 */
import { describe, expect, it } from '@jest/globals';
import { runVariants, killVariants, withStaleCache, type Variant } from './fault-runner.js';
import { scenarios } from './scenarios.js';

const timeoutMs = 240_000;
/**
 * Limit on kills per object. The ring is written often, and the controller's own tests cover each of its
 * writes.
 */
const killsPerObjectMax = 6;
const events = [1, 2, 3, 4, 5, 6, 8, 10, 13, 17, 22, 30];

describe.each(scenarios)('operator under faults: $name', (scenario) => {
  it(
    'the operator reaches the desired state when it is killed before its first write to any Kubernetes object',
    async () => {
      expect(await runVariants(scenario, await killVariants(scenario, ['before'], 1, 1))).toEqual([]);
    },
    timeoutMs,
  );

  it(
    'the operator reaches the desired state when it restarts with a stale cache, for both an early and a late restart',
    async () => {
      expect(
        await runVariants(scenario, [withStaleCache(300, 1_000), withStaleCache(6_000, 60_000)]),
      ).toEqual([]);
    },
    timeoutMs,
  );

  it(
    'the operator reaches the desired state when it is killed just before or after its second or later write to a Kubernetes object',
    async () => {
      const variants = await killVariants(scenario, ['before', 'after'], 2, killsPerObjectMax);
      expect(await runVariants(scenario, variants)).toEqual([]);
    },
    timeoutMs,
  );

  it(
    'the operator reaches the desired state when it misses a Kubernetes watch event',
    async () => {
      const variants = events.map((desired): [string, Variant] => [
        `event ${desired}`,
        { faults: { hidden: (event) => event === desired } },
      ]);
      expect(await runVariants(scenario, variants)).toEqual([]);
    },
    timeoutMs,
  );
});

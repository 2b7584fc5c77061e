/**
 * Tests the operator under faults: it is killed around its writes, starts with stale state, or runs twice
 * concurrently. It must always converge to the same state, and never leave a partition with fewer than two
 * in-sync voters. See operator-fault-sweep.test.ts for more faults.
 *
 * @level nightly
 */
import { describe, expect, it } from '@jest/globals';
import { isPodReady } from '../../../operator/kubernetes/api/api-objects.js';
import { runVariants, killVariants, withStaleCache, runScenario, findProblems } from './fault-runner.js';
import { scenarios } from './scenarios.js';

const timeoutMs = 240_000;

describe.each(scenarios)('operator under faults: $name', (scenario) => {
  it(
    'the operator reaches the desired state with a bounded number of Kubernetes API writes',
    async () => {
      const run = await runScenario(scenario, {});
      expect(findProblems(run, scenario)).toEqual([]);
      expect(run.writes.length).toBeLessThan(120);
      const ready = run.cluster.pods().filter((pod) => isPodReady(pod));
      expect(ready).toHaveLength(scenario.workers - (scenario.missing ?? 0));
    },
    timeoutMs,
  );

  it(
    'the operator reaches the desired state when it is killed after its first write to any Kubernetes object',
    async () => {
      const variants = await killVariants(scenario, ['after'], 1, 1);
      expect(variants.length).toBeGreaterThan(0);
      expect(await runVariants(scenario, variants)).toEqual([]);
    },
    timeoutMs,
  );

  it(
    'the operator reaches the desired state when it restarts with a stale cache',
    async () => {
      const variants = [
        withStaleCache(0, 60_000),
        withStaleCache(1_000, 60_000),
        withStaleCache(3_000, 2_000),
      ];
      expect(await runVariants(scenario, variants)).toEqual([]);
    },
    timeoutMs,
  );

  it(
    'the cluster reaches the desired state when two operators are active at the same time',
    async () => {
      expect(await runVariants(scenario, [['two at once', { second: true }]])).toEqual([]);
    },
    timeoutMs,
  );
});

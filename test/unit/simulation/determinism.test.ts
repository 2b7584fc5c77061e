/** @level gate */
import { describe, expect, it } from '@jest/globals';
import { faultProfileFor } from '../../simulation/fault-profiles.js';
import { runSeed } from '../../simulation/run.js';

async function traceOf(seed: number) {
  const lines: string[] = [];
  const result = await runSeed({ seed, trace: (line) => lines.push(line) });
  return { result, lines };
}

describe('a seeded simulation run', () => {
  it('produces the same trace when it is repeated after runs with other seeds', async () => {
    const seeds = [2, 3];
    const first = [];
    for (const seed of seeds) first.push(await traceOf(seed));
    for (const [index, seed] of seeds.entries()) expect(await traceOf(seed)).toEqual(first[index]);
    expect(new Set(first.map(({ result }) => result.digest)).size).toBe(seeds.length);
    for (const { result, lines } of first) {
      expect(result.failure).toBeNull();
      expect(lines.filter((line) => line.includes(' /v1/')).length).toBeGreaterThan(20);
    }
  });

  it('restores the global timers, Date.now and Math.random when it ends', async () => {
    const globals = () => [setTimeout, clearTimeout, setImmediate, Date.now, Math.random];
    const before = globals();
    const { failure } = await runSeed({ seed: 3, adapt: faultProfileFor('commit-quorum') });
    expect(failure).toBeNull();
    expect(globals()).toEqual(before);
  });
});

/** @level gate */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from '@jest/globals';
import { runScenario } from './scenario.js';

// Compiled tests run from dist/, but the scenario files stay in the source tree.
const directory = new URL('../../../../test/simulation/scenarios/', import.meta.url);
const names = readdirSync(directory).filter((name) => name.endsWith('.txt'));

describe('the simulation scenario loader', () => {
  it('finds the scenario files', () => {
    expect(names.length).toBeGreaterThanOrEqual(12);
  });

  it.each(names)('%s', (name) => {
    const file = new URL(name, directory);
    const text = readFileSync(file, 'utf8');
    const now = runScenario(text);
    // KVORUM_REWRITE=1 accepts the current transcripts as the expected ones. Review the diff afterwards.
    if (process.env.KVORUM_REWRITE === '1') writeFileSync(file, now);
    else expect(now).toBe(text);
  });
});

/**
 * Tests that the shards of `.ci/run` run every nightly scenario, within their time.
 *
 * @level gate
 */
import { execFileSync } from 'node:child_process';
import { expect, it } from '@jest/globals';
import { divideIntoShards, totalMinutes } from './scenario.js';

const run = (program, ...options) => execFileSync(program, options, { encoding: 'utf8' }).trim().split('\n');

it('each nightly scenario is in one shard, and each shard leaves five of its 45 minutes for the test bed', () => {
  const scenarios = run(process.execPath, 'dist/test/cluster/main.js', '--list', '--level=nightly')
    .map((line) => line.split(' '))
    .map(([name, , minutes]) => ({ name, minutes: Number(minutes) }));
  const count = run('.ci/run', '--shards', '--list').filter((name) => name.startsWith('kubernetes-')).length;
  const shards = divideIntoShards(scenarios, count);
  expect(shards.flat()).toHaveLength(scenarios.length);
  expect(new Set(shards.flat())).toEqual(new Set(scenarios));
  expect(Math.max(...shards.map(totalMinutes))).toBeLessThanOrEqual(40);
});

/** @level gate */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { safetyRules } from '../../../core/safety-rules.js';
import { clientMutations } from '../../simulation/applications/client-mutations.js';
import { findSites, parseSites } from '../../simulation/mutation-sites.js';
import { findMutations, mutationName } from '../../simulation/mutations.js';
import {
  disablesEverywhere,
  MutationSearch,
  seedOrder,
  skipReason,
} from '../../simulation/mutation-search.js';
import { loadScript } from '../../support/scripts.js';

const text = `
/** Asks isRuleEnabled("ack-after-durable"), but only in words. */
export function first(a) {
  if (a && isRuleEnabled("ack-after-durable"))
    return !isRuleEnabled("voters-only") || isRuleEnabled("ack-after-durable");
  // Nor does isRuleEnabled("ack-after-durable") here.
}
class Any {
  second(a, b) {
    while (isRuleEnabled("voters-only")) {
    }
  }
}`;

const mutationNames = [...Object.keys(safetyRules), ...clientMutations];

describe('the mutations that disable safety rules for mutation testing', () => {
  it('are found by scanning the compiled files for rule checks, ignoring comments', () => {
    const sites = parseSites('core/any.js', text).map(({ rule, name, position }) => [rule, name, position]);
    expect(sites).toEqual([
      ['ack-after-durable', 'core/any first', 'core/any.js:4:12'],
      ['voters-only', 'core/any first', 'core/any.js:5:13'],
      ['ack-after-durable', 'core/any first 2', 'core/any.js:5:45'],
      ['voters-only', 'core/any second', 'core/any.js:10:12'],
    ]);
  });

  it('are not taken from a benchmark baseline in the build directory', () => {
    const build = mkdtempSync(path.join(tmpdir(), 'kvorum-build-'));
    try {
      mkdirSync(path.join(build, '.baselines/node_modules/ipaddr.js'), { recursive: true });
      for (const directory of ['core', '.baselines/core']) {
        mkdirSync(path.join(build, directory));
        writeFileSync(path.join(build, directory, 'any.js'), text);
      }
      expect(findSites(build)).toEqual(parseSites('core/any.js', text));
    } finally {
      rmSync(build, { recursive: true });
    }
  });

  it('exist for every safety rule and have unique names', () => {
    const mutations = findMutations();
    expect(new Set(mutations.map(({ rule }) => rule)).size).toBe(mutationNames.length);
    expect(
      mutations.filter(
        ({ rule, site }) =>
          rule in safetyRules &&
          site === null &&
          !mutations.some((mutation) => mutation.rule === rule && mutation.site !== null),
      ),
    ).toEqual([]);
    expect(new Set(mutations.map(mutationName)).size).toBe(mutations.length);
  });

  it('include, for each rule, exactly one mutation that disables all of its checks', () => {
    const rules = findMutations().filter(disablesEverywhere);
    expect(rules.map(({ rule }) => rule)).toEqual(mutationNames);
  });

  it('can disable a single check of a rule without affecting its other checks', () => {
    // A mutation is identified by its position in the transpiled code, so this runs outside Jest.
    const moduleUrl = (name: string) => JSON.stringify(new URL(name, import.meta.url).href);
    const code = `
      import { findMutations, mutationName, applyMutation } from ${moduleUrl('../../simulation/mutations.js')};
      import { runSeed } from ${moduleUrl('../../simulation/run.js')};
      const found = [];
      for (const mutation of findMutations().filter(({ rule }) => rule === 'ack-after-durable')) {
        const { failure } = await runSeed({ seed: 1, mutate: () => applyMutation(mutation) });
        found.push([mutationName(mutation), failure?.found ?? null]);
      }
      console.log(JSON.stringify(found));`;
    const found: unknown = JSON.parse(
      execFileSync(process.execPath, ['--input-type=module', '--eval', code], { encoding: 'utf8' }),
    );
    expect(found).toEqual([
      ['ack-after-durable everywhere', 'invariant'],
      ['ack-after-durable in core/replication/follower/log-receiver appendEntries', null],
      ['ack-after-durable in core/replication/follower/log-receiver appendEntries 2', 'invariant'],
    ]);
  });

  it('are tested with their recorded simulation seed first, and then with the remaining seeds', () => {
    expect(seedOrder(undefined, 3)).toEqual([1, 2, 3]);
    expect(seedOrder(2, 3)).toEqual([2, 1, 3]);
    expect(seedOrder(70, 2)).toEqual([70, 1, 2]);
  });

  it('count as detected only by the expected checker', () => {
    const search = new MutationSearch({ rule: 'ttl-clock-is-persisted', site: null }, [1, 2, 3], 'TTL late');
    for (let job = search.next(); job !== null; job = search.next()) {
      const failure = { found: job.seed === 1 ? 'invariant' : 'TTL late', reason: '' };
      search.done(job, { failure: job.isApplied ? failure : null });
    }
    expect(search.outcome).toMatchObject({ detection: { seed: 2, found: 'TTL late' }, controlFailures: [] });
  });
});

it('the gate runs every test that detects a mutation in place of the simulation', () => {
  const tests = loadScript('test/levels.mjs').findTests('.');
  const inGate = tests.filter(({ level }) => ['default', 'gate'].includes(level)).map(({ file }) => file);
  const named = findMutations().flatMap((mutation) => skipReason(mutation)?.replace('covered by ', '') ?? []);
  expect(named).not.toEqual([]);
  expect(named.filter((name) => !inGate.includes(`${name}.test.ts`))).toEqual([]);
});

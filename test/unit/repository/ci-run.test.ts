/**
 * Tests how `.ci/run` selects stages and evaluates their results. The commands of the stages are stubs.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';

const source = path.resolve(import.meta.dirname, '../../../../.ci');
const root = mkdtempSync(path.join(tmpdir(), 'kvorum-ci-'));
const scripts = path.join(root, '.ci');

beforeAll(() => {
  const stub = '#!/bin/sh\necho "ran ${0##*/} $* with seed $KVORUM_TEST_SEED"\necho "$COUNTS"\nexit $CODE\n';
  cpSync(source, scripts, { recursive: true });
  mkdirSync(path.join(root, 'test/model'), { recursive: true });
  for (const name of [...readdirSync(source), 'npm', 'node', '../test/model/check.sh'])
    if (name !== 'run') writeFileSync(path.join(scripts, name), stub, { mode: 0o755 });
});
afterAll(() => rmSync(root, { recursive: true }));

function run(options: string[], variables: Record<string, string> = {}) {
  const env = {
    PATH: `${scripts}:/usr/bin:/bin`,
    HOME: root,
    COUNTS: '3 passed, 0 failed',
    CODE: '0',
    ...variables,
  };
  return spawnSync(path.join(scripts, 'run'), options, { env, encoding: 'utf8' });
}

it('starts the gate with npm test and a fixed seed', () => {
  const { status, stdout } = run([]);
  expect(status).toBe(0);
  expect(/^ran .*/m.exec(stdout)?.[0]).toBe('ran npm test --silent with seed 1');
});

it.each([[[]], [['--full']], [['--shards']]])(
  'runs each stage of %j separately and prints its duration',
  (options) => {
    const stages = run([...options, '--list'])
      .stdout.trim()
      .split('\n');
    expect(stages.join()).toContain('kubernetes');
    for (const stage of stages) {
      const { status, stdout } = run([...options, stage]);
      expect(status).toBe(0);
      expect(stdout).toMatch(/^[1-9]\d* passed, 0 failed, 0 skipped$/m);
      expect(stdout.match(/^\S+(?= +\d+ min \d\d s {2}ok$)/gm)).toEqual([stage, 'total']);
    }
  },
);

it('runs every shard once in three nights', () => {
  const list = (option, day = 0) => {
    writeFileSync(path.join(scripts, 'date'), `#!/bin/sh\necho ${86_400 * day}\n`, { mode: 0o755 });
    return run([option, '--list']).stdout.trim().split('\n');
  };
  expect([7, 8, 9].flatMap((day) => list('--nightly', day)).sort()).toEqual(list('--shards').sort());
});

it('prints the new seed of a full run, and accepts it to repeat the run', () => {
  const { stdout } = run(['--full', 'system']);
  const seed = /KVORUM_TEST_SEED=(\d+)/.exec(stdout)?.[1] ?? '';
  expect(stdout).toContain(`with seed ${seed}\n`);
  expect(run(['--full', 'system']).stdout).not.toContain(`with seed ${seed}\n`);
  expect(run(['--full', 'system'], { KVORUM_TEST_SEED: seed }).stdout).toContain(`with seed ${seed}\n`);
});

it.each([
  ['a failed test', { COUNTS: '3 passed, 1 failed' }],
  ['a skipped test', { COUNTS: '3 passed, 0 failed, 1 skipped' }],
  ['no tests', { COUNTS: '0 passed, 0 failed' }],
  ['no counts', { COUNTS: '' }],
  ['an exit code other than 0', { CODE: '1' }],
])('fails without a retry if a stage reports %s', (_name, variables) => {
  const { status, stdout } = run(['test'], variables);
  expect(status).toBe(1);
  expect(stdout).toMatch(/ passed, 1 failed, \d skipped\n$/);
  expect(stdout.match(/^ran /gm)).toHaveLength(1);
});

it('rejects an unknown stage before it runs any', () => {
  expect(run(['test', 'source-archive'])).toMatchObject({ status: 2, stdout: '' });
});

it('fails the Kubernetes stage if the test bed is unusable', () => {
  const env = { ...process.env, KVORUM_TEST_BED: path.join(root, 'missing') };
  const result = spawnSync(path.join(source, 'cluster'), { env, encoding: 'utf8' });
  expect(result).toMatchObject({ status: 1, stdout: '0 passed, 1 failed\n' });
});

/** Tests the deadline of the slow tests by running Jest on a small test file. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import { repositoryRoot } from '../../support/code-blocks.js';

const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-deadline-'));
const hourSeconds = 3_600;
writeFileSync(
  path.join(directory, 'example.test.js'),
  `beforeAll(() => process.stdout.write('setup;'));
   afterAll(() => process.stdout.write('cleanup;'));
   it('passes', () => {});
   it('fails', () => { throw new Error('failure'); });`,
);
writeFileSync(
  path.join(directory, 'late-failure.test.js'),
  `beforeAll(async () => {
     const remainingMs = process.env.KVORUM_TEST_DEADLINE * 1000 - Date.now();
     await new Promise((resolve) => setTimeout(resolve, remainingMs + 50));
     throw new Error('setup failed');
   }, 60000);
   describe('block', () => it('passes', () => {}));`,
);
afterAll(() => rmSync(directory, { recursive: true }));

function runJest(deadline: string | undefined, file = 'example') {
  const testEnvironment = path.join(repositoryRoot, 'tools/scripts/test/jest-deadline-environment.cjs');
  const configuration = JSON.stringify({ rootDir: directory, testEnvironment, transform: {} });
  return spawnSync(
    process.execPath,
    ['node_modules/jest/bin/jest.js', '--no-colors', '--config', configuration, file],
    {
      cwd: repositoryRoot,
      env: { ...process.env, KVORUM_TEST_DEADLINE: deadline },
      encoding: 'utf8',
    },
  );
}

it.each([
  ['without a deadline', undefined],
  ['before the deadline', String(Math.round(Date.now() / 1_000) + hourSeconds)],
])('runs all tests and reports failures %s', (_title, deadline) => {
  const { status, stdout, stderr } = runJest(deadline);
  expect({ status, stdout }).toEqual({ status: 1, stdout: 'setup;cleanup;' });
  expect(stderr).toContain('1 failed, 1 passed, 2 total');
});

it('skips tests and their setup after the deadline, and names the file', () => {
  const { stdout, stderr } = runJest('1');
  expect(stdout).toMatch(/^Skipping slow tests after the deadline \(.*example\.test\.js\)\n$/);
  expect(stderr).toContain('2 skipped, 2 total');
});

it('reports a setup hook that fails after the deadline', () => {
  let stderr = '';
  // On a slow host, the deadline can pass before the hook starts. The test is then repeated with a later one.
  for (let seconds = 3; !/Tests: +1 failed/.test(stderr) && seconds <= 24; seconds *= 2)
    ({ stderr } = runJest(String(Date.now() / 1_000 + seconds), 'late-failure'));
  expect(stderr).toContain('setup failed');
});

it('rejects a deadline that is not a number', () => {
  const { status, stderr } = runJest('tomorrow');
  expect(status).toBe(1);
  expect(stderr).toContain('KVORUM_TEST_DEADLINE must be a Unix time in seconds');
});

/**
 * Runs the unmodified `@keyv/test-suite` against the built client package.
 *
 * @level full
 */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect } from '@jest/globals';
import { RunningApi } from '../../integration/api/running-api.js';
import { repositoryRoot } from '../../support/code-blocks.js';
import { itWith } from '../../support/conditional-tests.js';
import { keyvSuiteDirectory } from '../../support/optional-dependencies.js';

itWith('keyv test suite')('the Keyv adapter passes the test suite of Keyv', async () => {
  const api = await new RunningApi().start();
  const cwd = mkdtempSync(path.join(keyvSuiteDirectory, 'run-'));
  try {
    copyFileSync(
      path.join(repositoryRoot, 'test/system/integrations/keyv-suite.mjs'),
      path.join(cwd, 'suite.test.mjs'),
    );
    const modules = ['index', 'keyv'].map((name) => path.join(repositoryRoot, `client/dist/${name}.js`));
    const env = { ...process.env, KVORUM_URL: api.url(''), CLIENT_MODULES: modules.join(',') };
    const vitest = path.join(keyvSuiteDirectory, 'node_modules/vitest/vitest.mjs');
    const { stdout } = await promisify(execFile)(process.execPath, [vitest, 'run', '--reporter=json'], {
      cwd,
      env,
    }).catch((error: unknown) => error as { stdout: string });
    expect(stdout).toContain('"success":true');
    expect((JSON.parse(stdout) as { numPassedTests: number }).numPassedTests).toBeGreaterThan(40);
  } finally {
    rmSync(cwd, { recursive: true });
    await api.stop();
  }
});

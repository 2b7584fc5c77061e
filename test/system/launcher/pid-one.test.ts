/**
 * Tests signal handling in a process that runs as PID 1 with the `NODE_OPTIONS` of the container image.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { repositoryRoot } from '../../support/code-blocks.js';
import { describeWith } from '../../support/conditional-tests.js';
import { pidNamespaceOptions } from '../../support/optional-dependencies.js';

const dockerfile = readFileSync(path.join(repositoryRoot, 'Dockerfile'), 'utf8');
const imageOptions = /^ENV .*NODE_OPTIONS=(\S+)/m.exec(dockerfile)?.[1] ?? '';

/** Runs a program that sends itself a signal and then continues for five seconds. Returns its exit code. */
function exitCodeAfter(signal: NodeJS.Signals, setup = ''): number | null {
  const program = `${setup}; process.kill(1, '${signal}'); setTimeout(() => {}, 5000)`;
  const env = { ...process.env, NODE_OPTIONS: imageOptions.replace('/app', repositoryRoot) };
  const command = [process.execPath, '--input-type=module', '--eval', program];
  return spawnSync('unshare', [...pidNamespaceOptions, '--', ...command], { env }).status;
}

describeWith('PID namespaces')('a container process that runs as PID 1', () => {
  it.each([
    ['SIGTERM', 143],
    ['SIGINT', 130],
  ] as const)('exits on a %s that arrives before it has installed a handler', (signal, code) => {
    expect(exitCodeAfter(signal)).toBe(code);
  });

  it('exits on SIGTERM after a temporary handler has been removed', () => {
    const module = JSON.stringify(path.join(repositoryRoot, 'dist/platform/signal-handlers.js'));
    const setup = `(await import(${module})).handleSignals(['SIGTERM'], () => {})()`;
    expect(exitCodeAfter('SIGTERM', setup)).toBe(143);
  });

  it.each(['on', 'once'])('shuts down through a handler that it has installed with process.%s', (method) => {
    const setup = `process.${method}('SIGTERM', () => setImmediate(() => process.exit(7)))`;
    expect(exitCodeAfter('SIGTERM', setup)).toBe(7);
  });
});

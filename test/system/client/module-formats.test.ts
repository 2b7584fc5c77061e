/**
 * The built client package, used from ES module and CommonJS projects.
 *
 * @level full
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';

const root = path.resolve(import.meta.dirname, '../../../..');
const project = mkdtempSync(path.join(tmpdir(), 'kvorum-consumer-'));

beforeAll(() => {
  for (const name of ['package.json', 'dist']) {
    cpSync(path.join(root, 'client', name), path.join(project, 'node_modules/@kvorum/client', name), {
      recursive: true,
    });
  }
  writeFileSync(path.join(project, 'package.json'), '{}');
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

function node(...args: string[]): { status: number | null; output: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: project, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

it('the client package works in Jest with the default configuration', () => {
  const test = `
    const { ConflictError, renew } = require('@kvorum/client');
    const { memoryStore } = require('@kvorum/client/testing');
    test('both entry points share their error classes', () =>
      expect(renew(memoryStore(), 'absent', 5)).rejects.toBeInstanceOf(ConflictError));`;
  writeFileSync(path.join(project, 'client.test.js'), test);
  const jest = path.join(root, 'node_modules/jest/bin/jest.js');
  expect(node(jest, '--runInBand', '--cacheDirectory', 'cache')).toMatchObject({ status: 0 });
});

it('the client package gives `import` and `require` the same classes in Node.js', () => {
  const code = `import('@kvorum/client').then((esm) =>
    process.stdout.write(String(esm.KvorumError === require('@kvorum/client').KvorumError)))`;
  expect(node('--no-warnings', '--eval', code)).toEqual({ status: 0, output: 'true' });
});

it('the client package has type declarations for both module formats', () => {
  const source = `import { connect } from '@kvorum/client';
    export const value: Promise<string | undefined> = connect().get('key').then((row) => row?.value);`;
  const files = ['commonjs.cts', 'module.mts'];
  for (const file of files) writeFileSync(path.join(project, file), source);
  const compiler = path.join(root, 'node_modules/@typescript/native/bin/tsc');
  expect(node(compiler, '--noEmit', '--strict', '--module', 'node16', ...files)).toEqual({
    status: 0,
    output: '',
  });
});

/**
 * Tests the incremental build behind `npm start` on a minimal repository.
 *
 * @level gate
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { loadScript } from '../../support/scripts.js';

const { isStale } = loadScript('bootstrap/build.mjs') as { isStale: (root: string) => boolean };
const script = new URL('../../../../tools/scripts/bootstrap/build.mjs', import.meta.url).href;
let root = '';

const inRoot = (name: string) => path.join(root, name);

function write(name: string, text: string): void {
  mkdirSync(path.dirname(inRoot(name)), { recursive: true });
  writeFileSync(inRoot(name), text);
}

/** Returns the Node.js arguments for a build that prints a line once it has started. */
function buildArguments(): string[] {
  const code = `
    const building = (await import(${JSON.stringify(script)})).buildIfStale(${JSON.stringify(root)});
    console.log('started');
    await building;`;
  return ['--input-type=module', '--eval', code];
}

function build(): void {
  execFileSync(process.execPath, buildArguments(), { stdio: 'pipe' });
}

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'kvorum-build-'));
  write('tsconfig.json', JSON.stringify({ references: [{ path: './core' }] }));
  write('core/hash.ts', 'export const hash: number = 1;');
  write('core/ring.ts', 'export const ring = 2;');
  // An up-to-date client package, which these tests do not need.
  for (const name of ['client/package.json', 'client/dist/cjs/package.json']) write(name, '{}');
  build();
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

it('the incremental build ignores data directories, user scripts and test files', () => {
  write('kvorum-data/ring.json', '{}');
  write('greeting.mjs', '');
  write('core/hash.test.ts', '');
  expect(isStale(root)).toBe(false);
});

it('the incremental build transpiles only the changed source file', () => {
  const before = statSync(inRoot('dist/core/ring.js')).mtimeMs;
  write('core/hash.ts', 'export const hash: number = 7;');
  expect(isStale(root)).toBe(true);
  build();
  expect(readFileSync(inRoot('dist/core/hash.js'), 'utf8')).toContain('export const hash = 7;');
  expect(statSync(inRoot('dist/core/ring.js')).mtimeMs).toBe(before);
  expect(isStale(root)).toBe(false);
});

it('the incremental build removes the old output file when a source file is renamed', () => {
  renameSync(inRoot('core/ring.ts'), inRoot('core/hash.ts'));
  build();
  expect(existsSync(inRoot('dist/core/ring.js'))).toBe(false);
  expect(readFileSync(inRoot('dist/core/hash.js'), 'utf8')).toContain('ring = 2');
});

it('the incremental build bundles a web UI again when a module that it imports changes', () => {
  write('tsconfig.json', JSON.stringify({ references: [{ path: './core' }, { path: './ui' }] }));
  write('ui/status/view.ts', "export { hash } from '../../core/hash.js';");
  write('ui/status/main.ts', "import { hash } from './view.js'; alert(hash);");
  build();
  write('core/hash.ts', 'export const hash: number = 7;');
  build();
  expect(readFileSync(inRoot('dist/ui/status/main.js'), 'utf8')).toContain('hash = 7');
  expect(isStale(root)).toBe(false);
});

it.each([
  ['an output file is deleted', () => rmSync(inRoot('dist/core/hash.js'))],
  ['the compiler options change', () => write('core/tsconfig.json', '{}')],
])('the build output is considered stale after %s', (_title, change) => {
  change();
  expect(isStale(root)).toBe(true);
});

it('the incremental build changes nothing until a concurrent build has finished', async () => {
  write('dist/.building', String(process.pid));
  rmSync(inRoot('core/ring.ts'));
  const child = spawn(process.execPath, buildArguments());
  const exited = once(child, 'exit');
  await once(child.stdout, 'data');
  const hasWaited = existsSync(inRoot('dist/core/ring.js'));
  rmSync(inRoot('dist/.building'));
  expect(await exited).toEqual([0, null]);
  expect([hasWaited, existsSync(inRoot('dist/core/ring.js'))]).toEqual([true, false]);
});

it('the incremental build replaces the truncated output of an interrupted build', () => {
  write('dist/.building', String(spawnSync(process.execPath, ['--version']).pid));
  write('dist/core/ring.js', 'export con');
  expect(isStale(root)).toBe(true);
  build();
  expect(readFileSync(inRoot('dist/core/ring.js'), 'utf8')).toContain('ring = 2');
  expect(isStale(root)).toBe(false);
});

it('the incremental build reports a syntax error with its location, and does not mark the output as up to date', () => {
  write('core/hash.ts', 'export const = ;');
  expect(build).toThrow(/core\/hash\.ts:1/);
  expect(isStale(root)).toBe(true);
});

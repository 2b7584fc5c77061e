/** Builds the oldest supported release from the Git history, for tests of upgrades and rollbacks. */
import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { baselineRevision } from './optional-dependencies.js';

const root = path.resolve(import.meta.dirname, '../../..');

/** Compiles the baseline's worker and controller in an empty directory, and returns the output directory. */
export function buildBaseline(directory: string): string {
  const archive = path.join(directory, 'source.tar');
  execFileSync('git', ['archive', '--output', archive, baselineRevision], { cwd: root });
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  symlinkSync(path.join(root, 'node_modules'), path.join(directory, 'node_modules'));
  const entryPoints = ['core', 'platform', 'node', 'operator'].map((name) => `${name}/**/*.ts`);
  const output = { outdir: 'dist', outbase: '.', format: 'esm', target: 'es2023' } as const;
  buildSync({ absWorkingDir: directory, entryPoints, tsconfig: 'tsconfig.base.json', ...output });
  return path.join(directory, 'dist');
}

/** @level gate */
import { accessSync, constants, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { exitCodes } from '../../../cli/exit-codes.js';

const root = path.resolve(import.meta.dirname, '../../../..');

it('the CLI reference lists the exit codes verbatim', () => {
  const page = readFileSync(path.join(root, 'docs/reference/cli.md'), 'utf8');
  const rows = [...page.matchAll(/^\| (\d+) \| (.+) \|$/gm)].map(([, code, meaning]) => [
    Number(code),
    meaning,
  ]);
  expect(rows).toEqual(Object.values(exitCodes).map(({ code, meaning }) => [code, meaning]));
});

it('the bin entries of the package are executable', () => {
  const { bin } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')) as {
    bin: Record<string, string>;
  };
  // kubectl discovers its plugin and completion helper by name.
  expect(Object.keys(bin).sort()).toEqual(['kubectl-kvorum', 'kubectl_complete-kvorum', 'kvorum']);
  for (const file of Object.values(bin).map((name) => path.join(root, name))) {
    expect(() => accessSync(file, constants.X_OK)).not.toThrow();
    expect(readFileSync(file, 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/);
  }
});

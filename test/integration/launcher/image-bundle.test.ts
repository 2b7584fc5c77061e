/** @level gate */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from '@jest/globals';

const root = path.resolve(import.meta.dirname, '../../../..');
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-bundle-'));

afterAll(() => rmSync(directory, { recursive: true, force: true }));

function runNode(script: string): string {
  return execFileSync(process.execPath, [script], { cwd: directory, encoding: 'utf8' }).trim();
}

it('the bundled code of the container image resolves named, default and namespace imports without node_modules', () => {
  const program = [
    'import { Cron } from "croner";',
    'import pino from "pino";',
    'import * as z from "zod";',
    // The compiler leaves empty braces where an import named only types.
    'import express, {} from "express";',
    'import {\n  Option as Flag\n} from "commander";',
    'console.log([Cron, pino, z.strictObject, express, Flag].every((value) => typeof value === "function"));',
  ];
  mkdirSync(path.join(directory, 'dist/node'), { recursive: true });
  writeFileSync(path.join(directory, 'package.json'), '{ "type": "module" }');
  writeFileSync(path.join(directory, 'dist/node/main.js'), program.join('\n'));
  symlinkSync(path.join(root, 'node_modules'), path.join(directory, 'node_modules'));

  runNode(path.join(root, 'tools/scripts/bundle-packages.mjs'));
  unlinkSync(path.join(directory, 'node_modules'));

  expect(runNode('dist/node/main.js')).toBe('true');
}, 60_000);

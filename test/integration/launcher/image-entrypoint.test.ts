/** @level gate */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';

const script = path.resolve(import.meta.dirname, '../../../../cli/local/image-entrypoint.sh');
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-entrypoint-'));

beforeAll(() => {
  for (const name of ['kvorum', 'node']) {
    const program = path.join(directory, name);
    writeFileSync(program, `#!/bin/sh\necho "${name} $* [$KVORUM_HOST $KVORUM_DATA_DIR]"\n`);
    chmodSync(program, 0o755);
  }
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

function printed(args: string[], environment: Record<string, string> = {}): string {
  const env = { PATH: `${directory}:/usr/bin:/bin`, ...environment };
  return spawnSync('sh', [script, ...args], { env, encoding: 'utf8' }).stdout.trim();
}

it('the container image starts a cluster that listens on all interfaces', () => {
  expect(printed(['start', '--workers', '3'])).toBe('kvorum start --workers 3 [0.0.0.0 /data]');
  expect(printed(['kvorum', 'start'], { KVORUM_DATA_DIR: '/disk' })).toBe('kvorum start [0.0.0.0 /disk]');
});

it('the container image runs kvorum subcommands, and runs any other executable as given', () => {
  expect(printed(['rm', 'greeting'])).toBe('kvorum rm greeting [ ]');
  expect(printed(['--help'])).toBe('kvorum --help [ ]');
  expect(printed(['node', 'dist/node/main.js'])).toBe('node dist/node/main.js [ ]');
});

/**
 * Checks that the linter rejects layering violations: end to end with the real configuration for `core`, and
 * case by case for the rule itself.
 *
 * @level full
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, it } from '@jest/globals';

const root = path.resolve(import.meta.dirname, '../../../..');

interface LintResult {
  readonly messages: readonly { readonly ruleId: string | null; readonly message: string }[];
}

function lint(filePath: string, text: string): LintResult['messages'] {
  const eslint = path.join(root, 'node_modules/eslint/bin/eslint.js');
  const run = spawnSync(
    process.execPath,
    [eslint, '--stdin', '--stdin-filename', filePath, '--format', 'json'],
    { cwd: root, input: text, encoding: 'utf8' },
  );
  const results = JSON.parse(run.stdout) as LintResult[];
  return results.flatMap((result) => result.messages);
}

describe('the configured linter', () => {
  it('forbids imports of packages, Node.js modules and other layers in core/, as well as Date.now and Math.random', () => {
    const messages = lint(
      'core/assert.ts',
      [
        `import { readFileSync } from 'node:fs';`,
        `import { parse } from 'yaml';`,
        `export { start } from '../node/main.js';`,
        `export const values = [readFileSync, parse, Math.random(), Date.now()];`,
      ].join('\n'),
    );
    const count = (ruleId: string) => messages.filter((message) => message.ruleId === ruleId).length;
    expect(count('kvorum/layering')).toBe(3);
    expect(count('no-restricted-properties')).toBe(2);
  }, 120_000);
});

describe('the layering rule', () => {
  let findLayeringViolation: (filePath: string, specifier: string) => string | undefined;

  beforeAll(async () => {
    const url = pathToFileURL(path.join(root, 'tools/scripts/lint/layering.mjs')).href;
    ({ findLayeringViolation } = (await import(url)) as {
      findLayeringViolation: typeof findLayeringViolation;
    });
  });

  it.each([
    ['core/ring/placement.ts', 'fast-check'],
    ['core/ring/placement.ts', 'node:crypto'],
    ['core/ring/placement.ts', '../../platform/time/clock.js'],
    ['platform/time/clock.ts', '../../node/main.js'],
    ['platform/logger.ts', '../client/src/connect.js'],
    ['node/worker.ts', '../operator/main.js'],
    ['operator/control-loop.ts', '../node/config.js'],
    ['client/index.ts', '../node/api/router.js'],
    ['client/index.ts', '../core/errors.js'],
    ['client/index.ts', 'undici'],
    ['cli/main.ts', '../node/main.js'],
    ['backup/index.ts', '../node/storage/storage-error.js'],
    ['operator/main.ts', '../backup/index.js'],
    ['node/rest/router.ts', '../../test/support/cluster.js'],
    ['node/worker.ts', './storage/sqlite-storage.js'],
    ['node/worker.ts', './peers/tcp-peers.js'],
    ['operator/control-loop.ts', './local/local-ring-store.js'],
    ['operator/control-loop.ts', './kubernetes/ring-store.js'],
    ['node/main.ts', 'fs'],
  ])('rejects %s importing %s', (importer, specifier) => {
    expect(findLayeringViolation(importer, specifier)).toEqual(expect.any(String));
  });

  it.each([
    ['core/ring/placement.ts', '../assert.js'],
    ['core/ring/placement.ts', './hash.js'],
    ['platform/time/clock.ts', '../../core/assert.js'],
    ['platform/time/clock.ts', 'node:timers'],
    ['node/worker.ts', '../core/replication/state/replica.js'],
    ['node/worker.ts', './storage/storage.js'],
    ['cli/commands/restore.ts', '../../backup/index.js'],
    ['node/storage/sqlite-storage.ts', './sqlite-log.js'],
    ['node/main.ts', './storage/sqlite-storage.js'],
    ['operator/main.ts', './kubernetes/ring-store.js'],
    ['operator/kubernetes/ring-store.ts', './client.js'],
    ['test/unit/node/storage.test.ts', '../../../node/storage/sqlite-storage.js'],
  ])('allows %s importing %s', (importer, specifier) => {
    expect(findLayeringViolation(importer, specifier)).toBeUndefined();
  });
});

describe('the style check', () => {
  let checkFileStyle: (file: string, text: string) => string[];

  beforeAll(async () => {
    const url = pathToFileURL(path.join(root, 'tools/scripts/lint/style.mjs')).href;
    ({ checkFileStyle } = (await import(url)) as { checkFileStyle: typeof checkFileStyle });
  });

  it.each([
    ['core/hashRing.ts', '// Role.\n'],
    ['core/ring-utils.ts', '// Role.\n'],
    ['core/manager/ring.ts', '// Role.\n'],
    ['core/ring.ts', 'export const ring = 1;\n'],
    ['core/ring.ts', `// Role.\n// ${['TO', 'DO'].join('')}: later\n`],
    ['test/ring.test.ts', `// Role.\nit.${['sk', 'ip'].join('')}('x', () => undefined);\n`],
  ])('rejects %s containing %j', (file, text) => {
    expect(checkFileStyle(file, text)).toHaveLength(1);
  });

  it('accepts a file that violates no style rule', () => {
    expect(checkFileStyle('core/hash-ring.ts', '/** Role. */\nexport const ring = 1;\n')).toEqual([]);
  });
});

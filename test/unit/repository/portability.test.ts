/**
 * Tests that the scripts work without Git, and reject native Windows.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { loadScript, repositoryFiles } from '../../support/scripts.js';

describe('a source tree that is not a Git repository', () => {
  let root = '';
  beforeAll(() => {
    root = mkdtempSync(path.join(tmpdir(), 'kvorum-archive-'));
    const files = {
      '.git/config': '',
      '.gitignore': 'dist/\n/data/\n*.log\n',
      'README.md': '[link](missing.md)',
      'data/ignored.ts': '',
      'src/.gitignore': '/local.ts\n!kept.log\n',
      'src/data/listed.ts': '',
      'src/dist/ignored.ts': '',
      'src/ignored.log': '',
      'src/kept.log': '',
      'src/local.ts': '',
    };
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
      writeFileSync(path.join(root, name), text);
    }
    symlinkSync('../README.md', path.join(root, 'src/link.md'));
  });
  afterAll(() => rmSync(root, { recursive: true }));

  it('is listed according to its .gitignore files', () => {
    expect(repositoryFiles(root)).toEqual([
      '.gitignore',
      'README.md',
      'src/.gitignore',
      'src/data/listed.ts',
      'src/kept.log',
    ]);
  });

  it.each([
    ['style', 'checkStyle', 'src/data/listed.ts:1: missing header comment'],
    ['documents', 'checkDocuments', 'README.md:1: (missing.md) leads nowhere'],
  ])('is covered by the %s check', (script, name, problem) => {
    const checks = loadScript(`lint/${script}.mjs`) as Record<string, (root: string) => string[]>;
    expect(checks[name]?.(root)).toEqual([problem]);
  });
});

describe('on native Windows', () => {
  const entryScripts = new Set(
    readFileSync('package.json', 'utf8').match(/(?<="(node )?)tools\/scripts\/[\w-]+\.mjs/g),
  );
  const asWindows = 'data:text/javascript,Object.defineProperty(process, "platform", { value: "win32" })';

  it.each([...entryScripts])('%s fails with a message that names WSL 2', (script) => {
    const { status, stderr } = spawnSync(process.execPath, ['--import', asWindows, script, '--help'], {
      encoding: 'utf8',
    });
    expect(stderr).toMatch(/^kvorum: .*WSL 2.*\n$/);
    expect(status).toBeGreaterThan(0);
  });

  it('Git is configured to keep LF line endings', () => {
    expect(readFileSync('.gitattributes', 'utf8').split('\n')).toContain('* text=auto eol=lf');
  });
});

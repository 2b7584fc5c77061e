/**
 * Tests the documentation linter of `npm run check`, which reports broken links and commands that cannot be
 * pasted into a shell.
 *
 * @level gate
 */
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { loadScript } from '../../support/scripts.js';

interface DocumentsLint {
  checkDocument: (root: string, file: string, text: string) => string[];
}

const root = path.resolve(import.meta.dirname, '../../../..');
const { checkDocument } = loadScript('lint/documents.mjs') as DocumentsLint;

const faultsOf = (...lines: string[]) => checkDocument(root, 'docs/README.md', lines.join('\n'));
const faultsOfCommands = (...lines: string[]) => faultsOf('```sh', ...lines, '```');

describe('links in the documentation', () => {
  it('are accepted if their file and heading exist', () => {
    expect(
      faultsOf(
        '# What it does, and `how`',
        '[a](architecture.md#read-path) [b](#what-it-does-and-how) [c](https://x.example/none) `core/ring`',
        '```',
        '[in a block](nowhere.md)',
        '```',
      ),
    ).toEqual([]);
  });

  it.each(['[a](nowhere.md)', '[a](architecture.md#nowhere)', '[a](#nowhere)', '`core/nowhere.ts`'])(
    'are reported if they are broken: %s',
    (text) => {
      expect(faultsOf('# Page', '', text)).toEqual([expect.stringContaining('docs/README.md:3: ')]);
    },
  );
});

describe('commands in the documentation', () => {
  it('are checked for errors in inline code as well as in code blocks', () => {
    expect(faultsOf('Type `curl localhost:7401/v1/kv?key=a`.')).toEqual([expect.stringContaining('this ?')]);
  });

  it.each([
    `curl 'localhost:7401/v1/kv?key=a'`,
    `curl -s "localhost/$(date +%F)?since=$since" | sed 's/.*"a":"\\([^"]*\\)".*/\\1/'`,
    `kubectl get kv -o jsonpath='{.status.conditions[?(@.type=="Secured")].message}'`,
    'kill $(cat kvorum.pid) && [ -f a ] || echo no#comment ${name#a}',
    'kubectl apply -f - <<END\n# a comment for YAML: [a, b] ?\nEND\necho done',
    'case $? in\n  1) value=blue ;; # a script for a file\n  *) exit 1 ;;\nesac',
  ])('are accepted if they can be pasted: %s', (commands) => {
    expect(faultsOfCommands(commands)).toEqual([]);
  });

  it.each([
    ['curl localhost:7401/v1/kv/a    # 412', 'comment'],
    ['# first', 'comment'],
    ['curl localhost:7401/v1/kv?key=a', 'treats this ?'],
    ['ls *.kept-1', 'treats this *'],
    ['curl [::1]:7401/', 'treats this ['],
    ['echo "it works!now"', 'history expansion'],
    ['helm install kv charts/kvorum …', 'cannot be pasted'],
  ])('are reported if a shell would misinterpret them: %s', (command, fault) => {
    expect(faultsOfCommands('echo first', command)).toEqual([expect.stringContaining(fault)]);
    expect(faultsOf('1. ```sh', `   ${command}`, '   ```')).toEqual([
      expect.stringMatching(/^docs.README.md:2: /),
    ]);
  });
});

// Finds the Jest test files and their levels. A file declares its level in its header, with a line such as
// `@level gate`. docs/internals/testing.md describes the levels.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

export const levels = ['default', 'gate', 'full', 'nightly'];

/**
 * Returns `{ file, level, isExclusive }` for each test file. An exclusive file needs the whole CPU to meet the
 * timeouts of the product, so no other test may run at the same time.
 *
 * @throws Error if a level is unknown, or if a test that starts processes declares none.
 */
export function findTests(root) {
  return globSync('test/**/*.test.ts', { cwd: root })
    .sort()
    .map((file) => {
      const text = readFileSync(path.join(root, file), 'utf8');
      const implied = file.startsWith('test/system/') ? undefined : 'default';
      const level = /^(?:\/\*\*| \*) @level (\S*)/m.exec(text)?.[1] ?? implied;
      if (!levels.includes(level))
        throw new Error(`${file} needs a header line "@level ${levels.join('|')}"`);
      return { file, level, isExclusive: /^ \* @exclusive$/m.test(text) };
    });
}

/**
 * Checks that docs/internals/data-deletion.md lists every source file that deletes or renames persistent
 * data, and that everything it lists exists.
 *
 * @level gate
 */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { safetyRules } from '../../../core/safety-rules.js';

const root = path.resolve(import.meta.dirname, '../../../..');
const page = readFileSync(path.join(root, 'docs/internals/data-deletion.md'), 'utf8');
const sources = ['core', 'backup', 'node', 'operator', 'cli/local', 'platform'].flatMap((directory) =>
  readdirSync(path.join(root, directory), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => path.join(directory, name)),
);
const calls = /\b(rm|rmSync|unlink|unlinkSync|rename|renameSync|truncate|truncateSync)\(/;
const deletion = new RegExp(`${calls.source}|DELETE FROM|DROP TABLE|method: 'DELETE'`);

function quoted(pattern: RegExp): string[] {
  return [...page.matchAll(pattern)].map(([, name = '']) => name);
}

it('the data deletion document lists every source file that deletes data', () => {
  const named = new Set(quoted(/`([\w/-]+\.ts)`/g).map((name) => path.basename(name)));
  const deleting = sources.filter((name) => deletion.test(readFileSync(path.join(root, name), 'utf8')));
  expect(deleting.length).toBeGreaterThan(10);
  expect(deleting.filter((name) => !named.has(path.basename(name)))).toEqual([]);
});

it('the data deletion document mentions only existing files and safety rules', () => {
  const isPresent = (name: string) =>
    sources.some((source) => source === name || source.endsWith(`/${name}`));
  expect(quoted(/`([\w/-]+\.ts)`/g).filter((name) => !isPresent(name))).toEqual([]);
  const rules = quoted(/`([a-z]+(?:-[a-z]+)+)`/g);
  expect(rules.filter((name) => !(name in safetyRules))).toEqual([]);
});

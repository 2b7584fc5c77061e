/**
 * Tests which grants are in effect, and which problem is reported, after each kind of edit to the access
 * policy file.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { watchPolicyFile, type PolicyFileState } from '../../../platform/access/policy-file-watcher.js';

const subjects = `\n    - tokenSha256: ${'ab'.repeat(32)}`;
const rules = ` [{keys: ['*'], verbs: [read]}]`;

function document(name: string, changed: { subjects?: string; rules?: string } = {}): string {
  const spec = { subjects, rules, ...changed };
  const head = `---\napiVersion: kvorum.dev/v1alpha1\nkind: KvorumAccess\nmetadata: {name: ${name}}\n`;
  return `${head}spec:\n  subjects:${spec.subjects}\n  rules:${spec.rules}\n`;
}

const [admin, app] = [document('admin'), document('app')];
const invalid = { rules: ' [{keys: [a], verbs: [peek]}]' };
let file: string;
let stop: () => void;
let changed: (state: PolicyFileState) => void = () => undefined;

beforeEach(() => {
  file = path.join(mkdtempSync(path.join(tmpdir(), 'kvorum-access-file-')), 'access.yaml');
  writeFileSync(file, admin + app);
  stop = watchPolicyFile(file, (state) => changed(state), 2);
});
afterEach(() => {
  stop();
  rmSync(path.dirname(file), { recursive: true });
});

/** Returns the names of the documents that grant anything after the edit, and the reported problem. */
async function after(edit: string | (() => void)): Promise<[string[], string]> {
  const next = new Promise<PolicyFileState>((resolve) => (changed = resolve));
  rmSync(file, { recursive: true, force: true });
  if (typeof edit === 'string') writeFileSync(file, edit);
  else edit();
  const { grants, problem } = await next;
  const effective = grants.filter((grant) => grant.subjects.length > 0 && grant.rules.length > 0);
  return [effective.map(({ name }) => name).sort(), problem];
}

it.each([
  ['an empty list of subjects', { subjects: ' []' }],
  ['deleting the line of the last subject', { subjects: '' }],
  ['an empty list of rules', { rules: ' []' }],
  ['an empty list of keys', { rules: ' [{keys: [], verbs: [read]}]' }],
  ['an empty list of verbs', { rules: ' [{keys: [a], verbs: []}]' }],
])('in the access policy file, %s revokes the grant without reporting an error', async (_title, change) => {
  expect(await after(admin + document('app', change))).toEqual([['admin'], '']);
});

it.each<[string, string | (() => void), string[], string]>([
  ['an empty file revokes everything', '', [], 'no KvorumAccess document'],
  ['a file of comments revokes everything', '# nothing\n', [], 'no KvorumAccess document'],
  ['a deleted file revokes everything', () => undefined, [], 'ENOENT'],
  ['an unreadable file changes nothing', () => mkdirSync(file), ['admin', 'app'], 'EISDIR'],
  ['an oversized file changes nothing', '#'.repeat(2 ** 20 + 1), ['admin', 'app'], '1 MiB'],
  ['an invalid document keeps its last version', admin + document('app', invalid), ['admin', 'app'], 'peek'],
  ['a new invalid document grants nothing', admin + app + document('new', invalid), ['admin', 'app'], 'peek'],
  [
    'an invalid document does not block the removal of another',
    document('admin', invalid),
    ['admin'],
    'peek',
  ],
  [
    'a syntax error does not block a revocation in another document',
    `${document('app', { subjects: ' []' })}---\nkind: [`,
    ['admin'],
    'document 2',
  ],
  ['an unresolved alias changes nothing', 'kind: *missing', ['admin', 'app'], 'alias'],
  [
    'a cyclic alias changes nothing',
    document('app', { rules: ' &a [{verbs: *a}]' }) + admin,
    ['admin', 'app'],
    'verbs',
  ],
])('%s, and is reported until it is corrected', async (_title, edit, names, problem) => {
  expect(await after(edit)).toEqual([names, expect.stringContaining(problem)]);
  expect(await after(admin + app)).toEqual([['admin', 'app'], '']);
});

it('the policy file watcher does not reinstate a revoked grant when the file becomes invalid', async () => {
  await after(admin);
  expect(await after('kind: [')).toEqual([['admin'], expect.stringContaining('Flow sequence')]);
});

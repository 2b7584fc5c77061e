/**
 * Tests the release script with the real Changesets CLI, on a copy of the files that it changes.
 *
 * @level full
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { loadScript } from '../../support/scripts.js';

const { releaseNotes } = loadScript('release/notes.mjs') as {
  releaseNotes: (root: string, version: string) => string | undefined;
};
const { checkVersions, versionOf } = loadScript('release/versions.mjs') as {
  checkVersions: (root: string) => string[];
  versionOf: (root: string) => string;
};
const { packagesAreCurrent } = loadScript('bootstrap/install.mjs') as {
  packagesAreCurrent: (root: string) => boolean;
};

const root = path.resolve(import.meta.dirname, '../../../..');
const releaseFiles = [
  ...['package.json', 'package-lock.json', 'client/package.json', 'cli/package.json'],
  ...['CHANGELOG.md', 'cli/CHANGELOG.md', '.changeset', 'tools/scripts'],
  ...[
    'charts/kvorum/Chart.yaml',
    'docs/how-to/install-on-kubernetes.md',
    'client/examples/config-reload/pod.yaml',
  ],
];
const [major = 0, minor = 0, patch = 0] = versionOf(root).split('.').map(Number);
let clone = '';

beforeEach(() => {
  clone = mkdtempSync(path.join(tmpdir(), 'kvorum-release-'));
  for (const file of releaseFiles) {
    mkdirSync(path.dirname(path.join(clone, file)), { recursive: true });
    cpSync(path.join(root, file), path.join(clone, file), { recursive: true, verbatimSymlinks: true });
  }
  symlinkSync(path.join(root, 'node_modules'), path.join(clone, 'node_modules'));
});
afterEach(() => rmSync(clone, { recursive: true, force: true }));

function prepare(): void {
  execFileSync(process.execPath, ['tools/scripts/release.mjs', '--prepare'], { cwd: clone, stdio: 'pipe' });
}

function replaceChangesets(changesets: Record<string, string>): void {
  const directory = path.join(clone, '.changeset');
  for (const name of readdirSync(directory)) if (name.endsWith('.md')) rmSync(path.join(directory, name));
  for (const [name, text] of Object.entries(changesets)) writeFileSync(path.join(directory, name), text);
}

it('the repository has the same release version in every file', () => {
  expect(checkVersions(root)).toEqual([]);
});

it('the release check reports a file with a different version', () => {
  writeFileSync(path.join(clone, 'client/package.json'), '{\n  "version": "0.0.1"\n}\n');
  expect(checkVersions(clone)).toEqual([`client/package.json: 0.0.1 instead of ${versionOf(root)}`]);
});

it.each([
  ['patch', `${major}.${minor}.${patch + 1}`],
  ['minor', `${major}.${minor + 1}.0`],
])('the release script applies a %s changeset to every version and to the changelog', (bump, version) => {
  replaceChangesets({ 'a.md': `---\nkvorum: ${bump}\n---\n\nAdd queues.\n` });
  prepare();
  expect(versionOf(clone)).toBe(version);
  expect(checkVersions(clone)).toEqual([]);
  expect(releaseNotes(clone, version)).toContain('- Add queues.');
  expect(releaseNotes(clone, versionOf(root))).toBeDefined();
  expect(readdirSync(path.join(clone, '.changeset'))).toEqual(['config.json']);
  expect(readdirSync(path.join(clone, 'client'))).not.toContain('CHANGELOG.md');
});

it('a new version does not cause the packages to be reinstalled', () => {
  replaceChangesets({ 'a.md': '---\nkvorum: minor\n---\n\nAdd queues.\n' });
  prepare();
  expect(packagesAreCurrent(clone)).toBe(true);
});

it('the pending changesets of the repository do not raise the major version', () => {
  writeFileSync(path.join(clone, '.changeset/extra.md'), '---\nkvorum: patch\n---\n\nFix a bug.\n');
  prepare();
  expect(versionOf(clone)).toMatch(new RegExp(`^${major}\\.`));
});

it.each([
  ['a malformed changeset', { 'odd.md': 'Queues.\n' }],
  ['no changeset', {}],
])('the release script fails and changes nothing with %s', (_title, changesets) => {
  replaceChangesets(changesets);
  expect(prepare).toThrow(/changeset/i);
  expect(readFileSync(path.join(clone, 'cli/package.json'))).toEqual(
    readFileSync(path.join(root, 'cli/package.json')),
  );
});

it('the release script rejects an output directory that contains files, and keeps them', () => {
  const directory = path.join(clone, 'downloads');
  mkdirSync(directory);
  writeFileSync(path.join(directory, 'notes.txt'), 'unrelated');
  const command = [path.join(root, 'tools/scripts/release.mjs'), '--dry-run', '--into', directory];
  // Without a PATH, the script cannot start an image build if it accepts the directory.
  const { status, stderr } = spawnSync(process.execPath, command, { env: { PATH: '' }, encoding: 'utf8' });
  expect(readdirSync(directory)).toEqual(['notes.txt']);
  expect([status, stderr]).toEqual([1, expect.stringContaining(`${directory} is not empty`)]);
});

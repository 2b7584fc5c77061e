// Keeps the version number consistent across all files that contain it.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const inPackage = /^ {2}"version": "(.+)"/gm;
const inExample = /registry\.example\/kvorum:(\d[\w.-]*)/g;

/** Files that contain the version, each with a pattern that captures it in its first group. */
const locations = [
  ['package.json', inPackage],
  ['cli/package.json', inPackage],
  ['client/package.json', inPackage],
  ['package-lock.json', inPackage],
  ['package-lock.json', /^ {4}"(?:cli|client)?": \{\n(?: {6}.*\n)*? {6}"version": "(.+)"/gm],
  ['charts/kvorum/Chart.yaml', /^(?:version|appVersion): (.+)$/gm],
  ['docs/how-to/install-on-kubernetes.md', inExample],
  ['docs/how-to/install-on-kubernetes.md', /^ {4}version: (.+)$/gm],
  ['client/examples/config-reload/pod.yaml', /image: kvorum:(.+)/g],
];

export function versionOf(root) {
  return JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')).version;
}

/** Returns one message for each location whose version is missing or differs from package.json. */
export function checkVersions(root) {
  const version = versionOf(root);
  return locations.flatMap(([file, pattern]) => {
    const found = [...readFileSync(path.join(root, file), 'utf8').matchAll(pattern)].map(([, text]) => text);
    if (found.length === 0) return [`${file}: there is no version`];
    return found.filter((text) => text !== version).map((text) => `${file}: ${text} instead of ${version}`);
  });
}

/**
 * Returns a message if this version has no backup fixture. Later versions are tested for compatibility with
 * it.
 */
export function checkBackupFixture(root) {
  const sample = `test/fixtures/backup-${versionOf(root)}.tar.gz`;
  return existsSync(path.join(root, sample))
    ? []
    : [`${sample} is missing: node test/fixtures/make-backup.mjs .`];
}

export function setVersion(root, version) {
  for (const [name, pattern] of locations) {
    const file = path.join(root, name);
    const text = readFileSync(file, 'utf8');
    // The version is at the end of the match, apart from an optional closing quote.
    const next = text.replaceAll(pattern, (found, before) => {
      const at = found.lastIndexOf(before);
      return found.slice(0, at) + version + found.slice(at + before.length);
    });
    writeFileSync(file, next);
  }
}

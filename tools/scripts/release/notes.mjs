// Reads release notes. Changesets writes them: see .changeset/README.md.
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';

/** Returns the file names of the changesets that no release includes yet. */
export function pendingChangesets(root) {
  return readdirSync(path.join(root, '.changeset')).filter(
    (name) => name.endsWith('.md') && name !== 'README.md',
  );
}

/** Returns the changelog section of a release without its heading, or undefined if there is none. */
export function releaseNotes(root, version) {
  const heading = `## ${version}\n`;
  return readFileSync(path.join(root, 'CHANGELOG.md'), 'utf8')
    .split(/^(?=## )/m)
    .find((section) => section.startsWith(heading))
    ?.slice(heading.length)
    .trim();
}

// Derives the image tag from a hash of the build context. Rerunning kind:up is therefore a no-op if the
// sources are unchanged, and a rolling upgrade otherwise.
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';

/** Returns a tag that hashes the Dockerfile and the files that .dockerignore includes. */
export function imageTag(root) {
  const hash = createHash('sha256');
  const lines = readFileSync(path.join(root, '.dockerignore'), 'utf8').split('\n');
  const add = (name) => {
    // Build output is excluded, so that compiling the client does not cause an upgrade.
    if (lines.includes(name) || name.endsWith('.tsbuildinfo') || name.endsWith('/node_modules')) return;
    const file = path.join(root, name);
    if (!statSync(file).isDirectory()) hash.update(`${name}\0`).update(readFileSync(file));
    else for (const entry of readdirSync(file).sort()) add(`${name}/${entry}`);
  };
  const included = lines.filter((line) => line.startsWith('!')).map((line) => line.slice(1));
  for (const name of ['Dockerfile', ...included].sort()) add(name);
  return `dev-${hash.digest('hex').slice(0, 12)}`;
}

/** Loads the repository's JavaScript tooling into tests. */
import { createRequire } from 'node:module';
import path from 'node:path';

/** Returns the exports of a module, given by its path under tools/scripts/. The modules have no type declarations. */
export function loadScript(name: string): unknown {
  return createRequire(import.meta.url)(path.resolve(import.meta.dirname, '../../../tools/scripts', name));
}

/** Returns the relative paths of the files under `root` that no `.gitignore` excludes. */
export function repositoryFiles(root: string): string[] {
  const script = loadScript('lint/repository-files.mjs') as { repositoryFiles: typeof repositoryFiles };
  return script.repositoryFiles(root);
}

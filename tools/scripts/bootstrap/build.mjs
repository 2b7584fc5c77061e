// Transpiles the TypeScript sources to dist/ with esbuild, one output file per source file. The build does
// not check types; `npm run check` does.
import { existsSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isBuildUnfinished, withBuildLock } from './build-lock.mjs';
import { buildClientPackage, clientPackageIsStale } from './client-package.mjs';

/** A change to one of these files invalidates every output file. */
const configurationFiles = ['tsconfig.base.json', 'package-lock.json'];
/** Jest runs test files from their sources, and declarations contain no code. */
const sourceFile = /(?<!\.test|\.d)\.tsx?$/;
/** The modification time of this file is the start of the last successful build. */
const stampFile = 'dist/.built';

/** Returns whether the output is incomplete, or a source file was added, changed or removed since it was built. */
export function isStale(root) {
  const { changed, orphans } = planBuild(root);
  return changed.length > 0 || orphans.length > 0 || clientPackageIsStale(root) || isBuildUnfinished(root);
}

/**
 * Updates dist/ and the client package. Only changed source files are transpiled, except after an interrupted
 * build. Waits if another process is building.
 *
 * @param root - The root directory of the repository.
 * @throws Error with the compiler's messages if a source file has a syntax error.
 */
export async function buildIfStale(root) {
  if (!isStale(root)) return;
  const invalidate = () => rmSync(path.join(root, stampFile), { force: true });
  await withBuildLock(root, () => buildChanges(root), invalidate);
}

async function buildChanges(root) {
  const startedAt = new Date();
  const { changed, orphans } = planBuild(root);
  const rebuildsClient = [...changed, ...orphans].some((file) => /^(dist\/)?client\/src\//.test(file));
  for (const file of orphans) {
    for (const name of [file, `${file}.map`]) rmSync(path.join(root, name), { force: true });
  }
  await Promise.all([
    changed.length > 0 && transpile(root, changed),
    (rebuildsClient || clientPackageIsStale(root)) && buildClientPackage(root),
  ]);
  if (changed.length === 0) return;
  writeFileSync(path.join(root, stampFile), '');
  utimesSync(path.join(root, stampFile), startedAt, startedAt);
}

async function transpile(root, entryPoints) {
  // Imported late, because this module is loaded before the packages are installed.
  const { build } = await import('esbuild');
  await build({
    absWorkingDir: root,
    entryPoints,
    outdir: 'dist',
    outbase: '.',
    target: 'node26',
    sourcemap: true,
    sourcesContent: false,
    logLevel: 'silent',
  });
}

/** Returns the source files to transpile and the output files whose source no longer exists. */
function planBuild(root) {
  // The change time also advances when a file is renamed or restored with an old modification time.
  const changedAtMs = (file) => statSync(path.join(root, file), { throwIfNoEntry: false })?.ctimeMs ?? 0;
  const builtAtMs = statSync(path.join(root, stampFile), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const { references } = JSON.parse(readFileSync(path.join(root, 'tsconfig.json'), 'utf8'));
  const projects = references.map((reference) => path.posix.normalize(reference.path));
  const configurations = [...configurationFiles, ...projects.map((project) => `${project}/tsconfig.json`)];
  const rebuildsAll = configurations.some((file) => changedAtMs(file) >= builtAtMs);

  // Projects can be nested, so a file can be listed twice.
  const files = new Set(projects.flatMap((project) => listFiles(root, project)));
  const sources = [...files].filter((file) => sourceFile.test(file));
  const outputs = new Set(projects.flatMap((project) => listFiles(root, `dist/${project}`)));
  const outputOf = (source) => `dist/${source.replace(/\.tsx?$/, '.js')}`;
  const expected = new Set(sources.map(outputOf));
  return {
    changed: sources.filter(
      (source) => rebuildsAll || !outputs.has(outputOf(source)) || changedAtMs(source) >= builtAtMs,
    ),
    orphans: [...outputs].filter((file) => file.endsWith('.js') && !expected.has(file)),
  };
}

/** Lists the files below a directory, relative to the root, except build output and installed packages. */
function listFiles(root, directory) {
  if (!existsSync(path.join(root, directory))) return [];
  return readdirSync(path.join(root, directory), { withFileTypes: true }).flatMap((entry) => {
    const name = `${directory}/${entry.name}`;
    if (!entry.isDirectory()) return [name];
    return entry.name === 'dist' || entry.name === 'node_modules' ? [] : listFiles(root, name);
  });
}

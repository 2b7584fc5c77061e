// Transpiles the TypeScript sources to dist/ with esbuild, one output file per source file, and bundles each
// web UI into one file. The build does not check types; `npm run check` does.
import { existsSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isBuildUnfinished, withBuildLock } from './build-lock.mjs';
import { buildClientPackage, clientPackageIsStale } from './client-package.mjs';

/** A change to one of these files invalidates every output file. */
const configurationFiles = ['tsconfig.base.json', 'package-lock.json'];
/** Jest runs test files from their sources, and declarations contain no code. */
const sourceFile = /(?<!\.test|\.d)\.tsx?$/;
/** The entry point of a web UI. The other files in ui/ are only part of the bundles. */
const uiEntryPoint = /^ui\/[^/]+\/main\.ts$/;
const isModule = (source) => !source.startsWith('ui/');
/** The modification time of this file is the start of the last successful build. */
const stampFile = 'dist/.built';
const moduleOptions = { target: 'node26', sourcemap: true, sourcesContent: false };
const bundleOptions = { target: 'es2023', bundle: true, format: 'esm' };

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
  const { changed, orphans, bundles } = planBuild(root);
  const rebuildsClient = [...changed, ...orphans].some((file) => /^(dist\/)?client\/src\//.test(file));
  for (const file of orphans) {
    for (const name of [file, `${file}.map`]) rmSync(path.join(root, name), { force: true });
  }
  await Promise.all([
    changed.length > 0 && compile(root, changed.filter(isModule), moduleOptions),
    changed.length > 0 && compile(root, bundles, bundleOptions),
    (rebuildsClient || clientPackageIsStale(root)) && buildClientPackage(root),
  ]);
  if (changed.length === 0) return;
  writeFileSync(path.join(root, stampFile), '');
  utimesSync(path.join(root, stampFile), startedAt, startedAt);
}

async function compile(root, entryPoints, options) {
  // Imported late, because this module is loaded before the packages are installed.
  const { build } = await import('esbuild');
  await build({
    absWorkingDir: root,
    entryPoints,
    outdir: 'dist',
    outbase: '.',
    logLevel: 'silent',
    ...options,
  });
}

/** Returns the changed source files, the output files whose source no longer exists, and the web UIs' entry points. */
function planBuild(root) {
  // The change time also advances when a file is renamed or restored with an old modification time.
  const changedAtMs = (file) => statSync(path.join(root, file), { throwIfNoEntry: false })?.ctimeMs ?? 0;
  const builtAtMs = statSync(path.join(root, stampFile), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const { references } = JSON.parse(readFileSync(path.join(root, 'tsconfig.json'), 'utf8'));
  // The tests are not among the references, because their types are not checked.
  const projects = [...references.map((reference) => path.posix.normalize(reference.path)), 'test'];
  const configurations = [...configurationFiles, ...projects.map((project) => `${project}/tsconfig.json`)];
  const rebuildsAll = configurations.some((file) => changedAtMs(file) >= builtAtMs);

  // Projects can be nested, so a file can be listed twice.
  const files = new Set(projects.flatMap((project) => listFiles(root, project)));
  const sources = [...files].filter((file) => sourceFile.test(file));
  const outputs = new Set(projects.flatMap((project) => listFiles(root, `dist/${project}`)));
  const outputOf = (source) => `dist/${source.replace(/\.tsx?$/, '.js')}`;
  const bundles = sources.filter((source) => uiEntryPoint.test(source));
  const expected = new Set([...sources.filter(isModule), ...bundles].map(outputOf));
  const isMissing = (output) => expected.has(output) && !outputs.has(output);
  return {
    bundles,
    changed: sources.filter(
      (source) => rebuildsAll || isMissing(outputOf(source)) || changedAtMs(source) >= builtAtMs,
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

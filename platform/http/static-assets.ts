/**
 * Loads the static files of a web UI: the HTML document, its stylesheets and its JavaScript modules. The
 * modules are the compiled sources and a few npm packages. The files are read on the first request, and no
 * other files are served.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';

export interface StaticAssetSource {
  /** URL path of the document, such as `/`. */
  path: string;
  /**
   * URL prefix under which the web UI's scripts, stylesheets and icon are served. It is relative to `path`,
   * the URL of the HTML document.
   */
  directory: string;
  /** File name of the UI's own stylesheet in `ui/static`, loaded in addition to the shared one. */
  style: string;
  /** The entry module, relative to the root of the compiled tree. */
  entryModule: string;
}

export interface StaticAsset {
  contentType: string;
  entityTag: string;
  content: Buffer;
}

const compiledDirectory = path.resolve(import.meta.dirname, '../..');
const staticDirectory = path.resolve(compiledDirectory, '../ui/static');
const packagesDirectory = path.resolve(compiledDirectory, '../node_modules');
/**
 * Maps each npm package that the web UIs import to the ES module file that is served to browsers. The
 * container image includes these files.
 */
export const packageFiles = new Map([
  ['preact', 'preact/dist/preact.mjs'],
  ['preact/hooks', 'preact/hooks/dist/hooks.mjs'],
  ['preact/jsx-runtime', 'preact/jsx-runtime/dist/jsxRuntime.mjs'],
  ['@preact/signals', '@preact/signals/dist/signals.mjs'],
  ['@preact/signals-core', '@preact/signals-core/dist/signals-core.mjs'],
]);
const packageModules = new Map([...packageFiles].map(([name, file]) => [packageModulePath(name), file]));
const sharedStyle = 'base.css';
const icon = 'icon.svg';
/** Placeholder in the shared HTML document for the tags that load a UI's files. */
const filesPlaceholder = '<!-- files -->';
const importedName = /(?<=(?:^|[\s;}])(?:import|from)\s*['"])[^'"\n]+(?=['"])/g;
const sourceMapLine = /\/\/# sourceMappingURL=\S*\s*$/;
const maxModules = 200;

/** Returns the UI's files by absolute URL path. */
export function loadStaticAssets({ path: at, directory, style, entryModule }: StaticAssetSource) {
  const files = new Map<string, StaticAsset>();
  const add = (name: string, type: string, text: string) =>
    files.set(`${at}${directory}${name}`, toAsset(type, text));
  const modules = readModules(entryModule);
  for (const [name, text] of modules) add(name, 'text/javascript', text);
  for (const name of [sharedStyle, style]) add(name, 'text/css', readStatic(name));
  add(icon, 'image/svg+xml', readStatic(icon));
  const tags = [
    `<link rel="icon" href="${directory}${icon}" type="image/svg+xml" />`,
    ...[sharedStyle, style].map((name) => `<link rel="stylesheet" href="${directory}${name}" />`),
    // Preload the modules, so that the browser fetches them concurrently.
    ...[...modules.keys()].map((name) => `<link rel="modulepreload" href="${directory}${name}" />`),
    `<script type="module" src="${directory}${entryModule}"></script>`,
  ];
  files.set(at, toAsset('text/html', readStatic('page.html').replace(filesPlaceholder, tags.join('\n    '))));
  return files;
}

/** Reads the entry module and its transitive imports, rewriting package imports to relative paths. */
function readModules(entryModule: string): Map<string, string> {
  const modules = new Map<string, string>();
  const pending = [entryModule];
  for (let name = pending.shift(); name !== undefined; name = pending.shift()) {
    if (modules.has(name)) continue;
    if (modules.size >= maxModules || name.startsWith('..'))
      throw new Error(
        `cannot serve module ${name}: it is outside the compiled tree, or there are too many modules`,
      );
    const directory = path.posix.dirname(name);
    const text = readModule(name).replace(importedName, (imported) => {
      if (imported.startsWith('.')) {
        pending.push(path.posix.join(directory, imported));
        return imported;
      }
      if (!packageFiles.has(imported)) return imported;
      pending.push(packageModulePath(imported));
      return relative(directory, packageModulePath(imported));
    });
    modules.set(name, text);
  }
  return modules;
}

function readModule(name: string): string {
  const file = packageModules.get(name);
  const location =
    file === undefined ? path.join(compiledDirectory, name) : path.join(packagesDirectory, file);
  return readFileSync(location, 'utf8').replace(sourceMapLine, '');
}

/** Returns the path under which a package is served. */
function packageModulePath(packageName: string): string {
  return `packages/${packageName.replace('@', '').replaceAll('/', '-')}.js`;
}

function relative(directory: string, target: string): string {
  const found = path.posix.relative(directory, target);
  return found.startsWith('.') ? found : `./${found}`;
}

function readStatic(name: string): string {
  return readFileSync(path.join(staticDirectory, name), 'utf8');
}

function toAsset(type: string, text: string): StaticAsset {
  const content = Buffer.from(text);
  const digest = createHash('sha256').update(content).digest('base64url').slice(0, 22);
  return { contentType: `${type}; charset=utf-8`, entityTag: `"${digest}"`, content };
}

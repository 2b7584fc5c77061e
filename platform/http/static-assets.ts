/**
 * Loads the static files of a web UI: the HTML document, its stylesheets, and the modules that it imports,
 * which are the compiled sources and a few packages. They are read on the first request, and no other files
 * are served.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';

export interface StaticAssetSource {
  /** URL path of the document, such as `/`. */
  path: string;
  /** URL prefix of all other files, relative to `path`. */
  folder: string;
  /** File name of the UI's own stylesheet in `ui/static`, loaded in addition to the shared one. */
  style: string;
  /** The entry module, relative to the root of the compiled tree. */
  firstModule: string;
}

export interface StaticAsset {
  contentType: string;
  entityTag: string;
  content: Buffer;
}

const compiledFolder = path.resolve(import.meta.dirname, '../..');
const staticFolder = path.resolve(compiledFolder, '../ui/static');
const packagesFolder = path.resolve(compiledFolder, '../node_modules');
/** The browser build of each package that the UIs import. The container image includes these files. */
const packageFiles = new Map([
  ['preact', 'preact/dist/preact.mjs'],
  ['preact/hooks', 'preact/hooks/dist/hooks.mjs'],
  ['preact/jsx-runtime', 'preact/jsx-runtime/dist/jsxRuntime.mjs'],
  ['@preact/signals', '@preact/signals/dist/signals.mjs'],
  ['@preact/signals-core', '@preact/signals-core/dist/signals-core.mjs'],
]);
const packageModules = new Map([...packageFiles].map(([name, file]) => [moduleOf(name), file]));
const styleOfAll = 'base.css';
const icon = 'icon.svg';
/** Placeholder in the shared HTML document for the tags that load a UI's files. */
const filesMark = '<!-- files -->';
const importedName = /(?<=(?:^|[\s;}])(?:import|from)\s*['"])[^'"\n]+(?=['"])/g;
const sourceMapLine = /\/\/# sourceMappingURL=\S*\s*$/;
const modulesMax = 200;

/** Returns the UI's files by absolute URL path. */
export function loadStaticAssets({ path: at, folder, style, firstModule }: StaticAssetSource) {
  const files = new Map<string, StaticAsset>();
  const add = (name: string, type: string, text: string) =>
    files.set(`${at}${folder}${name}`, fileOf(type, text));
  const modules = readModules(firstModule);
  for (const [name, text] of modules) add(name, 'text/javascript', text);
  for (const name of [styleOfAll, style]) add(name, 'text/css', readStatic(name));
  add(icon, 'image/svg+xml', readStatic(icon));
  const tags = [
    `<link rel="icon" href="${folder}${icon}" type="image/svg+xml" />`,
    ...[styleOfAll, style].map((name) => `<link rel="stylesheet" href="${folder}${name}" />`),
    // Preload the modules, so that the browser fetches them concurrently.
    ...[...modules.keys()].map((name) => `<link rel="modulepreload" href="${folder}${name}" />`),
    `<script type="module" src="${folder}${firstModule}"></script>`,
  ];
  files.set(at, fileOf('text/html', readStatic('page.html').replace(filesMark, tags.join('\n    '))));
  return files;
}

/** Reads the entry module and its transitive imports, rewriting package imports to relative paths. */
function readModules(firstModule: string): Map<string, string> {
  const modules = new Map<string, string>();
  const open = [firstModule];
  for (let name = open.shift(); name !== undefined; name = open.shift()) {
    if (modules.has(name)) continue;
    if (modules.size >= modulesMax || name.startsWith('..')) throw new Error(`the page imports ${name}`);
    const folder = path.posix.dirname(name);
    const text = readModule(name).replace(importedName, (imported) => {
      if (imported.startsWith('.')) {
        open.push(path.posix.join(folder, imported));
        return imported;
      }
      if (!packageFiles.has(imported)) return imported;
      open.push(moduleOf(imported));
      return relative(folder, moduleOf(imported));
    });
    modules.set(name, text);
  }
  return modules;
}

function readModule(name: string): string {
  const file = packageModules.get(name);
  const place = file === undefined ? path.join(compiledFolder, name) : path.join(packagesFolder, file);
  return readFileSync(place, 'utf8').replace(sourceMapLine, '');
}

/** Returns the path under which a package is served. */
function moduleOf(packageName: string): string {
  return `packages/${packageName.replace('@', '').replaceAll('/', '-')}.js`;
}

function relative(folder: string, target: string): string {
  const found = path.posix.relative(folder, target);
  return found.startsWith('.') ? found : `./${found}`;
}

function readStatic(name: string): string {
  return readFileSync(path.join(staticFolder, name), 'utf8');
}

function fileOf(type: string, text: string): StaticAsset {
  const content = Buffer.from(text);
  const digest = createHash('sha256').update(content).digest('base64url').slice(0, 22);
  return { contentType: `${type}; charset=utf-8`, entityTag: `"${digest}"`, content };
}

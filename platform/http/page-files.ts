/**
 * The files of a page, read when somebody opens it for the first time: the document, its styles, and the
 * modules that it imports, which are the compiled sources themselves and those of a few packages. Nothing
 * else can be asked for.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';

export interface PageParts {
  /** Where the document is, such as `/`. */
  path: string;
  /** Behind it, what the paths of all other files begin with. */
  folder: string;
  /** Among the static files, besides the one that all pages have. */
  style: string;
  /** By its place in the compiled tree. */
  firstModule: string;
}

export interface PageFile {
  contentType: string;
  entityTag: string;
  content: Buffer;
}

const compiledFolder = path.resolve(import.meta.dirname, '../..');
const staticFolder = path.resolve(compiledFolder, '../page/static');
const packagesFolder = path.resolve(compiledFolder, '../node_modules');
/** Of the packages that pages import, the files for browsers. An image has them among its compiled files. */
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
/** Where the document, which all pages share, names the files of this one. */
const filesMark = '<!-- files -->';
const importedName = /(?<=(?:^|[\s;}])(?:import|from)\s*['"])[^'"\n]+(?=['"])/g;
const sourceMapLine = /\/\/# sourceMappingURL=\S*\s*$/;
const modulesMax = 200;

/** By the path that they are asked for, which begins with a slash. */
export function readPageFiles({ path: at, folder, style, firstModule }: PageParts) {
  const files = new Map<string, PageFile>();
  const add = (name: string, type: string, text: string) =>
    files.set(`${at}${folder}${name}`, fileOf(type, text));
  const modules = readModules(firstModule);
  for (const [name, text] of modules) add(name, 'text/javascript', text);
  for (const name of [styleOfAll, style]) add(name, 'text/css', readStatic(name));
  add(icon, 'image/svg+xml', readStatic(icon));
  const tags = [
    `<link rel="icon" href="${folder}${icon}" type="image/svg+xml" />`,
    ...[styleOfAll, style].map((name) => `<link rel="stylesheet" href="${folder}${name}" />`),
    // Named here, so that a browser fetches them all at once.
    ...[...modules.keys()].map((name) => `<link rel="modulepreload" href="${folder}${name}" />`),
    `<script type="module" src="${folder}${firstModule}"></script>`,
  ];
  files.set(at, fileOf('text/html', readStatic('page.html').replace(filesMark, tags.join('\n    '))));
  return files;
}

/** The first module and all that it imports. */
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

/** By which name a page gets a package. */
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

function fileOf(type: string, text: string): PageFile {
  const content = Buffer.from(text);
  const digest = createHash('sha256').update(content).digest('base64url').slice(0, 22);
  return { contentType: `${type}; charset=utf-8`, entityTag: `"${digest}"`, content };
}

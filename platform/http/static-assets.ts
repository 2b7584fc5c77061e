/** Loads the static files of a web UI: the HTML document, its stylesheets, its icon and its script bundle. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';

export interface StaticAssetSource {
  /** URL path of the document, such as `/`. */
  path: string;
  /**
   * URL prefix under which the web UI's script, stylesheets and icon are served. It is relative to `path`,
   * the URL of the HTML document.
   */
  directory: string;
  /** File name of the UI's own stylesheet in `ui/static`, loaded in addition to the shared one. */
  style: string;
  /** The UI's bundle, relative to the root of the compiled tree. */
  bundle: string;
}

export interface StaticAsset {
  contentType: string;
  entityTag: string;
  content: Buffer;
}

const compiledDirectory = path.resolve(import.meta.dirname, '../..');
const staticDirectory = path.resolve(compiledDirectory, '../ui/static');
const sharedStyle = 'base.css';
const icon = 'icon.svg';
const script = 'main.js';
/** Placeholder in the shared HTML document for the tags that load a UI's files. */
const filesPlaceholder = '<!-- files -->';

/** Returns the UI's files by absolute URL path. */
export function loadStaticAssets({ path: at, directory, style, bundle }: StaticAssetSource) {
  const files = new Map<string, StaticAsset>();
  const add = (name: string, type: string, text: string) =>
    files.set(`${at}${directory}${name}`, toAsset(type, text));
  add(script, 'text/javascript', readFileSync(path.join(compiledDirectory, bundle), 'utf8'));
  for (const name of [sharedStyle, style]) add(name, 'text/css', readStatic(name));
  add(icon, 'image/svg+xml', readStatic(icon));
  const tags = [
    `<link rel="icon" href="${directory}${icon}" type="image/svg+xml" />`,
    ...[sharedStyle, style].map((name) => `<link rel="stylesheet" href="${directory}${name}" />`),
    `<script type="module" src="${directory}${script}"></script>`,
  ];
  files.set(at, toAsset('text/html', readStatic('page.html').replace(filesPlaceholder, tags.join('\n    '))));
  return files;
}

function readStatic(name: string): string {
  return readFileSync(path.join(staticDirectory, name), 'utf8');
}

function toAsset(type: string, text: string): StaticAsset {
  const content = Buffer.from(text);
  const digest = createHash('sha256').update(content).digest('base64url').slice(0, 22);
  return { contentType: `${type}; charset=utf-8`, entityTag: `"${digest}"`, content };
}

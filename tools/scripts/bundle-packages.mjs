// Container image build step. Bundles the used parts of dependencies into dist/packages, so that the image
// needs only the SQLite binding from node_modules. The compiled sources remain as tested, except for
// rewritten import paths.
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bundle } from './package-bundle.mjs';

const compiled = path.resolve('dist');
const target = path.join(compiled, 'packages');
const packageImport = /^import ([^;"]+) from "([^."][^"]*)";$/gm;
const isBundled = (name) => !name.startsWith('node:') && name !== 'better-sqlite3';

/** Imported names by package. `*` stands for a namespace import. */
const used = new Map();
for (const name of readdirSync(compiled, { recursive: true })) {
  // The web UIs are already bundled.
  if (!name.endsWith('.js') || name.startsWith('ui/')) continue;
  const file = path.join(compiled, name);
  const text = readFileSync(file, 'utf8');
  const rewritten = text.replace(packageImport, (line, bindings, from) => {
    if (!isBundled(from)) return line;
    used.set(from, new Set([...(used.get(from) ?? []), ...importedNames(bindings)]));
    return `import ${bindings} from '${path.relative(path.dirname(file), bundleOf(from))}';`;
  });
  if (rewritten !== text) writeFileSync(file, rewritten);
}

/** Returns the exports that an import clause uses, such as `default` and `Router` for `express, { Router }`. */
function importedNames(clause) {
  const named =
    /\{([^}]*)\}/
      .exec(clause)?.[1]
      .replace(/\sas\s\w+/g, '')
      .match(/\w+/g) ?? [];
  return [...(/^\w/.test(clause) ? ['default'] : []), ...(clause.includes('*') ? ['*'] : []), ...named];
}

function bundleOf(name) {
  return path.join(target, `${name.replace('@', '').replaceAll('/', '-')}.js`);
}

mkdirSync(target);
for (const [name, names] of used) {
  const exports = [...names].map((one) => `export ${one === '*' ? one : `{ ${one} }`} from '${name}';\n`);
  writeFileSync(bundleOf(name), exports.join(''));
}
const licenses = await bundle({
  entryPoints: [...used.keys()].map(bundleOf),
  outdir: target,
  allowOverwrite: true,
});
writeFileSync(path.join(target, 'LICENSES'), licenses);

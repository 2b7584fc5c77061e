// For the image: what the programs use of their packages goes into dist/packages, so that nothing else of
// node_modules is needed but the SQLite binding. The compiled sources stay as they were tested, but for the
// places that they import packages from.
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bundle } from './package-bundle.mjs';

const compiled = path.resolve('dist');
const target = path.join(compiled, 'packages');
const packageImport = /^import (\{[^}]+\}|\w+) from "([^."][^"]*)";$/gm;
const isBundled = (name) => !name.startsWith('node:') && name !== 'better-sqlite3';

/** By package, what is imported of it anywhere. */
const used = new Map();
for (const name of readdirSync(compiled, { recursive: true })) {
  // Browsers run what is in page/, and are given the packages themselves.
  if (!name.endsWith('.js') || name.startsWith('page/')) continue;
  const file = path.join(compiled, name);
  const text = readFileSync(file, 'utf8');
  const moved = text.replace(packageImport, (line, what, from) => {
    if (!isBundled(from)) return line;
    const names = what.startsWith('{') ? what.replace(/\sas\s\w+|[{}\s]/g, '').split(',') : ['default'];
    used.set(from, new Set([...(used.get(from) ?? []), ...names.filter((one) => one !== '')]));
    return `import ${what} from '${path.relative(path.dirname(file), bundleOf(from))}';`;
  });
  if (moved !== text) writeFileSync(file, moved);
}

function bundleOf(name) {
  return path.join(target, `${name.replace('@', '').replaceAll('/', '-')}.js`);
}

mkdirSync(target);
for (const [name, names] of used) {
  writeFileSync(bundleOf(name), `export { ${[...names].join(', ')} } from '${name}';\n`);
}
const licences = await bundle({
  entryPoints: [...used.keys()].map(bundleOf),
  outdir: target,
  allowOverwrite: true,
});
writeFileSync(path.join(target, 'LICENSES'), licences);

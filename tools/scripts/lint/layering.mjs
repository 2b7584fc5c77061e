// ESLint rule that restricts imports between top-level directories and imports of adapters.
//
// An adapter is a file whose name starts with a technology (sqlite-storage.ts), or any file in a directory
// named after one. Only its own directory, an entry point (main.ts) and tests may import it, so that all
// other code depends on the port interface.
import { builtinModules } from 'node:module';
import path from 'node:path';

/** Other layers that each layer may import. */
const allowedLayers = {
  core: [],
  platform: ['core'],
  backup: ['core', 'platform'],
  node: ['core', 'platform', 'backup'],
  operator: ['core', 'platform'],
  client: [],
  ui: ['core', 'client'],
  cli: ['core', 'platform', 'backup', 'client'],
  tools: ['core', 'platform', 'client'],
  test: ['core', 'platform', 'backup', 'node', 'operator', 'client', 'ui', 'cli', 'tools'],
};

/** Files that may import other layers than their own layer may. */
const exceptions = { 'platform/dns-lookup.ts': ['client'] };

const programs = ['node', 'operator', 'client', 'cli'];
const adapterFile = /^(sqlite|tcp|express|kubernetes)-[a-z0-9-]+\.(js|ts)$/;
const adapterDirectories = ['operator/kubernetes', 'operator/local'];

/**
 * Returns the layering violation caused by importing `specifier` from `filePath` (relative to the repository
 * root), or undefined if the import is allowed.
 */
export function findLayeringViolation(filePath, specifier) {
  const importer = filePath.split(path.sep).join('/');
  const layer = importer.split('/')[0];
  const allowed = exceptions[importer] ?? allowedLayers[layer];
  if (allowed === undefined || importer.startsWith('client/examples/')) return undefined;
  if (!specifier.startsWith('.')) return checkPackageImport(layer, specifier);
  const target = path.posix.normalize(path.posix.join(path.posix.dirname(importer), specifier));
  const targetLayer = target.split('/')[0];
  if (targetLayer !== layer && !allowed.includes(targetLayer)) {
    return `'${layer}' must not import from '${targetLayer}'`;
  }
  return checkAdapterImport(importer, target, layer);
}

function checkPackageImport(layer, specifier) {
  if (layer === 'core' || layer === 'client') return `'${layer}' must not import packages or Node.js modules`;
  const bare = specifier.replace(/^node:/, '').split('/')[0];
  if (!specifier.startsWith('node:') && builtinModules.includes(bare)) return `write 'node:${specifier}'`;
  return undefined;
}

function checkAdapterImport(importer, target, layer) {
  if (!programs.includes(layer) || importer === `${layer}/main.ts`) return undefined;
  const importerDirectory = path.posix.dirname(importer);
  const targetDirectory = path.posix.dirname(target);
  for (const directory of adapterDirectories) {
    const inside = (name) => name === directory || name.startsWith(`${directory}/`);
    if (inside(targetDirectory) && !inside(importerDirectory)) return adapterMessage(target);
  }
  if (adapterFile.test(path.posix.basename(target)) && importerDirectory !== targetDirectory)
    return adapterMessage(target);
  return undefined;
}

function adapterMessage(target) {
  return `'${target}' is an adapter: only main.ts may import it; use its port interface instead`;
}

/** ESLint plugin that provides the `layering` rule. */
export const layeringPlugin = {
  rules: {
    layering: {
      meta: { type: 'problem', schema: [] },
      create(context) {
        const filePath = path.relative(context.cwd, context.filename);
        const check = (source) => {
          if (source === null || typeof source?.value !== 'string') return;
          const violation = findLayeringViolation(filePath, source.value);
          if (violation !== undefined) context.report({ node: source, message: violation });
        };
        return {
          ImportDeclaration: (node) => check(node.source),
          ExportNamedDeclaration: (node) => check(node.source),
          ExportAllDeclaration: (node) => check(node.source),
          ImportExpression: (node) => check(node.source),
          TSImportType: (node) => check(node.source ?? node.argument?.literal ?? null),
        };
      },
    },
  },
};

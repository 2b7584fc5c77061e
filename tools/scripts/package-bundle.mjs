// Bundler shared by the container image and the CLI package. Its output runs without node_modules.
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';

/**
 * esbuild plugin that enables tree shaking of the Kubernetes client. Few of its roughly 1,000 modules are
 * used, but the package does not declare `sideEffects: false`.
 */
const treeShakeClient = {
  name: 'Kubernetes client',
  setup({ onResolve, resolve }) {
    onResolve({ filter: /^\.|^@kubernetes/ }, async ({ path: name, pluginData, ...from }) => {
      if (pluginData === 'resolving' || !/@kubernetes/.test(name + from.importer)) return undefined;
      return { ...(await resolve(name, { ...from, pluginData: 'resolving' })), sideEffects: false };
    });
  },
};

/** Writes the bundles to `outdir`. Resolves to the license texts of all bundled packages. */
export async function bundle({ plugins = [], ...options }) {
  const { metafile } = await build({
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    plugins: [...plugins, treeShakeClient],
    // Bundled CommonJS packages need `require` to load Node.js built-in modules.
    banner: {
      js: "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);",
    },
    metafile: true,
    ...options,
  });
  return collectLicenses(Object.keys(metafile.inputs));
}

function collectLicenses(files) {
  const packageDirectory = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
  const directories = new Set(files.flatMap((file) => packageDirectory.exec(file)?.[0] ?? []));
  const licenses = [...directories].sort().map((directory) => {
    const file = readdirSync(directory).find((name) => /^licen[cs]e/i.test(name));
    const { name, version, license } = JSON.parse(readFileSync(path.join(directory, 'package.json'), 'utf8'));
    const text = file === undefined ? '' : `\n${readFileSync(path.join(directory, file), 'utf8')}`;
    return `${name} ${version} (${license})\n${text}`;
  });
  return licenses.join(`\n${'-'.repeat(80)}\n`);
}

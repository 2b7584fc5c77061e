// Builds the files of the container image in a new directory, and checks that its programs load from there:
//   node tools/scripts/package-image.mjs DIRECTORY [amd64|arm64]
// This rewrites the imports in dist/, so it is meant for a build container, not for a working copy.
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { buildIfStale } from './bootstrap/build.mjs';

const image = path.resolve(process.argv[2]);
const architecture = (process.argv[3] ?? process.arch).replace('amd64', 'x64');
const load = (file) => import(path.join(image, 'dist', file));
const run = (file, ...options) =>
  execFileSync(process.execPath, [path.join(image, 'dist', file), ...options], { cwd: image });

await buildIfStale(process.cwd());
await import('./bundle-packages.mjs');

// The bundles of the web UIs contain these packages.
const licenses = ['preact', '@preact/signals', '@preact/signals-core'].map((name) => `${name}/LICENSE`);
const sqliteFiles = ['lib', 'package.json', 'LICENSE', `prebuilds/linux-${architecture}.node`];
const unbundled = [...sqliteFiles.map((file) => `better-sqlite3/${file}`), ...licenses];
// The operator needs the CRDs, because Helm installs them but never upgrades them.
const ownFiles = ['dist', 'package.json', 'LICENSE', 'ui/static', 'charts/kvorum/crds'];
for (const file of [...ownFiles, ...unbundled.map((name) => `node_modules/${name}`)])
  cpSync(file, path.join(image, file), { recursive: true });
chmodSync(path.join(image, 'dist/cli/main.js'), 0o755);

// These checks must not open a database, because the SQLite binding may be for another architecture.
for (const name of readdirSync('dist/packages')) if (name.endsWith('.js')) await load(`packages/${name}`);
for (const program of ['node/main.js', 'node/backup/claim-program.js', 'operator/main.js', 'cli/main.js'])
  run(program, '--help');
run('cli/main.js', 'start', '--help');
run('platform/default-signals.js');
run('backup/index.js');
const { loadStaticAssets } = await load('platform/http/static-assets.js');
loadStaticAssets((await load('node/rest/routes/data-browser.js')).dataBrowserAssets);
loadStaticAssets((await load('operator/status-page/page-routes.js')).statusPageAssets);

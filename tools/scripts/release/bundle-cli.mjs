// Builds the `kvorum` workspace for `npm pack`: bundles the CLI and its dependencies into cli/dist. The
// commands that need the server and its SQLite binding are replaced by a message that names the container
// image, which is taken from KVORUM_IMAGE.
import { chmodSync, copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bundle } from '../package-bundle.mjs';

const root = path.resolve(import.meta.dirname, '../../..');
const output = path.join(root, 'cli/dist');
/** The CLI reads its version from the package.json two directories above its own. */
const programs = path.join(output, 'cli');
const kubectlPlugins = ['kubectl-kvorum', 'kubectl-complete-kvorum'];

rmSync(output, { recursive: true, force: true });
mkdirSync(programs, { recursive: true });
const licenses = await bundle({
  entryPoints: ['main.js', 'watchdog-program.js'].map((file) => path.join(root, 'dist/cli', file)),
  outdir: programs,
  plugins: [withoutServer(process.env.KVORUM_IMAGE ?? 'kvorum')],
  legalComments: 'none',
});
writeFileSync(path.join(output, 'LICENSES'), licenses);
for (const name of kubectlPlugins) {
  const text = readFileSync(path.join(root, 'tools/scripts', `${name}.mjs`), 'utf8');
  writeFileSync(path.join(programs, `${name}.js`), text.replace('./kvorum.mjs', './main.js'));
}
for (const name of ['main', ...kubectlPlugins]) chmodSync(path.join(programs, `${name}.js`), 0o755);
copyFileSync(path.join(root, 'LICENSE'), path.join(root, 'cli/LICENSE'));

function withoutServer(image) {
  const messages = {
    launcher:
      'kvorum: this package does not include the server. Start a cluster with Docker:\n' +
      `  docker run --rm -p 127.0.0.1:7400-7404:7400-7404 ${image} start\n` +
      'or in a clone of the repository:\n  npm start\n',
    backup: `kvorum: this package cannot read backups. Use the image ${image}, or a clone of the repository.\n`,
  };
  return {
    name: 'without-server',
    setup({ onResolve, onLoad }) {
      const namespace = 'no-server';
      onResolve({ filter: /local\/(?:main|restore)\.js$/ }, () => ({ path: 'launcher', namespace }));
      onResolve({ filter: /backup\/index\.js$/ }, () => ({ path: 'backup', namespace }));
      onLoad({ filter: /^/, namespace }, ({ path: name }) => ({
        contents: `process.stderr.write(${JSON.stringify(messages[name])});\nprocess.exit(2);\nexport {};\n`,
      }));
    },
  };
}

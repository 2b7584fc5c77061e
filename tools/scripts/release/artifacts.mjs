// Defines the release artifacts and how each is built and published.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { tryCapture, step } from '../kind/steps.mjs';
import { releaseNotes } from './notes.mjs';

/** Thrown, with the reason, when an artifact cannot be built on this host. */
export class ArtifactSkipped extends Error {}

/** Image architectures, mapping Docker names to Node.js names. */
const architectures = { amd64: 'x64', arm64: 'arm64' };
const platforms = Object.keys(architectures).map((architecture) => `linux/${architecture}`);

/**
 * Returns the artifacts by name. Each may have a `build` function, the `file` that it writes to `directory`, and
 * a `publish` command. `registry` (HOST or HOST/PATH) receives the image and the chart.
 */
export function releaseArtifacts({ root, directory, version, registry }) {
  const outputPath = (name) => path.join(directory, name);
  const image = `${registry}/kvorum`;
  const revision = tryCapture('git', ['-C', root, 'rev-parse', 'HEAD'])?.trim() ?? 'unknown';
  const buildArguments = ['--build-arg', `VERSION=${version}`, '--build-arg', `REVISION=${revision}`];
  const attested = ['--provenance=mode=max', '--sbom=true', '--metadata-file', outputPath('image.json')];
  const chart = `kvorum-${version}.tgz`;
  const client = `kvorum-client-${version}.tgz`;
  const commandLine = `kvorum-cli-${version}.tgz`;
  const run = (program, ...commandArguments) =>
    execFileSync(program, commandArguments, { cwd: root, encoding: 'utf8' });
  const pack = (workspace, file) => packWorkspace(root, workspace, file, `${image}:${version}`);
  return {
    'image build context': {
      file: `kvorum-image-${version}.tar.gz`,
      build: (file) => run('git', 'archive', '--output', outputPath(file), 'HEAD', ...imageContext(root)),
    },
    'image for amd64': { build: () => buildImage(root, 'amd64', version, buildArguments) },
    'image for arm64': { build: () => buildImage(root, 'arm64', version, buildArguments) },
    image: {
      publish: [
        ...['docker', 'buildx', 'build', '--platform', platforms.join(), ...buildArguments, ...attested],
        ...['--tag', `${image}:${version}`, '--push', root],
      ],
    },
    chart: {
      file: chart,
      build: () => packChart(root, directory, registry),
      publish: [helm(), 'push', outputPath(chart), `oci://${registry}/charts`],
    },
    client: {
      file: client,
      build: () => pack('client', outputPath(client)),
      publish: ['npm', 'publish', outputPath(client), '--access', 'public'],
    },
    'command line': {
      file: commandLine,
      build: () => pack('cli', outputPath(commandLine)),
      publish: ['npm', 'publish', outputPath(commandLine), '--access', 'public'],
    },
    'software bill of materials': {
      file: `kvorum-${version}.cdx.json`,
      build(file) {
        const options = ['--package-lock-only', '--omit', 'dev', '--sbom-format', 'cyclonedx'];
        writeFileSync(outputPath(file), run('npm', 'sbom', ...options));
      },
    },
    'release notes': {
      file: 'NOTES.md',
      build: (file) => writeFileSync(outputPath(file), `${releaseNotes(root, version) ?? ''}\n`),
    },
    checksums: {
      file: 'SHA256SUMS',
      build(file) {
        const names = readdirSync(directory).filter((name) => name !== file);
        const sum = (name) =>
          createHash('sha256')
            .update(readFileSync(outputPath(name)))
            .digest('hex');
        writeFileSync(outputPath(file), names.map((name) => `${sum(name)}  ${name}\n`).join(''));
      },
    },
  };
}

/** Returns the paths of the build context: the Dockerfile, .dockerignore and the files that it includes. */
function imageContext(root) {
  const lines = readFileSync(path.join(root, '.dockerignore'), 'utf8').split('\n');
  const included = lines.filter((line) => line.startsWith('!')).map((line) => line.slice(1));
  return ['Dockerfile', '.dockerignore', ...included];
}

/**
 * Builds the image for one architecture as a check. Resolves to a message stating whether it runs on this
 * host.
 */
async function buildImage(root, architecture, version, buildArguments) {
  const engine = ['docker', 'podman'].find((name) => tryCapture(name, ['info']) !== undefined);
  if (engine === undefined) throw new ArtifactSkipped('neither docker nor podman is available');
  const isNative = architectures[architecture] === process.arch;
  const platform = ['--platform', `linux/${architecture}`];
  const native = Object.keys(architectures).find((name) => architectures[name] === process.arch);
  const dockerfile = readFileSync(path.join(root, 'Dockerfile'), 'utf8');
  for (const [, isBuilder, base] of dockerfile.matchAll(/^FROM (--platform=\$BUILDPLATFORM )?(\S+)/gm)) {
    const needed = isBuilder === undefined ? architecture : native;
    const found = tryCapture(engine, ['image', 'inspect', '--format', '{{.Architecture}}', base])?.trim();
    if (found === needed) continue;
    if (tryCapture(engine, ['pull', '--quiet', '--platform', `linux/${needed}`, base]) === undefined)
      throw new ArtifactSkipped(`${engine} cannot pull ${base} for ${needed}`);
  }
  const tag = isNative ? `kvorum:${version}` : `kvorum:${version}-${architecture}`;
  const output = engine === 'docker' ? ['--load'] : [];
  await step(`Building ${tag}`, engine, [
    'build',
    ...platform,
    '--tag',
    tag,
    ...output,
    ...buildArguments,
    root,
  ]);
  const run = ['run', '--rm', ...platform, tag, 'kvorum', '--version'];
  if (isNative) await step(`Running ${tag}`, engine, run);
  else if (tryCapture(engine, run) === undefined)
    return 'built, but not tested: this host cannot run the architecture';
  return 'built, and runs';
}

function helm() {
  return process.env.KVORUM_HELM || 'helm';
}

/** Packages the Helm chart with its default image repository set to the release registry. */
function packChart(root, directory, registry) {
  if (tryCapture(helm(), ['version']) === undefined) throw new ArtifactSkipped('helm is not installed');
  const source = path.join(directory, 'chart', 'kvorum');
  mkdirSync(path.dirname(source), { recursive: true });
  cpSync(path.join(root, 'charts', 'kvorum'), source, { recursive: true });
  const values = path.join(source, 'values.yaml');
  const ours = readFileSync(values, 'utf8').replace(/^( {2}repository: )kvorum$/m, `$1${registry}/kvorum`);
  writeFileSync(values, ours);
  execFileSync(helm(), ['package', source, '--destination', directory], { encoding: 'utf8' });
  rmSync(path.dirname(source), { recursive: true });
}

/** Packs an npm workspace into `file`. `image` is the container image that the CLI's messages refer to. */
function packWorkspace(root, workspace, file, image) {
  // The archive of the CLI would have the same name as that of the chart, so it is packed elsewhere first.
  using directory = mkdtempDisposableSync(`${file}-`);
  const env = { ...process.env, KVORUM_IMAGE: image };
  execFileSync('npm', ['pack', '--silent', '-w', workspace, '--pack-destination', directory.path], {
    cwd: root,
    env,
  });
  renameSync(path.join(directory.path, readdirSync(directory.path)[0]), file);
}

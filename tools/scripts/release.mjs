// Releases the container image, Helm chart, client and CLI under one version.
//   npm run release -- --prepare
//                 applies the pending changesets: sets the version and updates CHANGELOG.md
//   npm run release -- --dry-run
//                 builds the artifacts that this host can build, without publishing
//   npm run release -- --registry HOST/PATH
//                 publishes the image and chart there, and the packages to the configured npm registry
// Artifacts are written to dist/release, or to the new or empty directory given by --into.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { tryCapture, main, step } from './kind/steps.mjs';
import { pendingChangesets, releaseNotes } from './release/notes.mjs';
import { ArtifactSkipped, releaseArtifacts } from './release/artifacts.mjs';
import { checkBackupFixture, setVersion, checkVersions, versionOf } from './release/versions.mjs';

const root = path.resolve(import.meta.dirname, '../..');
const defaultDirectory = path.join(root, 'dist', 'release');
const usage =
  'specify --prepare, --dry-run or --registry HOST/PATH; see the header of tools/scripts/release.mjs';

await main(async () => {
  const { values } = parseArgs({
    options: {
      prepare: { type: 'boolean', default: false },
      'dry-run': { type: 'boolean', default: false },
      registry: { type: 'string' },
      into: { type: 'string', default: defaultDirectory },
    },
  });
  if (values.prepare) return prepare();
  if (!values['dry-run'] && values.registry === undefined) throw new Error(usage);
  const version = versionOf(root);
  const problems = [...checkVersions(root), ...checkBackupFixture(root)];
  if (problems.length > 0) throw new Error(`the release checks failed\n${problems.join('\n')}`);
  const blocker = findPublishBlocker(version);
  if (!values['dry-run'] && blocker !== undefined) throw new Error(blocker);
  const directory = path.resolve(values.into);
  createOutputDirectory(directory);
  const registry = values.registry ?? 'registry.example';
  const artifacts = releaseArtifacts({ root, directory, version, registry });
  console.log(`Kvorum ${version}, in ${directory}`);
  const skipped = await build(artifacts, directory, values['dry-run']);
  if (values['dry-run']) {
    console.log('\nCommands that would publish the release:');
    for (const { publish } of Object.values(artifacts)) if (publish) console.log(`  ${publish.join(' ')}`);
    if (blocker !== undefined) console.log(`\nRequired before publishing: ${blocker}`);
    return;
  }
  if (skipped.length > 0)
    throw new Error(`nothing was published, because these artifacts cannot be built: ${skipped.join(', ')}`);
  await publish(artifacts, directory, registry);
});

function prepare() {
  if (pendingChangesets(root).length === 0) throw new Error('nothing to release: there are no changesets');
  execFileSync(process.execPath, ['node_modules/@changesets/cli/bin.js', 'version'], {
    cwd: root,
    stdio: 'inherit',
  });
  // Changesets also writes a changelog for the client, which would contain only headings.
  rmSync(path.join(root, 'client', 'CHANGELOG.md'), { force: true });
  const version = versionOf(path.join(root, 'cli'));
  setVersion(root, version);
  console.log(`Prepared ${version}. Review CHANGELOG.md, run npm run generate, commit, and tag v${version}.`);
}

/** Returns the reason why the sources cannot be published yet, or undefined if they can. */
function findPublishBlocker(version) {
  const notes = pendingChangesets(root).length;
  if (notes > 0) return `${notes} changesets are not released yet: run npm run release -- --prepare`;
  if (releaseNotes(root, version) === undefined) return `CHANGELOG.md has no section for ${version}`;
  const changed = tryCapture('git', ['-C', root, 'status', '--porcelain']) ?? '';
  return changed === '' ? undefined : 'some files are not committed';
}

/** Creates an empty output directory. Only the default one is cleared, because another may hold unrelated files. */
function createOutputDirectory(directory) {
  if (directory === defaultDirectory) rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  if (readdirSync(directory).length > 0)
    throw new Error(`${directory} is not empty; nothing was built. Pass a new or empty directory to --into.`);
}

/**
 * Builds the artifacts and returns the names of those that this host cannot build. Artifacts without an
 * output file are built only in a dry run, because publishing builds them.
 */
async function build(artifacts, directory, isDryRun) {
  const skipped = [];
  for (const [name, { file, build: make }] of Object.entries(artifacts)) {
    if (make === undefined || (file === undefined && !isDryRun)) continue;
    try {
      const output = await make(file);
      const kilobytes = () => Math.ceil(statSync(path.join(directory, file)).size / 1024);
      console.log(`  ${name}: ${file === undefined ? output : `${file}, ${kilobytes()} KiB`}`);
    } catch (error) {
      if (!(error instanceof ArtifactSkipped)) throw error;
      skipped.push(name);
      console.log(`  ${name}: skipped, ${error.message}`);
    }
  }
  return skipped;
}

/** Publishes the artifacts. Safe to rerun: npm packages already published at this version are skipped. */
async function publish(artifacts, directory, registry) {
  let output = '';
  for (const [name, { file, publish: command }] of Object.entries(artifacts)) {
    if (command === undefined) continue;
    const [program, ...commandArguments] = command;
    if (program === 'npm' && isPublished(path.join(directory, file))) {
      console.log(`${name}: already published`);
      continue;
    }
    output += await step(`Publishing the ${name}`, program, commandArguments);
  }
  const image = JSON.parse(readFileSync(path.join(directory, 'image.json'), 'utf8'))['containerimage.digest'];
  const [, chart] = /^Digest: (\S+)$/m.exec(output) ?? [];
  // Record references by digest rather than by tag, for signing.
  const published = [`${registry}/kvorum@${image}`, `${registry}/charts/kvorum@${chart}`];
  writeFileSync(path.join(directory, 'published.txt'), `${published.join('\n')}\n`);
}

function isPublished(archive) {
  const manifest = execFileSync('tar', ['-xzOf', archive, 'package/package.json'], { encoding: 'utf8' });
  const { name, version } = JSON.parse(manifest);
  return (tryCapture('npm', ['view', `${name}@${version}`, 'version']) ?? '').trim() === version;
}

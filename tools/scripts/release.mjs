// Releases the container image, Helm chart, client and CLI under one version.
//   npm run release -- --prepare
//                 applies the pending changesets: sets the version and updates CHANGELOG.md
//   npm run release -- --dry-run
//                 builds the artifacts that this host can build, without publishing
//   npm run release -- --registry HOST/PATH
//                 publishes the image and chart there, and the packages to the configured npm registry
// Artifacts are written to dist/release, or to the directory given by --into.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { tryCapture, main, step } from './kind/steps.mjs';
import { pendingChangesets, releaseNotes } from './release/notes.mjs';
import { ArtifactSkipped, releaseArtifacts } from './release/artifacts.mjs';
import { checkBackupFixture, setVersion, checkVersions, versionOf } from './release/versions.mjs';

const root = path.resolve(import.meta.dirname, '../..');
const usage =
  'say --prepare, --dry-run, or --registry HOST/PATH: see the beginning of tools/scripts/release.mjs';

await main(async () => {
  const { values } = parseArgs({
    options: {
      prepare: { type: 'boolean', default: false },
      'dry-run': { type: 'boolean', default: false },
      registry: { type: 'string' },
      into: { type: 'string', default: path.join(root, 'dist', 'release') },
    },
  });
  if (values.prepare) return prepare();
  if (!values['dry-run'] && values.registry === undefined) throw new Error(usage);
  const version = versionOf(root);
  const faults = [...checkVersions(root), ...checkBackupFixture(root)];
  if (faults.length > 0) throw new Error(`there is something to do first\n${faults.join('\n')}`);
  const missing = whatIsMissing(version);
  if (!values['dry-run'] && missing !== undefined) throw new Error(missing);
  const folder = path.resolve(values.into);
  const registry = values.registry ?? 'registry.example';
  const parts = releaseArtifacts({ root, folder, version, registry });
  console.log(`Kvorum ${version}, in ${folder}`);
  const leftOut = await build(parts, folder, values['dry-run']);
  if (values['dry-run']) {
    console.log('\nIt would be published by');
    for (const { publish } of Object.values(parts)) if (publish) console.log(`  ${publish.join(' ')}`);
    if (missing !== undefined) console.log(`\nBefore that: ${missing}`);
    return;
  }
  if (leftOut.length > 0) throw new Error(`nothing is published without ${leftOut.join(', ')}`);
  await publish(parts, folder, registry);
});

function prepare() {
  if (pendingChangesets(root).length === 0) throw new Error('nothing to release: there are no changesets');
  execFileSync(process.execPath, ['node_modules/@changesets/cli/bin.js', 'version'], {
    cwd: root,
    stdio: 'inherit',
  });
  const version = versionOf(path.join(root, 'cli'));
  setVersion(root, version);
  console.log(`Prepared ${version}. Review CHANGELOG.md, run npm run generate, commit, and tag v${version}.`);
}

/** Returns the reason why the sources cannot be published yet, or undefined if they can. */
function whatIsMissing(version) {
  const notes = pendingChangesets(root).length;
  if (notes > 0) return `${notes} changesets are not released yet: run npm run release -- --prepare`;
  if (releaseNotes(root, version) === undefined) return `CHANGELOG.md has no section for ${version}`;
  const changed = tryCapture('git', ['-C', root, 'status', '--porcelain']) ?? '';
  return changed === '' ? undefined : 'some files are not committed';
}

/**
 * Builds the artifacts and returns the names of those that this host cannot build. Artifacts without an
 * output file are built only in a dry run, because publishing builds them.
 */
async function build(parts, folder, isDryRun) {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const leftOut = [];
  for (const [name, { file, build: make }] of Object.entries(parts)) {
    if (make === undefined || (file === undefined && !isDryRun)) continue;
    try {
      const output = await make(file);
      const kilobytes = () => Math.ceil(statSync(path.join(folder, file)).size / 1024);
      console.log(`  ${name}: ${file === undefined ? output : `${file}, ${kilobytes()} KiB`}`);
    } catch (error) {
      if (!(error instanceof ArtifactSkipped)) throw error;
      leftOut.push(name);
      console.log(`  ${name}: left out, ${error.message}`);
    }
  }
  return leftOut;
}

/** Publishes the artifacts. Safe to rerun: npm packages already published at this version are skipped. */
async function publish(parts, folder, registry) {
  let output = '';
  for (const [name, { file, publish: command }] of Object.entries(parts)) {
    if (command === undefined) continue;
    const [program, ...words] = command;
    if (program === 'npm' && isPublished(path.join(folder, file))) {
      console.log(`${name}: is there already`);
      continue;
    }
    output += await step(`Publishing the ${name}`, program, words);
  }
  const image = JSON.parse(readFileSync(path.join(folder, 'image.json'), 'utf8'))['containerimage.digest'];
  const [, chart] = /^Digest: (\S+)$/m.exec(output) ?? [];
  // Record references by digest rather than by tag, for signing.
  const published = [`${registry}/kvorum@${image}`, `${registry}/charts/kvorum@${chart}`];
  writeFileSync(path.join(folder, 'published.txt'), `${published.join('\n')}\n`);
}

function isPublished(archive) {
  const manifest = execFileSync('tar', ['-xzOf', archive, 'package/package.json'], { encoding: 'utf8' });
  const { name, version } = JSON.parse(manifest);
  return (tryCapture('npm', ['view', `${name}@${version}`, 'version']) ?? '').trim() === version;
}

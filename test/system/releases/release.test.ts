/**
 * Builds the release artifacts with the release script, and uses them as a user without a checkout would.
 *
 * @level nightly
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';

jest.setTimeout(300_000);

const root = path.resolve(import.meta.dirname, '../../../..');
const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-release-'));
const built = path.join(directory, 'built');
const home = path.join(directory, 'home');
let output = '';
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '8']);
  // Stubs out docker and podman: an image build takes minutes, and other tests cover it.
  const programs = path.join(directory, 'programs');
  mkdirSync(programs);
  for (const name of ['docker', 'podman']) {
    writeFileSync(path.join(programs, name), '#!/bin/sh\nexit 1\n');
    chmodSync(path.join(programs, name), 0o755);
  }
  const env = { ...process.env, PATH: `${programs}:${process.env.PATH ?? ''}` };
  const args = [path.join(root, 'tools/scripts/release.mjs'), '--dry-run', '--into', built];
  output = execFileSync(process.execPath, args, { cwd: directory, env, encoding: 'utf8' });
  mkdirSync(home);
  writeFileSync(path.join(home, 'package.json'), '{ "private": true, "type": "module" }\n');
});

afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
  await cluster.stop();
});

function fileLike(pattern: RegExp): string {
  const name = readdirSync(built).find((each) => pattern.test(each));
  return path.join(built, name ?? 'nothing');
}

/** Runs a command in a directory outside the checkout. */
function typed(program: string, ...args: string[]) {
  const env = { ...process.env, KVORUM_URL: cluster.workerUrl(0) };
  return spawnSync(program, args, { cwd: home, env, encoding: 'utf8' });
}

it('a dry run of the release reports what it skipped and what it would publish', () => {
  for (const processor of ['amd64', 'arm64'])
    expect(output).toContain(`\n  image for ${processor}: skipped, neither docker nor podman is available\n`);
  expect(output).toMatch(/^ {2}docker buildx build --platform linux\/amd64,linux\/arm64 .* --push /m);
  expect(output.match(/^ {2}npm publish /gm)).toHaveLength(2);
  expect(existsSync(path.join(built, 'NOTES.md'))).toBe(true);
});

it('the checksums of a release match its files', () => {
  const { status, stdout } = spawnSync('sha256sum', ['--check', 'SHA256SUMS'], {
    cwd: built,
    encoding: 'utf8',
  });
  expect(stdout.match(/: OK$/gm)?.length).toBeGreaterThan(4);
  expect(status).toBe(0);
});

it('npx runs the CLI without a checkout', () => {
  const npx = (...args: string[]) =>
    typed('npx', '--yes', '--offline', `--package=${fileLike(/^kvorum-cli/)}`, '--', 'kvorum', ...args);
  expect(npx('put', 'greeting', 'hello')).toMatchObject({ status: 0 });
  expect(npx('get', 'greeting')).toMatchObject({ status: 0, stdout: 'hello' });
  expect(npx('get', 'nothing').status).toBe(1);
  const start = npx('start');
  expect([start.status, start.stderr]).toEqual([2, expect.stringContaining('docker run')]);
  // The Kubernetes support loads, and fails only because the context does not exist.
  const kube = npx('--kube', '--context', 'nowhere', 'ls');
  expect(kube.stderr).toMatch(/kubeconfig|nowhere/);
});

it('a standalone application can install and use the client', () => {
  const install = typed('npm', 'install', '--offline', '--no-audit', '--no-fund', fileLike(/^kvorum-client/));
  expect(install).toMatchObject({ status: 0 });
  const code = `import { connect } from '@kvorum/client';
    const kv = connect();
    await kv.put('session', 'ada', { ttl: 60 });
    console.log((await kv.get('session')).value);`;
  expect(typed(process.execPath, '--input-type=module', '--eval', code)).toMatchObject({ stdout: 'ada\n' });
});

it('the source archive contains the files needed to build the image', () => {
  const listing = execFileSync('tar', ['-tzf', fileLike(/image.*\.tar\.gz$/)], { encoding: 'utf8' });
  for (const name of ['Dockerfile', 'package-lock.json', 'cli/local/image-entrypoint.sh', 'node/main.ts'])
    expect(listing.split('\n')).toContain(name);
});

/** Locates the compiled code of the working tree, and builds other revisions for comparison. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';

/** Directory of the compiled code. */
export const distDirectory = path.resolve(import.meta.dirname, '../../..');

const root = path.dirname(distDirectory);
const serverSource = /^(backup|cli|client|core|node|operator|platform|ui)\/.*(?<!\.d)\.tsx?$/;

/** Returns the path of a compiled program in `tools/bench/programs`. */
export function programPath(name: string): string {
  return path.join(distDirectory, `tools/bench/programs/${name}.js`);
}

/** Returns the abbreviated commit of the working tree, or `unknown` outside a Git repository. */
export function describeRevision(): string {
  try {
    return git('describe', '--always', '--dirty', '--exclude=*');
  } catch {
    return 'unknown';
  }
}

/**
 * Extracts a revision to `dist/.baselines` and transpiles it like the working tree. Later calls reuse the
 * build. The revision uses the packages of the working tree unless its lock file requires other versions.
 *
 * @returns The directory of the compiled code.
 * @throws If the repository does not contain the revision.
 */
export async function buildRevision(revision: string, log: (line: string) => void): Promise<string> {
  const commit = resolveCommit(revision);
  const directory = path.join(distDirectory, '.baselines', commit);
  const dist = path.join(directory, 'dist');
  const stamp = path.join(dist, '.built');
  if (!existsSync(stamp)) {
    log(`building ${revision}`);
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    const input = execFileSync('git', ['archive', commit], { cwd: root, maxBuffer: Infinity });
    execFileSync('tar', ['-x', '-C', directory], { input });
    const files = readdirSync(directory, { recursive: true, encoding: 'utf8' });
    const entryPoints = files.filter((file) => serverSource.test(file));
    const { build } = await import('esbuild');
    await build({ absWorkingDir: directory, entryPoints, outdir: 'dist', outbase: '.', target: 'node26' });
    writeFileSync(stamp, '');
  }
  providePackages(directory, log);
  return dist;
}

/** Links or installs the packages. Decides on every run, because those of the working tree may have changed. */
function providePackages(directory: string, log: (line: string) => void): void {
  const packages = path.join(directory, 'node_modules');
  if (lstatSync(packages, { throwIfNoEntry: false })?.isSymbolicLink() === true) unlinkSync(packages);
  if (existsSync(path.join(packages, '.package-lock.json'))) return;
  rmSync(packages, { recursive: true, force: true });
  if (canSharePackages(directory)) return symlinkSync(path.join(root, 'node_modules'), packages);
  log('installing the packages of the baseline');
  execFileSync('npm', ['ci', '--omit=dev'], { cwd: directory, stdio: 'inherit' });
}

function resolveCommit(revision: string): string {
  try {
    return git('rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`);
  } catch {
    throw new Error(`Git revision ${revision} was not found. In a shallow clone, run: git fetch --unshallow`);
  }
}

/** Returns whether the working tree locks the same versions of all direct dependencies as `directory`. */
function canSharePackages(directory: string): boolean {
  type Packages = Partial<Record<string, { version?: string; dependencies?: object }>>;
  const read = (base: string) =>
    (JSON.parse(readFileSync(path.join(base, 'package-lock.json'), 'utf8')) as { packages: Packages })
      .packages;
  const [required, installed] = [read(directory), read(root)];
  return Object.keys(required['']?.dependencies ?? {})
    .map((name) => `node_modules/${name}`)
    .every((name) => required[name]?.version === installed[name]?.version);
}

function git(...args: string[]): string {
  return execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: 'pipe' }).trim();
}

// Installs the packages in the lock file, and verifies that the SQLite binding loads and is recent enough.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { headersPrefix, withCompatibleHeaders } from './headers.mjs';
import { runQuietly } from './run-quietly.mjs';

/** Minimum SQLite version. Older versions can corrupt the WAL when it is reset. */
const minSqliteVersion = [3, 51, 3];

/** Installs packages and rebuilds the SQLite binding as needed. Throws an error with remediation advice. */
export async function installIfMissing(root) {
  if (!packagesAreCurrent(root)) await install(root);
  if (checkSqlite(root) !== undefined) await rebuildBinding(root);
}

/** Compares the lock file with npm's record of installed packages. */
export function packagesAreCurrent(root) {
  const installed = readPackages(path.join(root, 'node_modules', '.package-lock.json'));
  const locked = readPackages(path.join(root, 'package-lock.json'));
  if (installed === undefined || locked === undefined) return false;
  return Object.entries(locked).every(([location, entry]) => {
    // The root and the workspaces are used in place, so a change of their version needs no installation.
    if (!location.includes('node_modules/')) return true;
    const found = installed[location];
    return found === undefined ? entry.optional === true : found.version === entry.version;
  });
}

function readPackages(file) {
  if (!existsSync(file)) return undefined;
  return JSON.parse(readFileSync(file, 'utf8')).packages;
}

async function install(root) {
  const title = 'Installing packages (SQLite may be compiled, which takes a few minutes)';
  const { code, output } = await runNpm(root, title, ['ci', '--no-audit', '--no-fund']);
  if (code !== 0) throw new Error(`npm ci failed.\n${output}${missingTools()}`);
}

async function rebuildBinding(root) {
  const title = 'Compiling the SQLite binding for this Node.js (a few minutes)';
  const { code, output } = await runNpm(root, title, ['rebuild', 'better-sqlite3']);
  const problem = checkSqlite(root);
  if (code !== 0 || problem !== undefined) {
    throw new Error(
      `the SQLite binding (better-sqlite3) cannot be used: ${problem}\n${output}${missingTools()}`,
    );
  }
}

/** Returns the reason why the SQLite binding is unusable, or undefined if it works. */
function checkSqlite(root) {
  try {
    const Database = createRequire(path.join(root, 'package.json'))('better-sqlite3');
    const database = new Database(':memory:');
    const version = database.prepare('SELECT sqlite_version()').pluck().get();
    database.close();
    if (isAtLeast(version.split('.').map(Number), minSqliteVersion)) return undefined;
    return `its SQLite is ${version}, at least ${minSqliteVersion.join('.')} is needed`;
  } catch (error) {
    return error.message;
  }
}

function isAtLeast(version, minimum) {
  const index = minimum.findIndex((part, position) => version[position] !== part);
  return index === -1 || version[index] > minimum[index];
}

/** Runs npm, pointing node-gyp at the locally installed Node.js headers if present to avoid a download. */
function runNpm(root, title, npmArguments) {
  const chosen = process.env.npm_config_nodedir ?? headersPrefix();
  return withCompatibleHeaders(chosen, (prefix) => {
    const env = { ...process.env };
    if (prefix !== undefined) env.npm_config_nodedir = prefix;
    return runQuietly(title, 'npm', npmArguments, { cwd: root, env });
  });
}

/** Returns a message listing the missing build prerequisites, or an empty string if there are none. */
function missingTools() {
  const works = (command) => spawnSync(command, ['--version'], { stdio: 'ignore' }).status === 0;
  const missing = [];
  if (!works('python3')) missing.push('python3');
  if (!works('make')) missing.push('make');
  if (!works('c++') && !works('g++') && !works('clang++')) missing.push('a C++ compiler (g++ or clang++)');
  if (headersPrefix() === undefined) {
    missing.push(
      "Node.js's headers, or a network from which node-gyp can fetch them (set npm_config_nodedir to their location)",
    );
  }
  if (missing.length === 0) return '';
  return (
    '\nThe SQLite binding is compiled if no prebuilt binary can be downloaded.' +
    `\nMissing prerequisites: ${missing.join(', ')}.` +
    '\nOn Debian and Ubuntu: apt-get install build-essential python3'
  );
}

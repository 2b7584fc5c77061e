// Installs the packages in the lock file, and verifies that the SQLite binding loads.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { runQuietly } from './run-quietly.mjs';

/**
 * Installs the packages unless they match the lock file.
 *
 * @throws Error if npm fails, or if the SQLite binding does not load on this host.
 */
export async function installIfMissing(root) {
  if (!packagesAreCurrent(root)) await install(root);
  checkSqlite(root);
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
  // No package needs its scripts. npm would run node-gyp for the prebuilt SQLite binding, which requires Python and make.
  const options = ['ci', '--ignore-scripts'];
  const required = Object.entries(readPackages(path.join(root, 'package-lock.json')) ?? {})
    .filter(([location, { optional }]) => location.includes('node_modules/') && optional !== true)
    .map(([location]) => path.join(root, location, 'package.json'));
  const progress = () => `${required.filter((file) => existsSync(file)).length} of ${required.length}`;
  const { code, output } = await runQuietly('Installing packages', 'npm', options, { cwd: root, progress });
  if (code !== 0) throw new Error(`npm ci failed.\n${output}`);
}

function checkSqlite(root) {
  try {
    const Database = createRequire(path.join(root, 'package.json'))('better-sqlite3');
    new Database(':memory:').close();
  } catch (error) {
    throw new Error(
      `the SQLite binding (better-sqlite3) does not load: ${error.message}\n` +
        'To compile it for this host, install Python, make and a C++ compiler, and run: ' +
        'npm --prefix node_modules/better-sqlite3 run build-release',
      { cause: error },
    );
  }
}

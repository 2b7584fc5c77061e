// Prepares a clone and then runs a program:
//   node tools/scripts/bootstrap.mjs [program.js [arguments]]
// Installs the packages if they are missing or differ from the lock file, and transpiles changed sources.
// This file and its static imports use only Node.js built-in modules, because no package may be installed yet.
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildIfStale, isStale } from './bootstrap/build.mjs';
import { installIfMissing } from './bootstrap/install.mjs';
import { requireSupportedPlatform } from './bootstrap/platform.mjs';

const root = path.resolve(import.meta.dirname, '../..');
process.chdir(root);

const [target, ...targetArguments] = process.argv.slice(2);
try {
  requireSupportedPlatform();
  await installIfMissing(root);
  if (isStale(root)) console.error('Building …');
  await buildIfStale(root);
} catch (error) {
  console.error(`kvorum: ${error.message}`);
  process.exit(1);
}

// The program runs in this process, so that it owns the signals, the exit code and the terminal.
if (target !== undefined) {
  const file = path.resolve(root, target);
  process.argv = [process.execPath, file, ...targetArguments];
  await import(pathToFileURL(file).href);
}

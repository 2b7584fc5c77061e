#!/usr/bin/env node
// `kvorum` in a clone: builds what is missing or older than its sources, then runs the command where it was
// typed, so that the files it names are those of that folder.
import path from 'node:path';
import { buildIfStale, isStale } from './bootstrap/build.mjs';
import { installIfMissing } from './bootstrap/install.mjs';

/** Nothing was applied. Node's own code for a failure would mean that a key is absent. */
const notAppliedExitCode = 3;

try {
  const root = path.resolve(import.meta.dirname, '..');
  if (isStale(root)) {
    await installIfMissing(root);
    await buildIfStale(root);
  }
  await import('../dist/cli/main.js');
} catch (error) {
  console.error(`kvorum: ${error.message}`);
  process.exit(notAppliedExitCode);
}

#!/usr/bin/env node
// Runs the `kvorum` CLI from a clone, rebuilding stale output first. Keeps the caller's working directory, so
// that relative paths resolve against it.
import path from 'node:path';
import { buildIfStale, isStale } from './bootstrap/build.mjs';
import { installIfMissing } from './bootstrap/install.mjs';
import { requireSupportedPlatform } from './bootstrap/platform.mjs';

/** Exit code for "nothing was applied". The Node.js default of 1 would mean "key not found". */
const notAppliedExitCode = 3;

try {
  requireSupportedPlatform();
  const root = path.resolve(import.meta.dirname, '../..');
  if (isStale(root)) {
    await installIfMissing(root);
    await buildIfStale(root);
  }
  await import('../../dist/cli/main.js');
} catch (error) {
  console.error(`kvorum: ${error.message}`);
  process.exit(notAppliedExitCode);
}

#!/usr/bin/env node
/**
 * Entry point of the `kvorum` CLI. Dispatches to the client commands, or to the launcher for local clusters.
 */
import { clearConnectionVariables } from './connection/connection-variables.js';

/**
 * Commands handled by the launcher. They have their own options and exit codes, and no connection options.
 */
const launchers = new Map<string, () => Promise<unknown>>([
  ['start', () => import('./local/main.js')],
  ['restore-cluster', () => import('./local/restore.js')],
]);
const [, , first = '', second = ''] = process.argv;
if (first === 'help' && launchers.has(second)) process.argv.splice(2, 2, second, '--help');
const launch = launchers.get(process.argv[2] ?? '');

if (launch !== undefined) {
  process.argv.splice(2, 1);
  clearConnectionVariables();
  await launch();
} else {
  const { runCommandLine } = await import('./command-line.js');
  await runCommandLine();
}

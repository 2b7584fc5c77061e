#!/usr/bin/env node
/**
 * Entry point of the `kvorum` CLI. Dispatches to the client commands, or to the launcher for local clusters.
 */

/**
 * Commands handled by the launcher. They have their own options and exit codes, and no connection options.
 */
const launchers: Record<string, () => Promise<unknown>> = {
  start: () => import('./local/main.js'),
  restore: () => import('./local/restore.js'),
};
const [, , first = '', second = ''] = process.argv;
if (first === 'help' && second === 'start') process.argv.splice(2, 2, second, '--help');
/** With `--data-dir`, `restore` creates a new cluster. Otherwise it restores keys into a running one. */
const hasDataDirectory = process.argv.some((word) => /^--data-dir(=|$)/.test(word));
const name = process.argv[2] ?? '';
const launch = name === 'restore' && !hasDataDirectory ? undefined : launchers[name];

if (launch !== undefined) {
  process.argv.splice(2, 1);
  delete process.env.KVORUM_URL;
  delete process.env.KVORUM_TOKEN;
  delete process.env.KVORUM_TOKEN_FILE;
  delete process.env.KVORUM_CA;
  await launch();
} else {
  const { runCommandLine } = await import('./command-line.js');
  await runCommandLine();
}

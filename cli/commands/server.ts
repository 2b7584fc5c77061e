/**
 * The CLI commands `start`, `restore-cluster` and `unquarantine`. They run the Kvorum server code, which is not
 * included in the CLI's npm package.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';
import { UsageError } from '../exit-codes.js';
import { runSubprocess } from '../subprocess.js';
import type { CommandActionFactory } from './command-definition.js';

const unquarantineProgram = path.resolve(import.meta.dirname, '../../node/unquarantine-main.js');

/** The summaries of the commands that `main.ts` passes to the launcher. */
const launcherCommands = {
  start: 'start a local cluster',
  'restore-cluster': 'restore a backup into a new local cluster',
};

/** Registers `start`, `restore-cluster` and `unquarantine`. */
export function addServerCommands(program: Command, action: CommandActionFactory): void {
  for (const [name, summary] of Object.entries(launcherCommands)) {
    // The action runs only if options precede the command.
    const misplaced = `${name} works only locally and must be the first argument: kvorum ${name} [OPTIONS]`;
    program
      .command(name)
      .description(`${summary}; see \`kvorum ${name} --help\` for its options`)
      .allowExcessArguments()
      .allowUnknownOption()
      .action(action('read', () => Promise.reject(new UsageError(misplaced))));
  }
  program
    .command('unquarantine')
    .description("return a worker's quarantined data to service; run it on the worker's host or in its pod")
    .argument('<DIR>', "the worker's data directory, such as kvorum-data/worker-2, or /data in a pod")
    .argument('[N]', 'number in the names of the quarantined files (default: the highest)')
    .action(action('write', unquarantine));
}

async function unquarantine(
  directory: string,
  number: string | undefined,
  { kube, endpoint }: { kube?: true; endpoint?: string },
): Promise<number> {
  if (kube !== undefined || endpoint !== undefined)
    throw new UsageError(
      'unquarantine works on local files. For a pod, run: kubectl exec POD -- kvorum unquarantine /data',
    );
  if (!existsSync(unquarantineProgram))
    throw new UsageError(
      'this package does not include the server: use the container image or a clone of the repository',
    );
  const command = [process.execPath, unquarantineProgram, directory];
  if (number !== undefined) command.push(number);
  return (await runSubprocess(command, { environment: {} })).code;
}

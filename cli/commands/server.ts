/**
 * The CLI commands `start` and `unquarantine`. Both run the Kvorum server code, which is not included in the
 * CLI's npm package.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';
import { UsageError } from '../exit-codes.js';
import { runSubprocess } from '../subprocess.js';
import type { CommandActionFactory } from './command-definition.js';

const unquarantineProgram = path.resolve(import.meta.dirname, '../../node/unquarantine-main.js');
const misplacedStart = 'start must be the first argument: kvorum start [OPTIONS]';

/** Registers `start` and `unquarantine`. */
export function addServerCommands(program: Command, action: CommandActionFactory): void {
  // `main.ts` passes `kvorum start` to the launcher. This action runs only if options precede the command.
  program
    .command('start')
    .description('start a local cluster; see `kvorum start --help` for its options')
    .allowExcessArguments()
    .action(action('read', () => Promise.reject(new UsageError(misplacedStart))));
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

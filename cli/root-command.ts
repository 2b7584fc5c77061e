/** Defines the `kvorum` command and its global options. The modules in `commands/` add the subcommands. */
import { readFileSync } from 'node:fs';
import { Command, Option } from 'commander';
import { addAuthCommands } from './commands/auth.js';
import { addBackupCommand, addBackupKeygenCommand } from './commands/backup.js';
import { addCompletionCommands } from './commands/completion.js';
import { createDurationOption, type CommandActionFactory } from './commands/command-definition.js';
import { addHistoryCommands } from './commands/history.js';
import { addImportExportCommands } from './commands/import-export.js';
import { addKeyCommands } from './commands/keys.js';
import { addKubernetesCommands } from './commands/kubernetes.js';
import { addLockCommand } from './commands/lock.js';
import { addMultiKeyCommands } from './commands/multi-key.js';
import { addQueueCommands } from './commands/queue.js';
import { addRestoreCommand } from './commands/restore.js';
import { addServerCommands } from './commands/server.js';
import { addStatusCommands } from './commands/status.js';
import { addUiCommand } from './commands/ui.js';
import { addWatchCommand } from './commands/watch.js';
import { addKubeOptions } from './connection/kube-options.js';
import { exitCodes, type CommandOutcome } from './exit-codes.js';

/**
 * A function that executes a CLI command and determines the exit code.
 *
 * @param isWrite - Whether the command writes data, so that a failure may leave the result unknown.
 * @param work - The command's implementation. Resolves to an outcome, or to the exit code of a child process.
 */
type CommandRunner = (isWrite: boolean, work: () => Promise<CommandOutcome | number>) => Promise<void>;

/** The functions that register commands, by their heading in the help text. */
const commandGroups = {
  'Keys:': [addKeyCommands, addMultiKeyCommands, addHistoryCommands, addWatchCommand],
  'Locks and queues:': [addLockCommand, addQueueCommands],
  'Export and backup:': [
    addImportExportCommands,
    addBackupCommand,
    addRestoreCommand,
    addBackupKeygenCommand,
  ],
  'Administration:': [addServerCommands, addStatusCommands, addUiCommand, addAuthCommands],
  'Kubernetes:': [addKubernetesCommands],
  'Other commands:': [addCompletionCommands],
};

/** Creates the root command with all subcommands, which are executed through `run`. */
export function createProgram(run: CommandRunner): Command {
  const timeoutHelp = 'timeout including retries, such as 500ms or 30s; capped at 50s for writes';
  const program = new Command('kvorum')
    .description('Command-line client for Kvorum, a distributed key-value store.')
    .version(ownVersion(), '--version', 'show the version of the CLI')
    .helpOption('-h, --help', 'show this help')
    .configureHelp({ showGlobalOptions: true, minWidthToWrap: 30 })
    .showHelpAfterError(
      'Run `kvorum help` to list the commands, or `kvorum help COMMAND` for the options of one.',
    )
    .exitOverride()
    .option(
      '--endpoint <URL>',
      'comma-separated worker URLs (default: KVORUM_URL, or localhost:7401 to 7404)',
    )
    .option(
      '--ca <FILE>',
      'PEM file with the CA certificate to trust (default: KVORUM_CA, or /etc/kvorum/ca.crt)',
    )
    .addOption(createDurationOption('--timeout <TIME>', timeoutHelp, '15s'))
    .addOption(new Option('-o, --output <FORMAT>', 'output format').choices(['text', 'json']).default('text'))
    .addHelpText('after', helpFooter());
  addKubeOptions(program);
  const action: CommandActionFactory = (access, handler) =>
    function (this: Command) {
      const parameters = [...(this.processedArgs as unknown[]), this.optsWithGlobals()];
      return run(access === 'write', () => handler(...(parameters as never[])));
    };
  for (const [heading, registrations] of Object.entries(commandGroups)) {
    program.commandsGroup(heading);
    for (const register of registrations) register(program, action);
  }
  program.helpCommand('help [COMMAND]', 'show the help of a command');
  return program;
}

/** Reads the version from package.json, relative to the compiled output. */
function ownVersion(): string {
  const file = new URL('../../package.json', import.meta.url);
  return (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
}

function helpFooter(): string {
  const codes = Object.values(exitCodes).map(({ code, meaning }) => `  ${String(code).padEnd(5)}${meaning}`);
  return `
To authenticate, set KVORUM_TOKEN to a bearer token, or KVORUM_TOKEN_FILE to a file that contains one
(default: /etc/kvorum/token).
TIME is a duration with a unit: ms, s, m, h or d.

Exit codes:
${codes.join('\n')}`;
}

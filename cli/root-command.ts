/** Defines the CLI's commands, options and help text. The implementations are in other modules. */
import { readFileSync } from 'node:fs';
import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs, parseInteger, SettingError } from '../platform/configuration/setting.js';
import { completionQuestion, completionScript, kubectlCompletion, shells } from './commands/completion.js';
import type { ControllerOptions } from './connection/controller-discovery.js';
import { exitCodes, UsageError } from './exit-codes.js';
import type { Ending } from './exit-codes.js';
import { get, put, rm } from './commands/keys.js';
import type { GetCommandOptions, PutCommandOptions, RmCommandOptions } from './commands/keys.js';
import { addKubeOptions } from './connection/kube-options.js';
import {
  addBackupCommands,
  addHistoryCommands,
  addListCommands,
  addNumberCommands,
  addWaitingCommands,
} from './more-commands.js';
import { writeData } from './output.js';
import { addQueueCommands } from './commands/queue.js';
import type { StoreOptions } from './connection/connection-options.js';
import { makeToken, whoAmI } from './commands/auth.js';
import { ui } from './commands/ui.js';
import type { UiOptions } from './commands/ui.js';
import { explain, status } from './commands/status.js';

/**
 * Runs a command to completion. `isWrite` states whether an unexpected failure may have changed data. A
 * numeric result is the exit code of a child process.
 */
export type Run = (isWrite: boolean, work: () => Promise<Ending | number>) => Promise<void>;

const usualTimeoutMs = 15_000;
const keyText = 'the key: UTF-8, at most 1,024 bytes';
const ifMatchText = 'only if the key still has this version, as `get -o json` tells it';

export function createProgram(run: Run): Command {
  const program = new Command('kvorum')
    .description('Reads and writes the keys of a Kvorum store.')
    .version(ownVersion(), '--version', 'show the version of this command')
    .helpOption('-h, --help', 'show this, or the options of a command')
    .helpCommand('help [COMMAND]', 'show the options of a command')
    .configureHelp({ showGlobalOptions: true })
    .showHelpAfterError('kvorum help lists all commands, and kvorum help COMMAND what one takes')
    .exitOverride()
    .option(
      '--endpoint <URL>',
      'the store, several addresses separated by commas (KVORUM_URL; else the one on this machine)',
    )
    .option('--ca <FILE>', 'certificate of the CA that the store’s is from (KVORUM_CA)')
    .addOption(
      new Option('--timeout <TIME>', 'how long to try, such as 500ms or 30s; a write at most 50s')
        .argParser(timeOf)
        .default(usualTimeoutMs, '15s'),
    )
    .addOption(
      new Option('-o, --output <FORM>', 'what is written to stdout')
        .choices(['text', 'json'])
        .default('text'),
    )
    .addHelpText('after', closing());
  addKubeOptions(program);
  addKeyCommands(program, run);
  addHistoryCommands(program, run, timeOf);
  addListCommands(program, run);
  addNumberCommands(program, run, timeOf);
  addWaitingCommands(program, run, timeOf);
  addQueueCommands(program, run, timeOf);
  addBackupCommands(program, run);
  addViewCommands(program, run);
  addUiCommand(program, run);
  addAccessCommands(program, run);
  addOtherCommands(program, run);
  return program;
}

function addKeyCommands(program: Command, run: Run): void {
  program
    .command('get')
    .description('write the value of a key to stdout, byte for byte')
    .argument('<KEY>', keyText)
    .option('--at <VERSION>', 'what it had in this version, as `history` tells it')
    .action((key: string, _options, command: Command) =>
      run(false, () => get(key, command.optsWithGlobals<GetCommandOptions>())),
    );
  program
    .command('put')
    .alias('set')
    .description('store a value')
    .argument('<KEY>', keyText)
    .argument('[VALUE]', 'the value itself, - for stdin, or @FILE; without it what is piped in')
    .addOption(new Option('--if-absent', 'only if the key does not exist').conflicts('ifMatch'))
    .option('--if-match <VERSION>', ifMatchText)
    .option('--ttl <TIME>', 'time to live, such as 30m; "keep" preserves the current expiry time', ttlOf)
    .addOption(
      new Option('--with <KEY>', 'the key ends with this one, which has the same {tag}').conflicts('ttl'),
    )
    .option('--type <TYPE>', 'media type to keep with the value (default: text for VALUE, else bytes)')
    .action((key: string, value: string | undefined, _options, command: Command) =>
      run(true, () => put(key, value, command.optsWithGlobals<PutCommandOptions>())),
    );
  program
    .command('rm')
    .alias('del')
    .description('delete a key, or all that begin alike')
    .argument('<KEY>', keyText)
    .addOption(new Option('--if-match <VERSION>', ifMatchText).conflicts('recursive'))
    .option('-r, --recursive', 'every key that begins with KEY; stdout tells how many')
    .action((key: string, _options, command: Command) =>
      run(true, () => rm(key, command.optsWithGlobals<RmCommandOptions>())),
    );
}

function addViewCommands(program: Command, run: Run): void {
  program
    .command('status')
    .description('show what fails, what it waits for, and the next command to type')
    .option('--controller <URL>', 'the controller (default: localhost:7400 for the store on this machine)')
    .action((_options, command: Command) =>
      run(false, () => status(command.optsWithGlobals<ControllerOptions>())),
    );
  program
    .command('explain')
    .description('show where a key lives, and whether it can be used')
    .argument('<KEY>', keyText)
    .action((key: string, _options, command: Command) =>
      run(false, () => explain(key, command.optsWithGlobals<StoreOptions>())),
    );
}

function addUiCommand(program: Command, run: Run): void {
  program
    .command('ui')
    .description('show the store and its data in the browser, at one address on this machine')
    .option('--controller <URL>', 'the controller (default: where the workers say)')
    .option('--port <N>', 'the port of that address (default: any that is free)', portOf)
    .option('--no-open', 'only write the address')
    .action((_options, command: Command) => run(false, () => ui(command.optsWithGlobals<UiOptions>())));
}

function addAccessCommands(program: Command, run: Run): void {
  program
    .command('whoami')
    .description('show whom the store takes you for, and what you may do')
    .action((_options, command: Command) =>
      run(false, () => whoAmI(command.optsWithGlobals<StoreOptions>())),
    );
  program
    .command('token')
    .description('make a token that lets a program in')
    .addArgument(
      new Argument('<new>', 'writes it, and its hash for the file of `start --access-policy-file`').choices([
        'new',
      ]),
    )
    .action((_new, _options, command: Command) =>
      run(false, () => makeToken(command.optsWithGlobals<StoreOptions>())),
    );
}

function addOtherCommands(program: Command, run: Run): void {
  program
    .command('start')
    .description(
      'start a store on this machine, as `npm start` does; it has options of its own: start --help',
    )
    .allowExcessArguments()
    .action(() =>
      run(false, () => Promise.reject(new UsageError('start comes before its options: kvorum start …'))),
    );
  program
    .command('completion')
    .description('write what a shell needs to complete commands: source <(kvorum completion bash)')
    .argument('<SHELL>', shells.join(' or '))
    .action((shell: string) =>
      run(false, async () => {
        await writeData(await completionScript(program, shell));
        return 'done';
      }),
    );
  program
    .command(completionQuestion, { hidden: true })
    .argument('[WORDS...]')
    .action((words: string[]) =>
      run(false, async () => {
        await writeData(kubectlCompletion(program, words));
        return 'done';
      }),
    );
}

function ttlOf(text: string): number | 'keep' {
  return text === 'keep' ? text : timeOf(text);
}

/**
 * Parses a duration into milliseconds. A unit is required, because bare numbers mean seconds for API TTLs but
 * milliseconds for settings.
 */
function timeOf(text: string): number {
  if (/^\d+$/.test(text)) throw new InvalidArgumentError(`It needs a unit: ${text}s or ${text}ms.`);
  return parsed(() => parseDurationMs(text, { min: 1, max: 2 ** 31 - 1 }));
}

function portOf(text: string): number {
  return parsed(() => parseInteger(text, { min: 0, max: 65_535 }));
}

function parsed(parse: () => number): number {
  try {
    return parse();
  } catch (error) {
    if (error instanceof SettingError) throw new InvalidArgumentError(`It ${error.message}.`);
    throw error;
  }
}

/** Reads the version from package.json, relative to the compiled output. */
function ownVersion(): string {
  const file = new URL('../../package.json', import.meta.url);
  return (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
}

function closing(): string {
  const codes = Object.values(exitCodes).map(({ code, meaning }) => `  ${String(code).padEnd(5)}${meaning}`);
  return `
A token is taken from KVORUM_TOKEN alone.

Exit codes:
${codes.join('\n')}`;
}

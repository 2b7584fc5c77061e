/** The `watch` command: prints committed changes, syncs them to a directory, or runs a command for each. */
import { Option, type Command } from 'commander';
import { watch as watchChanges, type Change } from '../../client/src/index.js';
import { raiseSignal } from '../../platform/signal-handlers.js';
import { runSubprocess } from '../subprocess.js';
import type { CommandOutcome } from '../exit-codes.js';
import { DirectoryMirror } from '../directory-mirror.js';
import { entryToJson } from './keys.js';
import { printNotice, writeData, writeJson } from '../output.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import type { CommandActionFactory } from './command-definition.js';
import { tryDecodeUtf8 } from '../../client/src/utf8.js';

interface WatchCommandOptions extends ConnectionOptions {
  syncDir?: string;
  initial?: true;
  since?: string;
}

const maxValueLength = 100;

/** Watches until the process receives a signal or the cluster rejects the watch. */
async function watch(
  prefix: string,
  command: readonly string[],
  options: WatchCommandOptions,
): Promise<CommandOutcome> {
  const { syncDir, output } = options;
  const mirror = syncDir === undefined ? undefined : await DirectoryMirror.open(syncDir, prefix);
  const selection = {
    prefix: validateArgumentText(prefix),
    initial: mirror !== undefined || options.initial === true,
  };
  const onError = ({ message }: Error) => printNotice(`retrying the watch: ${message}`);
  const changes = watchChanges(createClient(options), { ...selection, since: options.since, onError });
  let isSynced = !selection.initial;
  for await (const change of changes) {
    await mirror?.apply(change);
    if (command.length === 0 && (mirror === undefined || output === 'json'))
      await printChange(change, changes.cursor, output);
    if (change.type === 'synced') isSynced = true;
    if (change.type === 'reset') isSynced = false;
    // Run the command once after the initial state, and then once per change.
    if (command.length > 0 && isSynced) await runForChange(command, change, changes.cursor);
  }
  return 'done';
}

async function printChange(
  change: Change<Uint8Array>,
  cursor: string | undefined,
  output: ConnectionOptions['output'],
): Promise<void> {
  if (output === 'json') {
    return writeJson({
      ...(change.type === 'put' ? { type: 'put', ...entryToJson(change) } : change),
      cursor,
    });
  }
  if (change.type === 'put') return writeData(`put ${change.key} ${formatValue(change.value)}\n`);
  if (change.type === 'delete') return writeData(`${change.expired ? 'expire' : 'delete'} ${change.key}\n`);
  if (change.type === 'reset') printNotice('the change history was compacted; listing all keys again');
}

/** Formats a value as a single, truncated line. */
function formatValue(value: Uint8Array): string {
  const text = tryDecodeUtf8(value);
  if (text === null) return `(${value.length} bytes)`;
  const line = /\p{Control}/u.test(text) ? JSON.stringify(text) : text;
  return line.length > maxValueLength ? `${line.slice(0, maxValueLength)}…` : line;
}

async function runForChange(
  command: readonly string[],
  change: Change<Uint8Array>,
  cursor = '',
): Promise<void> {
  const keyVariables: Record<string, string> =
    'key' in change ? { KVORUM_KEY: change.key, KVORUM_VERSION: change.version } : {};
  const environment = { KVORUM_CHANGE: change.type, KVORUM_CURSOR: cursor, ...keyVariables };
  const { code, receivedSignal } = await runSubprocess(command, { environment });
  // A signal such as Ctrl-C stops the watch as well as the command.
  if (receivedSignal !== undefined) raiseSignal(receivedSignal);
  if (code !== 0) printNotice(`${command[0]} exited with code ${code}`);
}

/** Registers `watch`. */
export function addWatchCommand(program: Command, action: CommandActionFactory): void {
  program
    .command('watch')
    .description('print changes, sync them to a directory, or run a command for each')
    .argument('<PREFIX>', "key prefix; '' for all keys")
    .argument(
      '[COMMAND...]',
      'command to run, after --; receives KVORUM_CHANGE, KVORUM_KEY, KVORUM_VERSION and KVORUM_CURSOR',
    )
    .option('--initial', 'report the existing keys first')
    .addOption(
      new Option('--since <CURSOR>', 'resume from a cursor, as printed with `-o json`').conflicts('syncDir'),
    )
    .option('--sync-dir <DIR>', 'mirror the keys to a dedicated directory, one file per key')
    .action(action('read', watch));
}

/** The `get`, `put` and `rm` commands. They use the client library, which retries during a failover. */
import { Option, type Command } from 'commander';
import { deleteKeys, type Entry } from '../../client/src/index.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { withSlowOperationNotice, printNotice, writeData, writeJson, writeResult } from '../output.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import { validateArgumentText, readValue } from '../value-input.js';
import { parseDuration, sharedHelpTexts, type CommandActionFactory } from './command-definition.js';
import { toJsonValueFields } from '../../platform/json-value-fields.js';
import { handleSignals, raiseSignal } from '../../platform/signal-handlers.js';

interface PutCommandOptions extends ConnectionOptions {
  ifAbsent?: boolean;
  ifMatch?: string;
  contentType?: string;
  /** TTL in milliseconds, or `keep` to preserve the current expiry time. */
  ttl?: number | 'keep';
}

interface GetCommandOptions extends ConnectionOptions {
  atVersion?: string;
}

interface RmCommandOptions extends Pick<PutCommandOptions, 'ifMatch'>, ConnectionOptions {
  recursive?: true;
  dryRun?: true;
}

const newline = 10;
const mediaType = /^[\x21-\x7e][\x20-\x7e]{0,254}$/;

async function get(key: string, options: GetCommandOptions): Promise<CommandOutcome> {
  const store = createClient(options);
  const validKey = validateArgumentText(key);
  const entry = await withSlowOperationNotice(() => store.get(validKey, { version: options.atVersion }));
  if (entry === undefined) return reportMissingKey(key, options.atVersion);
  if (options.output === 'json') {
    await writeJson(entryToJson(entry));
  } else {
    await writeData(entry.value);
    // On a terminal only, add a newline so that the prompt does not follow the value on the same line.
    if (process.stdout.isTTY && entry.value.at(-1) !== newline) await writeData('\n');
  }
  return 'done';
}

async function put(
  key: string,
  source: string | undefined,
  options: PutCommandOptions,
): Promise<CommandOutcome> {
  const { ifAbsent, ifMatch, contentType: type } = options;
  checkContentType(type);
  const validKey = validateArgumentText(key);
  const { bytes, contentType } = await readValue(source);
  const ttl = typeof options.ttl === 'number' ? options.ttl / 1_000 : options.ttl;
  const condition = { ttl, ...(ifMatch === undefined ? { ifAbsent } : { ifMatch }) };
  const store = createClient(options, type ?? contentType);
  const result = await runInterruptibleWrite(() => store.put(validKey, bytes, condition));
  if (options.output === 'json') await writeJson(result);
  return 'done';
}

export function checkContentType(type: string | undefined): void {
  if (type !== undefined && !mediaType.test(type))
    throw new UsageError(`--content-type '${type}' is not a valid media type`);
}

async function rm(key: string, options: RmCommandOptions): Promise<CommandOutcome> {
  const { ifMatch } = options;
  const validKey = validateArgumentText(key);
  if (options.recursive === true) return rmAll(validKey, options);
  if (options.dryRun === true) throw new UsageError('--dry-run requires --recursive; nothing was deleted');
  const condition = ifMatch === undefined ? {} : { ifMatch };
  const result = await runInterruptibleWrite(() => createClient(options).delete(validKey, condition));
  if (result === undefined) return reportMissingKey(key);
  if (options.output === 'json') await writeJson(result);
  return 'done';
}

async function rmAll(prefix: string, options: RmCommandOptions): Promise<CommandOutcome> {
  if (prefix === '') throw new UsageError('an empty prefix would delete every key; nothing was deleted');
  const { dryRun = false } = options;
  const run = dryRun ? withSlowOperationNotice : runInterruptibleWrite;
  const deleted = await run(() => deleteKeys(createClient(options), { prefix, dryRun }));
  await writeResult(options, dryRun ? { count: deleted } : { deleted }, `${deleted}\n`);
  return deleted === 0 ? 'no' : 'done';
}

function reportMissingKey(key: string, version?: string): CommandOutcome {
  const where = version === undefined ? '' : ` at version ${version}`;
  printNotice(`key ${JSON.stringify(key)} not found${where}`);
  return 'no';
}

/**
 * Returns the JSON form of an entry. Values that are not UTF-8 use `valueBase64`, so the two cannot be
 * confused.
 */
export function entryToJson({ key, value, version }: Entry<Uint8Array>): object {
  return { key, ...toJsonValueFields(value), version };
}

/**
 * Runs the write request of a CLI command. If the user presses Ctrl-C meanwhile, prints a warning that the
 * write may still be applied. The process then terminates by SIGINT, so that a shell script that called it
 * also stops.
 */
export async function runInterruptibleWrite<Result>(write: () => Promise<Result>): Promise<Result> {
  const removeHandler = handleSignals(['SIGINT'], (signal) => {
    printNotice('interrupted: the write may have been applied, or may be applied later');
    removeHandler();
    raiseSignal(signal);
  });
  try {
    return await withSlowOperationNotice(write);
  } finally {
    removeHandler();
  }
}

/** Registers `get`, `put` and `rm`. */
export function addKeyCommands(program: Command, action: CommandActionFactory): void {
  const ifMatchHelp = 'succeed only if the key has this version, as printed by `get -o json`';
  const atVersionHelp = 'print the value of this version, as listed by `history` (default: the latest)';
  const ttlHelp = 'time to live, such as 30m; "keep" preserves the current expiry time (default: no expiry)';
  program
    .command('get')
    .description('print the value of a key, byte for byte')
    .argument('<KEY>', sharedHelpTexts.key)
    .option('--at-version <VERSION>', atVersionHelp)
    .action(action('read', get));
  program
    .command('put')
    .alias('set')
    .description('set the value of a key')
    .argument('<KEY>', sharedHelpTexts.key)
    .argument('[VALUE]', sharedHelpTexts.value)
    .addOption(new Option('--if-absent', 'succeed only if the key does not exist').conflicts('ifMatch'))
    .option('--if-match <VERSION>', ifMatchHelp)
    .option('--ttl <TIME>', ttlHelp, (text) => (text === 'keep' ? text : parseDuration(text)))
    .option('--content-type <TYPE>', sharedHelpTexts.contentType)
    .action(action('write', put));
  program
    .command('rm')
    .aliases(['del', 'delete'])
    .description('delete a key, or all keys with a prefix')
    .argument('<KEY>', sharedHelpTexts.key)
    .addOption(new Option('--if-match <VERSION>', ifMatchHelp).conflicts('recursive'))
    .option('-r, --recursive', 'delete all keys with the prefix KEY, and print their number')
    .option('--dry-run', 'with -r, print the number of keys without deleting them')
    .action(action('write', rm));
}

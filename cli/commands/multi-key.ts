/** The `ls`, `incr` and `txn` commands. */
import { isUtf8 } from 'node:buffer';
import { buffer } from 'node:stream/consumers';
import { InvalidArgumentError, type Command } from 'commander';
import { tryParseJson } from '../../core/json.js';
import { sendTransaction } from '../../client/src/operations/transaction-request.js';
import { asHttpCollection } from '../../client/src/transport/json-request.js';
import { increment, listKeys } from '../../client/src/index.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { readInput } from '../input-file.js';
import { withSlowOperationNotice, writeJson, writeResult } from '../output.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import {
  parseDuration,
  sharedHelpTexts,
  toSeconds,
  type CommandActionFactory,
} from './command-definition.js';

interface LsOptions extends ConnectionOptions {
  recursive?: true;
  long?: true;
  reverse?: true;
  start?: string;
  end?: string;
  limit?: number;
}

interface IncrOptions extends ConnectionOptions {
  min?: number;
  max?: number;
  /** TTL of a newly created counter, in milliseconds. */
  ttl?: number;
}

/** Prints keys as they arrive, because there may be millions. */
async function ls(prefix: string, options: LsOptions): Promise<CommandOutcome> {
  const { recursive = false, long = false, reverse, start, end, limit } = options;
  const delimiter = recursive || (start ?? end) !== undefined ? undefined : '/';
  const store = createClient(options);
  const range = { prefix: validateArgumentText(prefix), start, end };
  for await (const row of listKeys(store, { ...range, delimiter, reverse, limit })) {
    const { key, version } = row;
    const line = long ? `${(version ?? '').padEnd(20)}  ${key}\n` : `${key}\n`;
    await writeResult(options, version === undefined ? { prefix: key } : row, line);
  }
  return 'done';
}

async function incr(key: string, by: number, options: IncrOptions): Promise<CommandOutcome> {
  const { min, max } = options;
  const ttl = toSeconds(options.ttl);
  const validKey = validateArgumentText(key);
  const value = await withSlowOperationNotice(() =>
    increment(createClient(options), validKey, by, { min, max, ttl }),
  );
  await writeResult(options, { key, value }, `${value}\n`);
  return 'done';
}

/** Sends the JSON in `file` to `/v1/txn` and prints the response. */
async function txn(file: string, options: ConnectionOptions): Promise<CommandOutcome> {
  const content = parseJsonObject(await readText(file), file);
  const store = asHttpCollection(createClient(options));
  await writeJson(await withSlowOperationNotice(() => sendTransaction(store, { content })));
  return 'done';
}

async function readText(file: string): Promise<string> {
  const bytes = await buffer(readInput(file));
  if (!isUtf8(bytes)) throw new UsageError(`${file} is not valid UTF-8; use valueBase64 for binary values`);
  return new TextDecoder().decode(bytes);
}

function parseJsonObject(source: string, file: string): object {
  const content = tryParseJson(source);
  if (typeof content === 'object' && content !== null) return content;
  throw new UsageError(`${file} must contain a JSON object such as {"if":[…],"do":[…],"read":[…]}`);
}

/** Registers `ls`, `incr` and `txn`. */
export function addMultiKeyCommands(program: Command, action: CommandActionFactory): void {
  const ttlHelp = 'time to live if the counter is created, such as 60s (default: no expiry)';
  program
    .command('ls')
    .alias('keys')
    .description('list keys, grouped by "/" like directories')
    .argument('[PREFIX]', sharedHelpTexts.prefix, '')
    .option('-r, --recursive', 'list all keys with the prefix, without grouping')
    .option('-l, --long', 'also print versions')
    .option('--reverse', 'list in descending order')
    .option('--start <KEY>', 'list from this key, instead of by prefix; implies -r', (key) =>
      validateArgumentText(key),
    )
    .option('--end <KEY>', 'list up to but excluding this key, instead of by prefix; implies -r', (key) =>
      validateArgumentText(key),
    )
    .option('--limit <N>', 'list at most N keys (default: all)', parseSignedInteger)
    .action(action('read', ls));
  program
    .command('incr')
    .description('atomically increment a counter, and print its new value')
    .argument('<KEY>', 'key of the counter; a missing key counts as 0')
    .argument('[BY]', 'integer to add; put -- before a negative one', parseSignedInteger, 1)
    .option('--min <N>', 'fail if the result would be less than N', parseSignedInteger)
    .option('--max <N>', 'fail if the result would be greater than N', parseSignedInteger)
    .option('--ttl <TIME>', ttlHelp, parseDuration)
    .action(action('write', incr));
  program
    .command('txn')
    .description('check, read and write several keys in one atomic transaction')
    .argument('<FILE>', 'JSON file with the request body of /v1/txn, or - for stdin')
    .action(action('write', txn));
}

function parseSignedInteger(text: string): number {
  const number = /^-?\d+$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new InvalidArgumentError('Expected an integer.');
}

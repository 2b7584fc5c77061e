/** The `get`, `put` and `rm` commands. They use the client library, which retries during a failover. */
import { deleteKeys } from '../../client/index.js';
import type { Entry } from '../../client/index.js';
import { UsageError } from '../exit-codes.js';
import type { Ending } from '../exit-codes.js';
import { patiently, say, writeData, writeJson } from '../output.js';
import { storeOf } from '../connection/connection-options.js';
import type { StoreOptions } from '../connection/connection-options.js';
import { argumentText, readValue } from '../value-input.js';

export interface PutCommandOptions extends StoreOptions {
  ifAbsent?: boolean;
  ifMatch?: string;
  type?: string;
  /** TTL in milliseconds, or `keep` to preserve the current expiry time. */
  ttl?: number | 'keep';
  with?: string;
}

export interface GetCommandOptions extends StoreOptions {
  at?: string;
}

export interface RmCommandOptions extends Pick<PutCommandOptions, 'ifMatch'>, StoreOptions {
  recursive?: true;
}

const newline = 10;
const mediaType = /^[\x21-\x7e][\x20-\x7e]{0,254}$/;

export async function get(key: string, options: GetCommandOptions): Promise<Ending> {
  const store = storeOf(options);
  const checked = argumentText(key);
  const entry = await patiently(() => store.get(checked, { version: options.at }));
  if (entry === undefined) return noSuchKey(key, options.at);
  if (options.output === 'json') {
    await writeJson(jsonOf(entry));
  } else {
    await writeData(entry.value);
    // On a terminal only, add a newline so that the prompt does not follow the value on the same line.
    if (process.stdout.isTTY && entry.value.at(-1) !== newline) await writeData('\n');
  }
  return 'done';
}

export async function put(
  key: string,
  source: string | undefined,
  options: PutCommandOptions,
): Promise<Ending> {
  const { ifAbsent, ifMatch, type } = options;
  checkType(type);
  const checked = argumentText(key);
  const { bytes, contentType } = await readValue(source);
  const ttl = typeof options.ttl === 'number' ? options.ttl / 1_000 : options.ttl;
  const condition = { ttl, owner: options.with, ...(ifMatch === undefined ? { ifAbsent } : { ifMatch }) };
  const store = storeOf(options, type ?? contentType);
  const receipt = await writing(() => store.put(checked, bytes, condition));
  if (options.output === 'json') await writeJson(receipt);
  return 'done';
}

export function checkType(type: string | undefined): void {
  if (type !== undefined && !mediaType.test(type)) throw new UsageError(`--type '${type}' is no media type`);
}

export async function rm(key: string, options: RmCommandOptions): Promise<Ending> {
  const { ifMatch } = options;
  const checked = argumentText(key);
  if (options.recursive === true) return rmAll(checked, options);
  const condition = ifMatch === undefined ? {} : { ifMatch };
  const receipt = await writing(() => storeOf(options).delete(checked, condition));
  if (receipt === undefined) return noSuchKey(key);
  if (options.output === 'json') await writeJson(receipt);
  return 'done';
}

async function rmAll(prefix: string, options: StoreOptions): Promise<Ending> {
  const deleted = await writing(() => deleteKeys(storeOf(options), { prefix }));
  if (options.output === 'json') await writeJson({ deleted });
  else await writeData(`${deleted}\n`);
  return deleted === 0 ? 'no' : 'done';
}

function noSuchKey(key: string, version?: string): Ending {
  const where = version === undefined ? '' : ` with a value in version ${version}`;
  say(`there is no key ${JSON.stringify(key)}${where}`);
  return 'no';
}

/**
 * Returns the JSON form of an entry. Values that are not UTF-8 use `valueBase64`, so the two cannot be
 * confused.
 */
export function jsonOf({ key, value, version }: Entry<Uint8Array>): object {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(value);
    return { key, value: text, version };
  } catch {
    return { key, valueBase64: Buffer.from(value).toString('base64'), version };
  }
}

/**
 * Runs a write. On Ctrl-C, warns that the outcome is unknown and re-raises SIGINT, so that a calling script
 * stops too.
 */
export async function writing<Result>(write: () => Promise<Result>): Promise<Result> {
  const interrupted = () => {
    say('interrupted: the write may have been applied, or may still be');
    process.kill(process.pid, 'SIGINT');
  };
  process.once('SIGINT', interrupted);
  try {
    return await patiently(write);
  } finally {
    process.off('SIGINT', interrupted);
  }
}

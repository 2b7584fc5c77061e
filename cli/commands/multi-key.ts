/** The `ls`, `incr` and `txn` commands. */
import { isUtf8 } from 'node:buffer';
import { buffer } from 'node:stream/consumers';
import { ask, storeOf as partsOf } from '../../client/json-call.js';
import { increment, listKeys } from '../../client/index.js';
import { UsageError } from '../exit-codes.js';
import type { Ending } from '../exit-codes.js';
import { readInput } from '../input-file.js';
import { patiently, writeData, writeJson } from '../output.js';
import { storeOf } from '../connection/connection-options.js';
import type { StoreOptions } from '../connection/connection-options.js';
import { argumentText } from '../value-input.js';

export interface LsOptions extends StoreOptions {
  recursive?: true;
  long?: true;
  reverse?: true;
}

export interface IncrOptions extends StoreOptions {
  min?: number;
  max?: number;
  /** TTL of a newly created counter, in milliseconds. */
  ttl?: number;
}

/** Prints keys as they arrive, because there may be millions. */
export async function ls(prefix: string, options: LsOptions): Promise<Ending> {
  const { output, recursive = false, long = false, reverse } = options;
  const delimiter = recursive ? undefined : '/';
  for await (const row of listKeys(storeOf(options), { prefix: argumentText(prefix), delimiter, reverse })) {
    const { key, version } = row;
    if (output === 'json') await writeJson(version === undefined ? { prefix: key } : row);
    else await writeData(long ? `${(version ?? '').padEnd(20)}  ${key}\n` : `${key}\n`);
  }
  return 'done';
}

export async function incr(key: string, by: number, options: IncrOptions): Promise<Ending> {
  const { min, max, output } = options;
  const ttl = options.ttl === undefined ? undefined : options.ttl / 1_000;
  const checked = argumentText(key);
  const value = await patiently(() => increment(storeOf(options), checked, by, { min, max, ttl }));
  if (output === 'json') await writeJson({ key, value });
  else await writeData(`${value}\n`);
  return 'done';
}

/** Sends the JSON in `file` to `/v1/txn` and prints the response. */
export async function txn(file: string, options: StoreOptions): Promise<Ending> {
  const content = jsonIn(await contentOf(file), file);
  const call = { method: 'POST', target: '/v1/txn', content, field: 'rows' } as const;
  await writeJson(await patiently(() => ask<object>(partsOf(storeOf(options)), call)));
  return 'done';
}

async function contentOf(file: string): Promise<string> {
  const bytes = await buffer(readInput(file));
  if (!isUtf8(bytes)) throw new UsageError(`${file} is not valid UTF-8; use valueBase64 for binary values`);
  return new TextDecoder().decode(bytes);
}

function jsonIn(source: string, file: string): object {
  try {
    const content = JSON.parse(source) as unknown;
    if (typeof content === 'object' && content !== null) return content;
  } catch {
    // Invalid JSON is reported below.
  }
  throw new UsageError(`${file} is no JSON object such as {"if":[…],"do":[…],"read":[…]}`);
}

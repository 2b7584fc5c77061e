/** Reads the value for `put` or `enqueue` from the argument, stdin or a file. */
import { createReadStream, fstatSync } from 'node:fs';
import { UsageError } from './exit-codes.js';
import { readStreamWithLimit } from '../platform/read-stream-with-limit.js';

export interface ValueInput {
  bytes: Uint8Array;
  contentType: string;
}

/**
 * Maximum size of a value that the CLI reads, in bytes. No cluster can be configured to accept larger values.
 */
const maxValueBytes = 16 * 1024 * 1024;
const binaryType = 'application/octet-stream';

export async function readValue(source: string | undefined): Promise<ValueInput> {
  if (source === undefined && !isStdinRedirected()) {
    throw new UsageError(`missing value: pass VALUE ('' for an empty value), - for stdin, or @FILE`);
  }
  if (source === undefined || source === '-') {
    return { bytes: await readAll(process.stdin, 'stdin'), contentType: binaryType };
  }
  if (source.startsWith('@')) {
    const file = source.slice(1);
    return { bytes: await readAll(createReadStream(file), file), contentType: binaryType };
  }
  return { bytes: Buffer.from(validateArgumentText(source)), contentType: 'text/plain; charset=utf-8' };
}

/**
 * Returns an argument, rejecting it if it contains U+FFFD. Node.js substitutes that character for invalid
 * UTF-8, so the command would otherwise act on a different key or value than the user typed.
 */
export function validateArgumentText(argument: string): string {
  if (!argument.includes('\ufffd')) return argument;
  throw new UsageError(
    `${JSON.stringify(argument)} is not valid UTF-8; keys must be UTF-8, and binary values must be passed with - or @FILE`,
  );
}

/**
 * Returns whether stdin is a pipe, file or socket. Only then is an omitted value argument read from stdin, so
 * that `/dev/null` does not cause an empty value to be stored.
 */
function isStdinRedirected(): boolean {
  const input = fstatSync(0);
  return input.isFIFO() || input.isFile() || input.isSocket();
}

async function readAll(stream: AsyncIterable<Uint8Array>, name: string): Promise<Uint8Array> {
  const bytes = await readStreamWithLimit(stream, maxValueBytes).catch((error: unknown) => {
    throw new UsageError(`cannot read ${name}: ${(error as Error).message}`, { cause: error });
  });
  if (bytes === null) throw new UsageError(`${name} exceeds the maximum value size of 16 MiB`);
  return bytes;
}

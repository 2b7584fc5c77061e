/** CLI output. Data goes to stdout unmodified, and messages for the user go to stderr. */
import { writeSync } from 'node:fs';
import { exitCodes } from './exit-codes.js';

const stdoutDescriptor = 1;
const slowNoticeMs = 2_000;

/**
 * Writes to stdout and resolves when all bytes are written. Uses `writeSync` because the Node.js stream
 * treats a partial write on a full disk as success. Exits successfully on EPIPE, as when piped into `head`,
 * so that a list or watch does not keep running.
 */
export async function writeData(data: string | Uint8Array): Promise<void> {
  const bytes = typeof data === 'string' ? Buffer.from(data) : data;
  let written = 0;
  try {
    while (written < bytes.length) written += writeSync(stdoutDescriptor, bytes, written);
  } catch (error) {
    if (isBrokenPipe(error)) process.exit(exitCodes.done.code);
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
    await drain(bytes.subarray(written));
  }
}

function isBrokenPipe(error: unknown): boolean {
  return (error as NodeJS.ErrnoException | null | undefined)?.code === 'EPIPE';
}

/** Writes the remaining bytes to a non-blocking pipe that is currently full. */
function drain(bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    process.stdout.write(bytes, (error) => {
      if (isBrokenPipe(error)) process.exit(exitCodes.done.code);
      if (error instanceof Error) reject(error);
      else resolve();
    });
  });
}

export function writeJson(value: object): Promise<void> {
  return writeData(`${JSON.stringify(value)}\n`);
}

/** Writes a command's result to stdout: `json` with `--output json`, and `text` otherwise. */
export function writeResult(options: { output: 'text' | 'json' }, json: object, text: string): Promise<void> {
  return options.output === 'json' ? writeJson(json) : writeData(text);
}

/** Prints a message for the user to stderr. */
export function printNotice(text: string): void {
  process.stderr.write(`kvorum: ${text}\n`);
}

/** Runs `operation`, and prints a notice to a terminal if it has not finished after two seconds. */
export async function withSlowOperationNotice<Result>(operation: () => Promise<Result>): Promise<Result> {
  const notify = () => {
    if (process.stderr.isTTY) printNotice('no response yet; retrying until --timeout expires');
  };
  const timer = setTimeout(notify, slowNoticeMs);
  try {
    return await operation();
  } finally {
    clearTimeout(timer);
  }
}

/** Formats rows as aligned columns. The first row is the header. */
export function formatTable(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const lineOf = (row: readonly string[]) => row.map((cell, column) => cell.padEnd(widths[column] ?? 0));
  return rows.map((row) => `${lineOf(row).join('  ').trimEnd()}\n`).join('');
}

/** Formats a count with the singular or the regular plural of `noun`, such as `1 key` or `2 keys`. */
export function formatCount(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

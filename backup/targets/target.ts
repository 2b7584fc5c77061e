/**
 * The storage interface for backups. Names are slash-separated paths relative to the target. Files are at
 * most about 64 MiB, so each is written from a single buffer.
 */
import { createHash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { continueChecksum } from '../../platform/checksum.js';

export interface StoredFile {
  name: string;
  bytes: number;
  /** Time of the file's last modification, according to the clock of the storage server. */
  changedAtMs: number;
}

export interface BackupEncryptionKeys {
  /** Public keys. Data files are encrypted to all of them, or left unencrypted if there are none. */
  recipients: readonly string[];
  /** Private keys with which this process can decrypt. */
  identities: readonly string[];
}

export interface BackupTarget {
  /** Human-readable location of the target. */
  readonly description: string;
  /** Encryption keys for `data-files.ts`. If absent, nothing is encrypted. */
  readonly keys?: BackupEncryptionKeys;
  /** Writes a file atomically, replacing any with the same name. It is durable when the promise resolves. */
  put(name: string, content: Uint8Array): Promise<void>;
  get(name: string): Promise<Readable>;
  /** Yields all files whose names start with `prefix`, in no particular order. */
  list(prefix: string): AsyncIterable<StoredFile>;
  /** Deletes a file. A missing file is not an error. */
  delete(name: string): Promise<void>;
}

/**
 * Why an operation on a backup target failed:
 *
 * - `missing`: the file does not exist.
 * - `refused`: the operation was rejected, and an administrator must fix the cause.
 * - `unreachable`: the failure is transient, so a retry may succeed.
 */
export type TargetErrorKind = 'missing' | 'refused' | 'unreachable';

export class TargetError extends Error {
  override readonly name = 'TargetError';

  constructor(
    readonly kind: TargetErrorKind,
    message: string,
    options: ErrorOptions = {},
  ) {
    super(message, options);
  }
}

/** Returns whether `error` reports that a file does not exist in the backup target. */
export function isMissingFileError(error: unknown): boolean {
  return error instanceof TargetError && error.kind === 'missing';
}

const maxUploadAttempts = 5;
const maxDownloadAttempts = 3;
const initialBackoffMs = 500;

/**
 * Opens a file for reading. A target retries a request only until the response starts, so the returned iterator
 * repeats an interrupted download and skips the bytes that it has already yielded. It throws a
 * {@link TargetError} if all attempts fail, or if those bytes have changed.
 */
export async function openStoredFile(target: BackupTarget, name: string): Promise<AsyncIterable<Buffer>> {
  return readWithRetries(target, name, await target.get(name));
}

async function* readWithRetries(target: BackupTarget, name: string, first: Readable): AsyncGenerator<Buffer> {
  const yielded = { bytes: 0, checksum: 0 };
  for (let attempt = 1; ; attempt += 1) {
    const file = attempt === 1 ? first : await target.get(name);
    try {
      for await (const chunk of skipPrefix(file, yielded, `${target.description}: ${name}`)) {
        yielded.bytes += chunk.length;
        yielded.checksum = continueChecksum(chunk, yielded.checksum);
        yield chunk;
      }
      return;
    } catch (error) {
      const isTransient = error instanceof TargetError && error.kind === 'unreachable';
      if (!isTransient || attempt >= maxDownloadAttempts) throw error;
      await pause(initialBackoffMs * 2 ** (attempt - 1));
    }
  }
}

/** Yields the content of a file after its first `bytes`, which must have the given checksum. */
async function* skipPrefix(
  file: AsyncIterable<Buffer>,
  { bytes, checksum }: { bytes: number; checksum: number },
  description: string,
): AsyncGenerator<Buffer> {
  let [remaining, actual] = [bytes, 0];
  for await (const chunk of file) {
    const skipped = chunk.subarray(0, remaining);
    remaining -= skipped.length;
    actual = continueChecksum(skipped, actual);
    if (skipped.length === chunk.length) continue;
    if (actual !== checksum) break;
    yield chunk.subarray(skipped.length);
  }
  if (remaining > 0 || actual !== checksum)
    throw new TargetError('unreachable', `${description} was replaced during the download`);
}

export async function readEntireFile(target: BackupTarget, name: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of await openStoredFile(target, name)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

export function sha256Hex(content: Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/** Returns the SHA-256 hash of a stored file, streaming its content. */
export async function hashStoredFile(target: BackupTarget, name: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of await openStoredFile(target, name)) hash.update(chunk);
  return hash.digest('hex');
}

/**
 * Writes a file, reads it back and compares the hashes, because a target may acknowledge data that it did not
 * store correctly. Transient failures are retried with exponential backoff.
 *
 * @returns The SHA-256 hash, in hexadecimal.
 */
export async function uploadAndVerifyFile(
  target: BackupTarget,
  name: string,
  content: Uint8Array,
): Promise<string> {
  const sha256 = sha256Hex(content);
  for (let attempt = 1; ; attempt += 1) {
    try {
      await target.put(name, content);
      if ((await hashStoredFile(target, name)) === sha256) return sha256;
      throw new TargetError(
        'unreachable',
        `${target.description} returned different content for ${name} than was written`,
      );
    } catch (error) {
      const isTransient = error instanceof TargetError && error.kind !== 'refused';
      if (!isTransient || attempt >= maxUploadAttempts) throw error;
      await pause(initialBackoffMs * 2 ** (attempt - 1));
    }
  }
}

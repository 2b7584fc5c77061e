/** Reads the input file of a command. It may be a pipe or may change, so it is opened and read only once. */
import { createReadStream } from 'node:fs';
import { mkdtempDisposable, open, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { UsageError } from './exit-codes.js';

/**
 * Yields the contents of a file, or of stdin for `-`.
 *
 * @throws UsageError if the file cannot be read.
 */
export async function* readInput(name: string): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* (name === '-' ? process.stdin : createReadStream(name)) as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw new UsageError(`cannot read ${name}: ${(error as Error).message}`, { cause: error });
  }
}

/** A private temporary copy of an input, for commands that validate it before they use it. */
export class InputTempFile {
  private constructor(private readonly file: FileHandle) {}

  /** Creates the file and unlinks it immediately, so that no data is left behind if the process is killed. */
  static async create(): Promise<InputTempFile> {
    await using directory = await mkdtempDisposable(path.join(tmpdir(), 'kvorum-spool-')).catch(
      rethrowSpoolError,
    );
    return new InputTempFile(
      await open(path.join(directory.path, 'input'), 'wx+', 0o600).catch(rethrowSpoolError),
    );
  }

  /** Yields the chunks of an input and appends them to the copy. */
  async *record(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of input) {
      await this.file.appendFile(chunk).catch(rethrowSpoolError);
      yield chunk;
    }
  }

  /** Returns the recorded contents. */
  replay(): AsyncIterable<Uint8Array> {
    return this.file.createReadStream({ start: 0, autoClose: false });
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

function rethrowSpoolError(error: unknown): never {
  const reason = `cannot copy the input to ${tmpdir()}: ${(error as Error).message}`;
  throw new UsageError(`${reason}. Set TMPDIR to a writable directory with enough space`, { cause: error });
}

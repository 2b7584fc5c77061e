/**
 * A `RingStore` that persists the ring in a file. Compare-and-swap runs under a file lock shared by all
 * controllers that use the file. An update takes effect by an atomic rename, and is durable before it is
 * acknowledged.
 *
 *   lock ▶ compare the revision ▶ write a temporary file, fsync ▶ rename ▶ fsync the directory ▶ unlock
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { syncDirectoryAsync } from '../../platform/file-sync.js';
import { tryParseJson } from '../../core/json.js';
import { formatRing, RingJsonError, parseRingJson } from '../../core/ring/ring-json.js';
import { parseRingMetadata, type RingMetadata } from '../../core/ring/ring-metadata.js';
import { checksum } from '../../platform/checksum.js';
import { ProcessLock } from '../../platform/process-lock.js';
import { randomId } from '../../platform/random.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { RingLoadOutcome, RingRevision, RingStore, RingUpdateOutcome } from '../ports.js';

const lockRetryMs = 10;

interface Stored {
  revision: RingRevision;
  record: RingRecord;
  notes: RingMetadata | null;
}

export class LocalRingStore implements RingStore {
  private readonly lockFile: string;
  /** The last text read or written, with its parsed form. An unchanged file is not parsed again. */
  private parsed: { text: string; stored: Stored } | null = null;
  /**
   * Promise of the most recently queued operation on the ring file. Each new operation waits for this
   * promise, so the operations run one at a time.
   */
  private last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly file: string,
    /** Maximum time to wait for the lock, in milliseconds. */
    private readonly lockWaitMs: number,
  ) {
    this.lockFile = `${file}.lock`;
  }

  load(done: (result: RingLoadOutcome) => void): void {
    const failed = (reason: string): RingLoadOutcome => ({ status: 'failed', reason });
    this.run(() => this.loadLocked(), failed, done);
  }

  swap(
    expected: RingRevision | null,
    record: RingRecord,
    notes: RingMetadata,
    done: (result: RingUpdateOutcome) => void,
  ): void {
    const unknown = (reason: string): RingUpdateOutcome => ({ status: 'unknown', reason });
    this.run(() => this.swapLocked(expected, record, notes), unknown, done);
  }

  private run<T>(work: () => Promise<T>, failed: (reason: string) => T, done: (result: T) => void): void {
    const outcome = this.last.then(async () => {
      try {
        return await this.locked(work);
      } catch (error) {
        return failed(error instanceof Error ? error.message : String(error));
      }
    });
    this.last = outcome;
    // Call `done` outside the promise chain, so that its exceptions are not caught here.
    void outcome.then((result) => setImmediate(done, result));
  }

  private async locked<T>(work: () => Promise<T>): Promise<T> {
    const deadline = performance.now() + this.lockWaitMs;
    for (;;) {
      const lock = ProcessLock.tryAcquire(this.lockFile);
      if (lock !== null) {
        try {
          return await work();
        } finally {
          lock.release();
        }
      }
      if (performance.now() > deadline) throw new Error('another controller holds the lock of the ring file');
      await new Promise((resolve) => setTimeout(resolve, lockRetryMs));
    }
  }

  private async loadLocked(): Promise<RingLoadOutcome> {
    const stored = await this.read();
    if (stored === null) return { status: 'absent' };
    // The previous writer may have crashed between the rename and the directory fsync. Sync first, so that
    // the controller never acts on a ring that could be lost.
    await syncDirectoryAsync(path.dirname(this.file));
    return { status: 'loaded', ...stored };
  }

  private async swapLocked(
    expected: RingRevision | null,
    record: RingRecord,
    notes: RingMetadata,
  ): Promise<RingUpdateOutcome> {
    const stored = await this.read();
    if ((stored?.revision ?? null) !== expected) return { status: 'conflict' };
    const revision = `${record.version}-${randomId()}`;
    const text = formatStored(revision, record, notes);
    const temporaryFile = `${this.file}.new`;
    await writeFile(temporaryFile, text, { mode: 0o600, flush: true });
    await rename(temporaryFile, this.file);
    await syncDirectoryAsync(path.dirname(this.file));
    this.parsed = { text, stored: { revision, record, notes } };
    return { status: 'swapped', revision };
  }

  /** Reads the ring file. Returns null if it does not exist, and throws on any other error. */
  private async read(): Promise<Stored | null> {
    let text: string;
    try {
      text = await readFile(this.file, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw error;
    }
    try {
      if (this.parsed?.text !== text) this.parsed = { text, stored: parseStored(text) };
      return this.parsed.stored;
    } catch (error) {
      if (!(error instanceof RingJsonError)) throw error;
      throw new Error(`${this.file} cannot be read: ${error.message}`, { cause: error });
    }
  }
}

function formatStored(revision: RingRevision, record: RingRecord, notes: RingMetadata): string {
  const ring = formatRing(record);
  const metadata = JSON.stringify(notes);
  const head = `"revision": ${JSON.stringify(revision)}, "checksum": ${checksumOf(ring)}`;
  return `{ ${head}, "notesChecksum": ${checksumOf(metadata)}, "notes": ${metadata}, "ring":\n${ring}\n}\n`;
}

/**
 * Returns the CRC-32 of canonically formatted content, which detects corruption but tolerates reformatting of
 * the file.
 */
function checksumOf(formatted: string): number {
  return checksum(new TextEncoder().encode(formatted));
}

/**
 * Parses and verifies the ring file.
 *
 * @throws RingJsonError if it is malformed or the ring's checksum does not match.
 */
function parseStored(text: string): Stored {
  const document = tryParseJson(text);
  if (document === undefined) throw new RingJsonError('the ring file is not JSON');
  if (typeof document !== 'object' || document === null)
    throw new RingJsonError('the content of the ring file is not an object');
  const { revision, checksum, ring, notes, notesChecksum } = document as Record<string, unknown>;
  if (typeof revision !== 'string' || revision === '')
    throw new RingJsonError('the ring file has no revision');
  const record = parseRingJson(ring);
  if (checksum !== checksumOf(formatRing(record)))
    throw new RingJsonError('the stored checksum does not match the ring configuration');
  // Discard corrupt metadata, which could make a healthy replica ineligible to vote. Without metadata, the
  // controller queries the workers again.
  const isMetadataValid = notesChecksum === checksumOf(JSON.stringify(notes));
  return { revision, record, notes: isMetadataValid ? parseRingMetadata(notes) : null };
}

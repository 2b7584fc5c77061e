/**
 * Incremental readers for fixed-length and chunked request bodies (RFC 9112 section 7.1). The buffer grows
 * with the bytes received, not the declared length, so a false length cannot exhaust memory.
 */
import { KvorumError } from '../../../core/errors.js';
import { copyIntoArena } from '../../../core/protocol/wire/byte-arena.js';
import { bodyTooLargeError, type Endpoint } from '../endpoint.js';
import type { RequestHead } from './request-head.js';
import { overloadedError } from '../../../core/rejections.js';
import type { Reservation } from '../../../core/memory/memory-budget.js';

/** The memory of a request, which must grow before the buffer of its body does. */
type BodyBufferBudget = Pick<Reservation, 'grow'>;

export interface RequestBodyDecoder {
  /** Consumes the bytes that belong to the body and returns their count. Throws `KvorumError`. */
  push(bytes: Buffer): number;
  readonly isComplete: boolean;
  /** Returns the body. Call only when `isComplete` is true. */
  value(): Uint8Array;
}

const initialCapacity = 16 * 1024;

class GrowableBuffer {
  private bytes = new Uint8Array(0);
  length = 0;

  constructor(
    private readonly budget: BodyBufferBudget,
    private readonly growthFactor = 2,
  ) {}

  /**
   * Appends received bytes to the request body, and grows the buffer if necessary.
   * @param lengthMax - The maximum length of the whole body, in bytes. The buffer does not grow beyond it.
   */
  push(part: Buffer, lengthMax: number): void {
    const needed = this.length + part.length;
    if (needed > this.bytes.length) this.grow(needed, lengthMax);
    this.bytes.set(part, this.length);
    this.length = needed;
  }

  take(): Uint8Array {
    return this.length === this.bytes.length ? this.bytes : this.bytes.slice(0, this.length);
  }

  private grow(needed: number, lengthMax: number): void {
    const wanted = Math.max(initialCapacity, this.growthFactor * needed);
    const capacity = Math.max(needed, Math.min(wanted, lengthMax));
    if (!this.budget.grow(capacity - this.bytes.length)) throw overloadedError('request_memory');
    const grown = new Uint8Array(capacity);
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }
}

export class FixedLengthBody implements RequestBodyDecoder {
  private readonly buffer: GrowableBuffer;

  constructor(
    private readonly contentLength: number,
    budget: BodyBufferBudget,
  ) {
    // Fast growth avoids copies and rejects a body early, but a declared length alone must not occupy memory.
    this.buffer = new GrowableBuffer(budget, 16);
  }

  get isComplete(): boolean {
    return this.buffer.length === this.contentLength;
  }

  push(bytes: Buffer): number {
    const taken = Math.min(bytes.length, this.contentLength - this.buffer.length);
    this.buffer.push(bytes.subarray(0, taken), this.contentLength);
    return taken;
  }

  value(): Uint8Array {
    return this.buffer.take();
  }
}

/**
 * Maximum length of a chunk size line or a trailer line in a chunked body, in bytes. Chunk extensions and
 * trailers are accepted but ignored.
 */
const lineBytesMax = 256;
const trailerLinesMax = 32;
const chunkSize = /^([0-9A-Fa-f]{1,8})[ \t]*(?:;[\t\x20-\x7e\x80-\xff]*)?$/;
const trailerField = /^[!#$%&'*+.^_`|~\w-]+:[\t\x20-\x7e\x80-\xff]*$/;

/**
 * Decoder for chunked transfer coding.
 *
 *   size --> data --> endOfData --> size ... --> trailer --> complete
 */
export class ChunkedBody implements RequestBodyDecoder {
  private readonly buffer: GrowableBuffer;
  private stage: 'size' | 'data' | 'endOfData' | 'trailer' | 'complete' = 'size';
  /** The incomplete line received so far. */
  private line = '';
  private chunkBytesLeft = 0;
  private trailerLines = 0;

  constructor(
    private readonly lengthMax: number,
    budget: BodyBufferBudget,
    private readonly tooLarge: () => KvorumError,
  ) {
    this.buffer = new GrowableBuffer(budget);
  }

  get isComplete(): boolean {
    return this.stage === 'complete';
  }

  push(bytes: Buffer): number {
    let at = 0;
    while (at < bytes.length && this.stage !== 'complete') {
      if (this.stage === 'data') at += this.pushData(bytes.subarray(at));
      else at += this.pushLine(bytes, at);
    }
    return at;
  }

  value(): Uint8Array {
    return this.buffer.take();
  }

  private pushData(bytes: Buffer): number {
    const taken = Math.min(bytes.length, this.chunkBytesLeft);
    this.buffer.push(bytes.subarray(0, taken), this.lengthMax);
    this.chunkBytesLeft -= taken;
    if (this.chunkBytesLeft === 0) this.stage = 'endOfData';
    return taken;
  }

  private pushLine(bytes: Buffer, from: number): number {
    const newline = bytes.indexOf(0x0a, from);
    const end = newline < 0 ? bytes.length : newline + 1;
    if (this.line.length + end - from > lineBytesMax)
      throw malformed('a chunk size line or trailer line is too long');
    this.line += bytes.toString('latin1', from, end);
    if (newline >= 0) {
      if (!this.line.endsWith('\r\n'))
        throw malformed('a chunk size line or trailer line does not end in CRLF');
      const line = this.line.slice(0, -2);
      this.line = '';
      this.endLine(line);
    }
    return end - from;
  }

  private endLine(line: string): void {
    if (this.stage === 'endOfData') {
      if (line !== '') throw malformed('a chunk is longer than its declared size');
      this.stage = 'size';
    } else if (this.stage === 'size') {
      const match = chunkSize.exec(line);
      if (match === null) throw malformed('a chunk size is invalid');
      this.chunkBytesLeft = Number.parseInt(match[1] ?? '', 16);
      if (this.buffer.length + this.chunkBytesLeft > this.lengthMax) throw this.tooLarge();
      this.stage = this.chunkBytesLeft === 0 ? 'trailer' : 'data';
    } else if (line === '') {
      this.stage = 'complete';
    } else {
      this.trailerLines += 1;
      if (this.trailerLines > trailerLinesMax || !trailerField.test(line))
        throw malformed('the trailer section is malformed or too long');
    }
  }
}

function malformed(reason: string): KvorumError {
  return new KvorumError('malformed-request', `The chunked body is malformed: ${reason}.`);
}

/** Receives the request bodies of one connection in sequence. */
export class BodyReader {
  private body: RequestBodyDecoder | null = null;

  /**
   * Returns a copy of the request body if `unread` already contains all of it, which is the common case.
   * Returns null if the body is incomplete or chunked, or if the request has an `Expect` header.
   */
  takeIfBuffered({ expect, contentLength }: RequestHead, unread: Buffer): Uint8Array | null {
    if (expect !== null || contentLength === null || unread.length < contentLength) return null;
    return copyIntoArena(unread.subarray(0, contentLength));
  }

  /** Starts receiving a body. */
  begin(head: RequestHead, endpoint: Endpoint, budget: BodyBufferBudget): void {
    this.body = head.isChunked
      ? new ChunkedBody(endpoint.bodyBytesMax, budget, () => bodyTooLargeError(endpoint))
      : new FixedLengthBody(head.contentLength ?? 0, budget);
  }

  /** Consumes the bytes that belong to the body and returns their count. Throws `KvorumError`. */
  push(bytes: Buffer): number {
    return this.body?.push(bytes) ?? 0;
  }

  /** Returns the request body, or null if it has not been fully received. */
  take(): Uint8Array | null {
    if (this.body?.isComplete !== true) return null;
    const value = this.body.value();
    this.body = null;
    return value;
  }

  release(): void {
    this.body = null;
  }
}

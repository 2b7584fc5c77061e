/**
 * A reply that is written bit by bit: in chunks, whose last one tells the client that nothing is missing, or,
 * for a client of HTTP/1.0, until the connection ends.
 */
import { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import type { ReplyOutput, ReplySource } from '../../../platform/http/reply.js';
import type { StreamCount } from './stream-count.js';

const lastChunk = '0\r\n\r\n';
const lineEnd = Buffer.from('\r\n');
/** To copy more costs more than to write it in three pieces. */
const copiedBytesMax = 16 * 1024;

/**
 * Thousands who watch are sent the same bytes one after the other: their chunk is made once. Nobody who
 * writes a reply changes bytes that were written.
 */
let newest: { bytes: Uint8Array; chunk: Buffer } = { bytes: new Uint8Array(0), chunk: Buffer.alloc(0) };

function chunkOf(bytes: Uint8Array): Buffer {
  if (newest.bytes !== bytes) {
    const head = Buffer.from(`${bytes.length.toString(16)}\r\n`, 'latin1');
    newest = { bytes, chunk: Buffer.concat([head, bytes, lineEnd]) };
  }
  return newest.chunk;
}

export class ReplyStream implements ReplyOutput {
  private isOpen = true;

  /** `ended` is called when the source has written everything, or has to stop. */
  constructor(
    private readonly socket: Socket,
    private readonly source: ReplySource,
    private readonly isChunked: boolean,
    private readonly context: { bounds: { writeMs: number }; streams: StreamCount },
    private readonly ended: () => void,
  ) {
    context.streams.began(this);
  }

  write(bytes: Uint8Array): boolean {
    if (!this.isOpen) return false;
    if (bytes.length === 0) return true;
    const isTaken = this.send(bytes);
    if (!isTaken) this.socket.setTimeout(this.context.bounds.writeMs);
    return isTaken;
  }

  private send(bytes: Uint8Array): boolean {
    const { socket } = this;
    if (!this.isChunked) return socket.write(bytes);
    if (bytes.length <= copiedBytesMax) return socket.write(chunkOf(bytes));
    socket.cork();
    socket.write(`${bytes.length.toString(16)}\r\n`, 'latin1');
    socket.write(bytes);
    const isTaken = socket.write(lineEnd);
    socket.uncork();
    return isTaken;
  }

  end(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.context.streams.ended(this);
    if (this.isChunked) this.socket.write(lastChunk, 'latin1');
    this.ended();
  }

  /** Resets the connection. An HTTP/1.0 client would mistake an orderly close for the end of the body. */
  abort(): void {
    this.abandon();
    this.socket.resetAndDestroy();
  }

  get isEndless(): boolean {
    return this.source.isEndless;
  }

  /** The client has taken what was written. */
  drained(): void {
    this.socket.setTimeout(0);
    if (this.isOpen) this.source.drained();
  }

  /** Stops the response early. An endless stream ends normally; a finite one fails as a transfer error. */
  stop(): void {
    if (!this.isOpen) return;
    if (!this.isEndless) return this.abort();
    this.source.stopped();
    this.end();
  }

  /** The client is gone. */
  abandon(): void {
    this.context.streams.ended(this);
    if (!this.isOpen) return;
    this.isOpen = false;
    this.source.stopped();
  }
}

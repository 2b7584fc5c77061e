/**
 * Writes a streamed response. With chunked encoding, the final chunk marks the response as complete. For
 * HTTP/1.0 clients, the body ends when the connection closes.
 */
import { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import type { ResponseBodySink, ResponseBodySource } from '../../../platform/http/response.js';
import type { Timers } from '../../ports.js';
import { BlockedStreamLimiter, type BlockedStream } from './blocked-stream-limiter.js';
import type { HttpLimits } from './limits.js';
import { SendQueueLimiter, type LimitedStream } from './send-queue-limiter.js';

const lastChunk = '0\r\n\r\n';
const lineEnd = Buffer.from('\r\n');
/**
 * Maximum size of a chunk that is copied into one buffer together with its chunked-encoding framing. For
 * larger chunks, separate writes are cheaper.
 */
const copiedBytesMax = 16 * 1024;

/**
 * Caches the most recently written bytes together with their HTTP chunked encoding. An event that is sent to
 * many watch clients in a row is thus encoded only once. The cache is valid only because callers never modify
 * a buffer after writing it.
 */
let cached: { bytes: Uint8Array; chunk: Buffer } = { bytes: new Uint8Array(0), chunk: Buffer.alloc(0) };

function chunkOf(bytes: Uint8Array): Buffer {
  if (cached.bytes !== bytes) {
    const head = Buffer.from(`${bytes.length.toString(16)}\r\n`, 'latin1');
    cached = { bytes, chunk: Buffer.concat([head, bytes, lineEnd]) };
  }
  return cached.chunk;
}

export class ResponseStream implements ResponseBodySink, LimitedStream {
  private isOpen = true;
  /** Whether the stream applies backpressure because it has too much unsent data in the kernel. */
  isHeld = false;
  private writtenBytes = 0;

  /**
   * Creates a streamed HTTP response, which counts toward the limit on open streams ({@link StreamLimiter}).
   *
   * @param ended - Called with the size of the body when the response has ended normally.
   */
  constructor(
    readonly socket: Socket,
    private readonly source: ResponseBodySource,
    private readonly isChunked: boolean,
    private readonly context: { httpLimits: { writeMs: number }; streams: StreamLimiter },
    private readonly ended: (writtenBytes: number) => void,
  ) {
    context.streams.add(this);
  }

  write(bytes: Uint8Array): boolean {
    if (!this.isOpen) return false;
    if (bytes.length === 0) return true;
    // `Socket.write` returns false for any large chunk, even if the kernel has accepted all of it. Pausing and
    // resuming a watch costs more than the write.
    const isBlocked = !this.send(bytes) && this.socket.writableLength !== 0;
    // Exports and multiplexed responses have their own limits, and cannot be resumed.
    if (isBlocked && this.isEndless) this.context.streams.blocked.add(this, bytes);
    const isFlushed = !isBlocked && !this.isHeld;
    this.writtenBytes += bytes.length;
    this.context.streams.sendQueues.recordWrite(bytes.length);
    if (!isFlushed) this.socket.setTimeout(this.context.httpLimits.writeMs);
    return isFlushed;
  }

  hold(): void {
    this.isHeld = true;
    this.socket.setTimeout(this.context.httpLimits.writeMs);
  }

  release(): void {
    this.isHeld = false;
    if (this.isOpen && !this.socket.writableNeedDrain) this.drained();
  }

  private send(bytes: Uint8Array): boolean {
    const { socket } = this;
    if (!this.isChunked) return socket.write(bytes);
    if (bytes.length <= copiedBytesMax) return socket.write(chunkOf(bytes));
    socket.cork();
    socket.write(`${bytes.length.toString(16)}\r\n`, 'latin1');
    socket.write(bytes);
    const isFlushed = socket.write(lineEnd);
    socket.uncork();
    return isFlushed;
  }

  end(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.context.streams.remove(this);
    if (this.isHeld) this.socket.setTimeout(0);
    if (this.isChunked) this.socket.write(lastChunk, 'latin1');
    this.ended(this.writtenBytes);
  }

  /** Resets the connection. An HTTP/1.0 client would mistake an orderly close for the end of the body. */
  abort(): void {
    this.abandon();
    this.socket.resetAndDestroy();
  }

  get isEndless(): boolean {
    return this.source.isEndless;
  }

  /** Called when the socket's write buffer has drained. */
  drained(): void {
    this.context.streams.blocked.remove(this);
    if (this.isHeld) return;
    this.socket.setTimeout(0);
    if (this.isOpen) this.source.drained();
  }

  /**
   * Stops a streamed response early. A response with no natural end, such as a watch, is ended normally. A
   * finite response, such as an export, is aborted, so that the client does not mistake it for a complete
   * one.
   */
  stop(): void {
    if (!this.isOpen || this.source.outlivesPermissions === true) return;
    if (!this.isEndless) return this.abort();
    this.source.stopped();
    this.end();
  }

  /** Stops the producer of the response body after the client has disconnected. */
  abandon(): void {
    this.context.streams.remove(this);
    if (!this.isOpen) return;
    this.isOpen = false;
    this.source.stopped();
  }
}

/**
 * Limits the number of open watch and response streams. They do not count toward the connection limit, and
 * are never closed to make room for other connections.
 */
export class StreamLimiter {
  private readonly open = new Set<LimitedStream>();
  readonly sendQueues: SendQueueLimiter;
  readonly blocked: BlockedStreamLimiter;

  constructor(
    private readonly limits: Pick<HttpLimits, 'streamsMax' | 'sendQueueBytesMax' | 'blockedStreamBytesMax'>,
    timers: Timers,
  ) {
    this.sendQueues = new SendQueueLimiter(this.open, limits.sendQueueBytesMax, timers);
    this.blocked = new BlockedStreamLimiter(limits.blockedStreamBytesMax, timers);
  }

  get isFull(): boolean {
    return this.open.size >= this.limits.streamsMax;
  }

  add(stream: LimitedStream): void {
    this.open.add(stream);
  }

  /** Unregisters a stream. Idempotent. */
  remove(stream: LimitedStream & BlockedStream): void {
    this.blocked.remove(stream);
    this.sendQueues.remove(stream);
    this.open.delete(stream);
  }
}

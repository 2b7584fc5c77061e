/**
 * Writes a streamed response. With chunked encoding, the final chunk marks the response as complete. For
 * HTTP/1.0 clients, the body ends when the connection closes.
 */
import { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { ResponseBodySink, ResponseBodySource } from '../../../platform/http/response.js';
import type { LimitedStream } from './send-queue-limiter.js';
import { smallReservationBytes, type Reservation } from '../../../core/memory/memory-budget.js';
import type { ConnectionContext } from './connection-context.js';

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

/** Time after which a watch whose client does not read must yield its memory, in milliseconds. */
const watchGraceMs = 1_000;

/** The watch events that sockets have not accepted yet. An event that many streams share is reserved once. */
const unsentEvents = new WeakMap<object, { memory: Reservation; streams: Set<ResponseStream> }>();

type StreamContext = Pick<ConnectionContext<unknown>, 'httpLimits' | 'streams' | 'memory'>;

export class ResponseStream implements ResponseBodySink, LimitedStream {
  private isOpen = true;
  /** Whether the stream applies backpressure because it has too much unsent data in the kernel. */
  isHeld = false;
  /** The keys of this stream in `unsentEvents`. */
  private readonly unsent: object[] = [];

  /**
   * Creates a streamed HTTP response.
   *
   * @param ended - Called when the response has ended normally.
   */
  constructor(
    readonly socket: Socket,
    private readonly source: ResponseBodySource,
    private readonly request: { isChunked: boolean; memory: Reservation; evict: () => void },
    private readonly context: StreamContext,
    private readonly ended: () => void,
  ) {
    context.streams.add(this);
  }

  write(bytes: Uint8Array): boolean {
    if (!this.isOpen) return false;
    if (bytes.length === 0) return true;
    // `Socket.write` returns false for any large chunk, even if the kernel has accepted all of it. Pausing and
    // resuming a watch costs more than the write.
    const isBlocked = !this.send(bytes) && this.socket.writableLength !== 0;
    if (isBlocked && this.isEndless) this.reserveEvent(bytes);
    else if (isBlocked) this.holdUnsent();
    const isFlushed = !isBlocked && !this.isHeld;
    this.context.streams.recordWrite(bytes.length);
    if (!isFlushed) this.socket.setTimeout(this.context.httpLimits.writeMs);
    return isFlushed;
  }

  /** Accounts for the unsent part of a finite response, in case it exceeds what its source has reserved. */
  private holdUnsent(): void {
    const { memory, evict } = this.request;
    memory.resize(Math.max(memory.bytes, this.socket.writableLength));
    memory.allowReclaim(evict);
  }

  /** Reserves memory for an unsent event, or else resets the stream. Its client can resume from its cursor. */
  private reserveEvent(bytes: Uint8Array): void {
    // TLS encrypts a copy for each socket.
    const key = bytes.length > copiedBytesMax && !(this.socket instanceof TLSSocket) ? bytes : {};
    this.unsent.push(key);
    const shared = unsentEvents.get(key);
    if (shared !== undefined) return void shared.streams.add(this);
    const memory = this.context.memory.open('requests', this.request.memory.client);
    const streams = new Set<ResponseStream>([this]);
    unsentEvents.set(key, { memory, streams });
    const evictAll = () => {
      unsentEvents.delete(key);
      for (const { request } of streams) request.evict();
    };
    if (memory.grow(Math.max(smallReservationBytes, this.socket.writableLength)))
      memory.allowReclaim(evictAll, watchGraceMs);
    else evictAll();
  }

  private releaseEvents(): void {
    for (const key of this.unsent.splice(0)) {
      const event = unsentEvents.get(key);
      if (event?.streams.delete(this) !== true || event.streams.size > 0) continue;
      event.memory.release();
      unsentEvents.delete(key);
    }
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
    if (!this.request.isChunked) return socket.write(bytes);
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
    this.releaseEvents();
    if (this.isHeld) this.socket.setTimeout(0);
    if (this.request.isChunked) this.socket.write(lastChunk, 'latin1');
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

  /** Called when the socket's write buffer has drained. */
  drained(): void {
    this.releaseEvents();
    this.request.memory.preventReclaim();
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
    this.releaseEvents();
    if (!this.isOpen) return;
    this.isOpen = false;
    this.source.stopped();
  }
}

/**
 * Minimal gRPC client with handwritten HTTP/2 framing (RFC 9113). The load generator shares the host with the
 * system under test, and the Node.js HTTP/2 client uses several times as much CPU per call.
 *
 * Response headers are not decoded. A failed unary call carries no message ("Trailers-Only"), so a complete
 * message followed by the end of the stream indicates success.
 */
import { connect, type Socket } from 'node:net';
import { subscribeToSocketData } from '../../../platform/socket-read-buffer.js';

const frameType = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 };
const flags = { acknowledge: 1, endStream: 1, endHeaders: 4, padded: 8 };
const defaultWindow = 65_535;
/** Frame size that every receiver must accept (the initial SETTINGS_MAX_FRAME_SIZE). */
const maxFrameBytes = 16_384;
const maxWindow = 2 ** 31 - 1;
/** Number of received bytes after which the connection's flow-control window is replenished. */
const windowUpdateBytes = 2 ** 24;

interface Call {
  /** Called with each complete message. */
  onMessage: (message: Buffer) => void;
  /** Called once when the call finishes, with null on success. */
  onEnd: (error: Error | null) => void;
  /** Buffered fragments of an incomplete message. */
  fragments: Buffer[];
  receivedBytes: number;
  expectedBytes: number;
  /** Remaining send window of this stream, in bytes. */
  window: number;
}

/** The sending side of a bidirectional streaming call. */
export interface GrpcStream {
  send(message: Buffer): void;
}

/** Size of the gRPC message prefix: a compression flag and the length. */
const prefixBytes = 5;

const empty = Buffer.alloc(0);

export class GrpcConnection {
  private readonly calls = new Map<number, Call>();
  private unread: Buffer = empty;
  private unsent: Buffer[] = [];
  private nextStream = 1;
  /** Remaining send window of the connection, and the initial send window of each new stream. */
  private sendWindow = defaultWindow;
  private streamWindow = defaultWindow;
  private waitingForWindow: { frames: Buffer; dataBytes: number }[] = [];
  private receivedBytes = 0;
  private closeError: Error | null = null;

  private constructor(
    private readonly socket: Socket,
    private readonly authority: string,
  ) {
    socket.setNoDelay(true);
    subscribeToSocketData(socket, (bytes) => this.receive(bytes));
    socket.on('error', (error) => this.fail(error));
    socket.on('close', () => this.fail(new Error('connection closed')));
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    const settings = Buffer.alloc(12);
    settings.writeUInt16BE(2, 0); // ENABLE_PUSH = 0
    settings.writeUInt16BE(4, 6); // INITIAL_WINDOW_SIZE
    settings.writeUInt32BE(maxWindow, 8);
    socket.write(frame(frameType.settings, 0, 0, settings));
    socket.write(windowUpdate(maxWindow - defaultWindow));
  }

  static open(host: string, port: number): Promise<GrpcConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect(port, host);
      const connection = new GrpcConnection(socket, `${host}:${port}`);
      socket.once('connect', () => resolve(connection));
      socket.once('error', reject);
    });
  }

  /** Makes a unary call to `path` (`/package.Service/Method`) and resolves with the response message. */
  call(path: string, message: Buffer): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const dataBytes = prefixBytes + message.length;
      // Waiting for stream window updates is not implemented, so the message must fit the initial window.
      if (dataBytes > this.streamWindow) throw new Error(`a message of ${message.length} bytes is too large`);
      let reply: Buffer | null = null;
      const end = (error: Error | null) => {
        if (error === null && reply !== null) resolve(reply);
        else reject(error ?? new Error('the call failed: the response has no message'));
      };
      const { stream, head } = this.startCall(path, (response) => (reply = response), end);
      const frames = Buffer.concat([head, ...dataFrames(stream, message, flags.endStream)]);
      this.waitingForWindow.push({ frames, dataBytes });
      this.flushWithinWindow();
    });
  }

  /** Opens a bidirectional stream that lasts until `close`. Calls `onEnd` once if it terminates earlier. */
  stream(path: string, onMessage: Call['onMessage'], onEnd: Call['onEnd']): GrpcStream {
    const { stream, head, call } = this.startCall(path, onMessage, onEnd);
    this.send(head);
    return {
      send: (message) => {
        const dataBytes = prefixBytes + message.length;
        if (dataBytes > call.window) throw new Error('the send window of the stream is exhausted');
        call.window -= dataBytes;
        this.waitingForWindow.push({ frames: Buffer.concat(dataFrames(stream, message, 0)), dataBytes });
        this.flushWithinWindow();
      },
    };
  }

  private startCall(
    path: string,
    onMessage: Call['onMessage'],
    onEnd: Call['onEnd'],
  ): { stream: number; head: Buffer; call: Call } {
    if (this.closeError !== null) throw this.closeError;
    const stream = this.nextStream;
    this.nextStream += 2;
    const received = { fragments: [], receivedBytes: 0, expectedBytes: prefixBytes };
    const call: Call = { onMessage, onEnd, ...received, window: this.streamWindow };
    this.calls.set(stream, call);
    const head = frame(frameType.headers, flags.endHeaders, stream, this.headerBlock(path, stream === 1));
    return { stream, head, call };
  }

  close(): void {
    this.calls.clear();
    this.socket.destroy();
  }

  /**
   * Encodes request headers with HPACK (RFC 7541). The connection's first block adds three fields to the
   * dynamic table, and later blocks reference them. The most recently added field has index 62.
   */
  private headerBlock(path: string, first: boolean): Buffer {
    const post = Buffer.of(0x83, 0x86); // :method POST, :scheme http
    const target = Buffer.concat([Buffer.of(0x04), text(path)]);
    if (!first) return Buffer.concat([post, target, Buffer.of(0xc0, 0xbf, 0xbe)]);
    const authority = Buffer.concat([Buffer.of(0x41), text(this.authority)]);
    const contentType = Buffer.concat([Buffer.of(0x5f), text('application/grpc')]);
    const te = Buffer.concat([Buffer.of(0x40), text('te'), text('trailers')]);
    return Buffer.concat([post, target, authority, contentType, te]);
  }

  private flushWithinWindow(): void {
    let [next] = this.waitingForWindow;
    while (next !== undefined && next.dataBytes <= this.sendWindow) {
      this.sendWindow -= next.dataBytes;
      this.waitingForWindow.shift();
      this.send(next.frames);
      [next] = this.waitingForWindow;
    }
  }

  /** Queues frames and coalesces those of the same tick into one socket write. */
  private send(frames: Buffer): void {
    this.unsent.push(frames);
    if (this.unsent.length > 1) return;
    process.nextTick(() => {
      const [only] = this.unsent;
      this.socket.write(this.unsent.length === 1 && only !== undefined ? only : Buffer.concat(this.unsent));
      this.unsent = [];
    });
  }

  private receive(chunk: Buffer): void {
    const bytes = this.unread.length === 0 ? chunk : Buffer.concat([this.unread, chunk]);
    let at = 0;
    while (bytes.length - at >= 9) {
      const end = at + 9 + bytes.readUIntBE(at, 3);
      if (bytes.length < end) break;
      const stream = bytes.readUInt32BE(at + 5) & maxWindow;
      this.receiveFrame(
        bytes.readUInt8(at + 3),
        bytes.readUInt8(at + 4),
        stream,
        bytes.subarray(at + 9, end),
      );
      at = end;
    }
    // Copy the remainder, because the receive buffer is reused across all connections.
    this.unread = at === bytes.length ? empty : Buffer.from(bytes.subarray(at));
  }

  private receiveFrame(type: number, flag: number, stream: number, payload: Buffer): void {
    if (type === frameType.data) this.receiveData(stream, payload, flag);
    else if (type === frameType.settings && (flag & flags.acknowledge) === 0) this.receiveSettings(payload);
    else if (type === frameType.ping && (flag & flags.acknowledge) === 0) {
      this.send(frame(frameType.ping, flags.acknowledge, 0, payload));
    } else if (type === frameType.windowUpdate) this.growWindow(stream, payload.readUInt32BE(0));
    else if (type === frameType.reset) this.finishCall(stream, new Error('the call was reset'));
    else if (type === frameType.goAway) this.fail(new Error('the server sent GOAWAY'));
    const ends = type === frameType.data || type === frameType.headers;
    if (ends && (flag & flags.endStream) !== 0) this.finishCall(stream, null);
  }

  private growWindow(stream: number, bytes: number): void {
    const call = this.calls.get(stream);
    if (call !== undefined) call.window += bytes;
    if (stream !== 0) return;
    this.sendWindow += bytes;
    this.flushWithinWindow();
  }

  private receiveData(stream: number, payload: Buffer, flag: number): void {
    if ((flag & flags.padded) !== 0) throw new Error('padded DATA frames are not supported');
    const call = this.calls.get(stream);
    if (call === undefined) return;
    call.fragments.push(Buffer.from(payload));
    call.receivedBytes += payload.length;
    if (call.receivedBytes >= call.expectedBytes) deliverMessages(call);
    this.receivedBytes += payload.length;
    if (this.receivedBytes < windowUpdateBytes) return;
    this.send(windowUpdate(this.receivedBytes));
    this.receivedBytes = 0;
  }

  private receiveSettings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) === 4) this.streamWindow = payload.readUInt32BE(at + 2);
    }
    this.send(frame(frameType.settings, flags.acknowledge, 0, Buffer.alloc(0)));
  }

  private finishCall(stream: number, error: Error | null): void {
    const call = this.calls.get(stream);
    if (call === undefined) return;
    this.calls.delete(stream);
    call.onEnd(error);
  }

  private fail(error: Error): void {
    this.closeError ??= error;
    for (const call of this.calls.values()) call.onEnd(error);
    this.calls.clear();
  }
}

/** Delivers the complete messages of a call and keeps the remainder buffered. */
function deliverMessages(call: Call): void {
  const [first] = call.fragments;
  let rest = call.fragments.length === 1 && first !== undefined ? first : Buffer.concat(call.fragments);
  let expected = prefixBytes;
  while (rest.length >= expected) {
    expected = prefixBytes + rest.readUInt32BE(1);
    if (rest.length < expected) break;
    call.onMessage(rest.subarray(prefixBytes, expected));
    rest = rest.subarray(expected);
    expected = prefixBytes;
  }
  call.fragments = rest.length === 0 ? [] : [rest];
  call.receivedBytes = rest.length;
  call.expectedBytes = expected;
}

/**
 * Builds the DATA frames of an uncompressed, length-prefixed message. `last` holds the final frame's flags.
 */
function dataFrames(stream: number, message: Buffer, last: number): Buffer[] {
  const data = Buffer.allocUnsafe(prefixBytes + message.length);
  message.copy(data, data.writeUInt32BE(message.length, data.writeUInt8(0, 0)));
  const frames: Buffer[] = [];
  for (let at = 0; at < data.length; at += maxFrameBytes) {
    const end = at + maxFrameBytes;
    const flag = end >= data.length ? last : 0;
    frames.push(frame(frameType.data, flag, stream, data.subarray(at, end)));
  }
  return frames;
}

/** Encodes an HPACK string literal without Huffman coding. `value` must be shorter than 127 bytes. */
function text(value: string): Buffer {
  return Buffer.concat([Buffer.of(value.length), Buffer.from(value, 'latin1')]);
}

function windowUpdate(bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes, 0);
  return frame(frameType.windowUpdate, 0, 0, payload);
}

function frame(type: number, flag: number, stream: number, payload: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(9 + payload.length);
  let at = bytes.writeUIntBE(payload.length, 0, 3);
  at = bytes.writeUInt8(type, at);
  at = bytes.writeUInt8(flag, at);
  at = bytes.writeUInt32BE(stream, at);
  payload.copy(bytes, at);
  return bytes;
}

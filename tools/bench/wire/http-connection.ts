/**
 * Minimal HTTP/1.1 client with one keep-alive connection and one request in flight, so that the load
 * generator does not become the bottleneck.
 */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { subscribeToSocketData } from '../../../platform/socket-read-buffer.js';

export interface HttpResponse {
  status: number;
  body: Buffer;
}

/** TLS and authentication settings of a client. */
export interface Credentials {
  /** Trusted CA certificate, in PEM format. */
  ca: string;
  /** Header lines sent with every request, each terminated by CRLF. */
  headers: string;
}

const empty = Buffer.alloc(0);
const endOfHead = Buffer.from('\r\n\r\n');

export class HttpConnection {
  private received: Buffer = empty;
  private waiting: { resolve: (response: HttpResponse) => void; reject: (error: Error) => void } | null =
    null;

  private constructor(
    private readonly socket: Socket,
    private readonly host: string,
    private readonly headers: string,
  ) {
    socket.setNoDelay(true);
    subscribeToSocketData(socket, (bytes) => this.receive(bytes));
    socket.on('error', (error) => this.fail(error));
    socket.on('close', () => this.fail(new Error('connection closed')));
  }

  /** Opens a connection, using TLS if `credentials` are given. */
  static open(url: URL, credentials: Credentials | null = null): Promise<HttpConnection> {
    return new Promise((resolve, reject) => {
      const address = { port: Number(url.port), host: url.hostname };
      const socket = credentials === null ? connect(address) : connectTls({ ...address, ca: credentials.ca });
      const connection = new HttpConnection(socket, url.host, credentials?.headers ?? '');
      socket.once(credentials === null ? 'connect' : 'secureConnect', () => resolve(connection));
      socket.once('error', reject);
    });
  }

  /** Sends a request. `headers` contains additional header lines, each terminated by CRLF. */
  request(method: string, path: string, body: Buffer | null = null, headers = ''): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      if (!this.isOpen) throw new Error('connection closed');
      this.waiting = { resolve, reject };
      const length = body === null ? '' : `Content-Length: ${body.length}\r\n`;
      const head = `${method} ${path} HTTP/1.1\r\nHost: ${this.host}\r\n${this.headers}${length}${headers}\r\n`;
      if (body === null) {
        this.socket.write(head, 'latin1');
        return;
      }
      const bytes = Buffer.allocUnsafe(head.length + body.length);
      bytes.write(head, 0, 'latin1');
      bytes.set(body, head.length);
      this.socket.write(bytes);
    });
  }

  /** Whether the connection is usable. The server may close it while it is idle. */
  get isOpen(): boolean {
    return !this.socket.destroyed && this.socket.writable;
  }

  /** Closes the connection. A request in flight is rejected. */
  close(): void {
    this.socket.destroy();
  }

  private receive(chunk: Buffer): void {
    // `chunk` is a receive buffer shared by all connections, so any retained bytes must be copied.
    const bytes = this.received.length === 0 ? chunk : Buffer.concat([this.received, chunk]);
    const found = parseResponse(bytes);
    if (found === null) {
      this.received = Buffer.from(bytes);
      return;
    }
    this.received = found.end === bytes.length ? empty : Buffer.from(bytes.subarray(found.end));
    const { waiting } = this;
    this.waiting = null;
    if (found.isLast) this.close();
    waiting?.resolve({ status: found.status, body: Buffer.from(found.body) });
  }

  private fail(error: Error): void {
    const { waiting } = this;
    this.waiting = null;
    waiting?.reject(error);
  }
}

function parseResponse(bytes: Buffer): (ParsedBody & { status: number; isLast: boolean }) | null {
  const headEnd = bytes.indexOf(endOfHead);
  if (headEnd < 0) return null;
  const head = bytes.toString('latin1', 0, headEnd);
  const length = /\r\ncontent-length: *(\d+)/i.exec(head)?.[1];
  const isChunked = length === undefined && /\r\ntransfer-encoding: *chunked/i.test(head);
  const parsed = isChunked
    ? parseChunks(bytes, headEnd + 4)
    : parseSized(bytes, headEnd + 4, Number(length ?? 0));
  const isLast = head.includes('\r\nConnection: close');
  return parsed === null ? null : { status: Number(head.slice(9, 12)), isLast, ...parsed };
}

interface ParsedBody {
  body: Buffer;
  /** Offset at which the next response starts. */
  end: number;
}

function parseSized(bytes: Buffer, from: number, length: number): ParsedBody | null {
  const end = from + length;
  return bytes.length < end ? null : { body: bytes.subarray(from, end), end };
}

/** Decodes a chunked body without trailers (RFC 9112, section 7.1). Returns null if it is incomplete. */
export function parseChunks(bytes: Buffer, from: number): ParsedBody | null {
  const chunks: Buffer[] = [];
  for (let at = from; ;) {
    const lineEnd = bytes.indexOf('\r\n', at);
    if (lineEnd < 0) return null;
    const size = Number.parseInt(bytes.toString('latin1', at, lineEnd), 16);
    const end = lineEnd + 2 + size + 2;
    if (bytes.length < end) return null;
    if (size === 0) return { body: Buffer.concat(chunks), end };
    chunks.push(bytes.subarray(lineEnd + 2, lineEnd + 2 + size));
    at = end;
  }
}

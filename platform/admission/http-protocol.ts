/** Serves admitted connections with `node:http`, and applies their listener's timeouts and pacing to the requests. */
import {
  STATUS_CODES,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import type { ErrorCode } from '../../core/errors.js';
import type { LimitName } from '../../core/rejections.js';
import { createNodeServer } from '../http/node-server.js';
import { problemResponse } from '../http/response.js';
import { HandshakeTimer } from '../stream/handshake-timer.js';
import type { Admission, ConnectionPools } from './admission.js';
import { Listener, type ListenerOptions } from './listener.js';
import { readInSlices } from './sliced-input.js';
import { TimeSlicer } from './time-slicer.js';

const probePaths = new Set(['/livez', '/readyz', '/startupz']);
/** Input that is accepted per request, apart from a body. Node.js would skip empty lines without a limit. */
const inputBytesMax = 128 * 1024;
/** Part of an unauthenticated body that is discarded, so that its sender can still receive the rejection. */
const discardedBytesMax = 1024 * 1024;
/** Time for which the rest of a body is discarded after its response has been sent. */
const lingerMs = 2_000;
/** Maximum total size of the responses that unauthenticated callers have not read. */
const unauthenticatedUnsentBytesMax = 4 * 1024 * 1024;

interface HttpConnection {
  admission: Admission;
  /** The request that is being handled, or null between requests. */
  request: IncomingMessage | null;
  receivedBytes: number;
  headTimer: HandshakeTimer;
}

const connections = new WeakMap<Socket, HttpConnection>();

/** Returns whether a request arrived on `Listener.loopbackServer`. */
export function isOnLoopbackPort({ socket }: IncomingMessage): boolean {
  return connections.get(socket)?.admission.isLoopbackPort === true;
}

/** Creates a listener for plaintext HTTP. Only the callers on its loopback port count as authenticated. */
export function createHttpListener(
  handle: RequestListener,
  options: Pick<ListenerOptions, 'faults' | 'limits'>,
): Listener {
  const listener: Listener = new Listener({
    ...options,
    onPlaintext(admission, unread) {
      if (admission.isLoopbackPort) admission.markAuthenticated();
      http.serve(admission, unread);
    },
  });
  const http = new HttpProtocol(listener.pools, handle);
  return listener;
}

export class HttpProtocol {
  // Each server evicts unread responses only among its own connections.
  private readonly authenticated: Server;
  private readonly unauthenticated: Server;
  private readonly slices = new TimeSlicer(performance);

  /** @param isTransfer - Returns whether a request transfers data. If it is authenticated, it is not paced. */
  constructor(
    private readonly pools: ConnectionPools,
    private readonly handle: RequestListener,
    private readonly isTransfer: (request: IncomingMessage) => boolean = () => false,
  ) {
    this.authenticated = this.createServer();
    this.unauthenticated = this.createServer(unauthenticatedUnsentBytesMax);
  }

  /** Takes over a connection. `unread` holds the bytes that have been received but not processed. */
  serve(admission: Admission, unread?: Buffer): void {
    const { socket } = admission;
    const headTimer = new HandshakeTimer((detail) => this.reject(socket, 'request-timeout', detail));
    const connection: HttpConnection = { admission, request: null, receivedBytes: 0, headTimer };
    connections.set(socket, connection);
    // Node.js calls this after the last response. If a body is still arriving, `lingeringClose` takes over.
    const destroySoon = socket.destroySoon.bind(socket);
    socket.destroySoon = () => {
      if (connection.request?.complete !== false) destroySoon();
    };
    socket.pause();
    if (unread !== undefined) socket.unshift(unread);
    (admission.isAuthenticated ? this.authenticated : this.unauthenticated).emit('connection', socket);
    // The server has just added the listener that feeds its parser.
    const parse = socket.listeners('data').at(-1) as (piece: Buffer) => void;
    readInSlices(socket.off('data', parse), this.slices, (piece) => {
      parse(piece);
      this.received(connection, piece.length);
    });
    socket.on('close', () => headTimer.cancel()).resume();
  }

  private createServer(unsentBytesMax?: number): Server {
    const { headBytesMax: maxHeaderSize, idleMs: keepAliveTimeout, bodyMs } = this.pools.limits;
    const options = { maxHeaderSize, keepAliveTimeout };
    return createNodeServer(options, (request, response) => this.admit(request, response), unsentBytesMax)
      .setTimeout(bodyMs)
      .on('clientError', ({ code }: NodeJS.ErrnoException, socket: Socket) => {
        if (code === 'HPE_HEADER_OVERFLOW')
          this.reject(socket, 'headers-too-large', 'The headers are too large.');
        else this.reject(socket, 'malformed-request', 'The request is not valid HTTP.');
      })
      .on('limit', (limit: LimitName) => this.pools.countRejection(limit));
  }

  /** Accounts for input that the parser has just processed. */
  private received(connection: HttpConnection, bytes: number): void {
    const { admission, request, headTimer } = connection;
    const isBody = request?.complete === false;
    if (request !== null && admission.isAuthenticated) return;
    if (connection.receivedBytes === 0 && (request === null || isBody))
      headTimer.start(this.pools.limits.headMs, 'The request did not arrive in time.');
    else if (request?.complete === true) headTimer.cancel();
    connection.receivedBytes += bytes;
    if (connection.receivedBytes > (isBody ? discardedBytesMax : inputBytesMax))
      this.reject(
        admission.socket,
        isBody ? 'body-too-large' : 'headers-too-large',
        'The request is too large.',
      );
  }

  private admit(request: IncomingMessage, response: ServerResponse): void {
    const connection = connections.get(request.socket);
    if (connection === undefined) throw new Error('the connection has not been admitted');
    const { admission } = connection;
    connection.headTimer.cancel();
    Object.assign(connection, { request, receivedBytes: 0 });
    response.once('finish', () => {
      if (request.complete) Object.assign(connection, { request: null, receivedBytes: 0 });
      else lingeringClose(connection);
    });
    const isProbe = probePaths.has(request.url ?? '');
    // A probe never waits, so each one must cost its sender a connection.
    if (isProbe) response.setHeader('Connection', 'close');
    if (!admission.isAuthenticated) admission.markUnauthenticated();
    if (isProbe || (admission.isAuthenticated && this.isTransfer(request))) this.handle(request, response);
    else admission.takeTurn(() => this.handle(request, response));
  }

  /** Sends an error without a `ServerResponse`, and closes the connection. */
  private reject(socket: Socket, code: ErrorCode, detail: string): void {
    const { status, body, limit } = problemResponse(code, detail);
    if (limit !== undefined && !socket.destroyed) this.pools.countRejection(limit);
    const fields = `Connection: close\r\nContent-Type: application/problem+json\r\nContent-Length: ${body.length}`;
    // The response to a complete request may be partly written.
    if (socket.writable && connections.get(socket)?.request?.complete !== true)
      socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}\r\n${fields}\r\n\r\n${String(body)}`);
    socket.destroy();
  }
}

/**
 * Closes a connection whose response has been sent before the end of the request body. Input is discarded for up to
 * `lingerMs`, because a reset could make the client lose the response (RFC 9112, section 9.6).
 */
function lingeringClose({ admission, headTimer }: HttpConnection): void {
  const { socket } = admission;
  if (socket.destroyed) return;
  headTimer.cancel();
  const timer = setTimeout(() => socket.destroy(), lingerMs).unref();
  let allowedBytes = admission.isAuthenticated ? Infinity : discardedBytesMax;
  socket.removeAllListeners('data').on('data', ({ length }: Buffer) => {
    allowedBytes -= length;
    if (allowedBytes < 0) return void socket.destroy();
    // Read once per event loop iteration.
    socket.pause();
    setImmediate(() => socket.resume());
  });
  socket.once('close', () => clearTimeout(timer));
  socket.end().resume();
}

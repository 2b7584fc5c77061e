/** Queues incoming TLS handshakes until the rate limiter admits them. */
import type { Socket } from 'node:net';
import type { RequestErrorBoundary } from '../../../platform/http/request-error-boundary.js';
import { HandshakeLimiter } from '../../../platform/tls/handshake-limiter.js';
import { ServerTlsSocket } from '../../../platform/tls/server-socket.js';
import type { ClientTls } from './client-tls.js';

export interface HandshakeQueueOptions {
  tls: ClientTls;
  faults: RequestErrorBoundary;
  /**
   * Timeout for a TLS handshake, in milliseconds. Time spent queued by the handshake rate limiter does not
   * count.
   */
  withinMs: number;
  /** Receives the TLS socket, from which decrypted data can be read. */
  onSecureSocket: (socket: Socket) => void;
}

/**
 * Maximum number of bytes that a client may send while its TLS handshake is queued. Above it, the connection
 * is closed. A normal client sends only its ClientHello and then waits for the server.
 */
const maxQueuedBytes = 64 * 1024;

export class HandshakeQueue {
  private readonly limiter = new HandshakeLimiter();
  private readonly waiting = new Set<Socket>();

  constructor(private readonly options: HandshakeQueueOptions) {}

  get count(): number {
    return this.waiting.size;
  }

  /** Queues a handshake. `unread` holds the bytes received so far. */
  begin(socket: Socket, unread: Buffer): void {
    let received = unread;
    const take = (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      if (received.length > maxQueuedBytes) socket.destroy();
    };
    // The client has given up, so do not spend a handshake slot on it.
    const leave = () => socket.destroy();
    this.waiting.add(socket);
    socket.on('error', () => undefined);
    const dequeue = this.limiter.acquire(() => {
      if (!this.waiting.delete(socket)) return;
      socket.off('data', take).off('end', leave);
      socket.pause();
      socket.unshift(received);
      this.startHandshake(socket);
    });
    if (!this.waiting.has(socket)) return;
    socket.on('data', take).once('end', leave);
    socket.once('close', () => {
      this.waiting.delete(socket);
      dequeue();
    });
  }

  private startHandshake(socket: Socket): void {
    const { tls, faults, withinMs, onSecureSocket } = this.options;
    const { context } = tls;
    const secretOf = (identity: string) => tls.secretOf(identity);
    try {
      if (context === null) socket.destroy();
      else onSecureSocket(new ServerTlsSocket(socket, { context, secretOf, timeoutMs: withinMs }));
    } catch (error) {
      faults.contain(error);
      socket.destroy();
    }
  }

  end(): void {
    for (const socket of [...this.waiting]) socket.destroy();
  }
}

/**
 * Accepts the connections of every port of the worker, the controller and the backup server. It admits each one to a
 * pool (see `admission.ts`), detects TLS from the first byte, paces handshakes, and passes the socket to a protocol.
 */
import { createServer, type Server, type Socket } from 'node:net';
import type { LimitName } from '../../core/rejections.js';
import { HandshakeTimer } from '../stream/handshake-timer.js';
import { ServerTlsSocket, type ServerTls } from '../tls/server-socket.js';
import { Admission, ConnectionPools, defaultListenerLimits, type ListenerLimits } from './admission.js';
import { acceptCounter } from '../time/end-of-tick.js';

export interface ListenerOptions {
  /** Overrides for `defaultListenerLimits`. */
  limits?: Partial<ListenerLimits>;
  /** Counts the connections that are closed at a limit. */
  faults?: { countRejection(limit: LimitName): void };
  /** Takes over a plaintext connection. `unread` holds its first bytes. */
  onPlaintext(admission: Admission, unread: Buffer): void;
  /** The TLS settings. Without a TLS context, all connections are treated as plaintext. */
  tls?: ServerTls;
  /** Takes over a connection whose handshake has started. Its socket emits `secure` if the handshake succeeds. */
  onTls?(admission: Admission): void;
  onClosed?(): void;
}

/** First byte of a TLS handshake record. No HTTP request starts with it. */
const tlsHandshakeByte = 0x16;
/** Maximum input before the handshake starts. A client sends only its ClientHello, of up to about 2 KiB. */
const helloBytesMax = 4 * 1024;

export class Listener {
  /** The server, which is not listening yet. */
  readonly server = this.createServer(false);
  /**
   * An optional second server for `kubectl port-forward`, whose callers may be trusted. Bind it to 127.0.0.1 and keep
   * its port out of all Services, because a service mesh proxy may deliver their traffic to that address.
   */
  readonly loopbackServer = this.createServer(true);
  readonly pools: ConnectionPools;
  private readonly open = new Set<Admission>();

  constructor(private readonly options: ListenerOptions) {
    const limits = { ...defaultListenerLimits, ...options.limits };
    this.pools = new ConnectionPools(limits, (limit) => options.faults?.countRejection(limit));
  }

  get connectionCount(): number {
    return this.open.size;
  }

  stopListening(): void {
    this.server.close();
    this.loopbackServer.close();
  }

  /** Closes the connections that have not been passed to the protocol yet. */
  closeNew(): void {
    for (const { socket } of this.pools.new.members.items()) socket.destroy();
  }

  /** Stops listening and aborts all connections. */
  close(): void {
    this.stopListening();
    for (const { socket } of this.open) socket.destroy();
  }

  private createServer(isLoopbackPort: boolean): Server {
    return createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
      this.accept(socket, isLoopbackPort),
    );
  }

  private accept(socket: Socket, isLoopbackPort: boolean): void {
    const admission = new Admission(this.pools, socket, isLoopbackPort);
    const timer = new HandshakeTimer(() => admission.socket.destroy());
    timer.start(this.pools.limits.idleMs, 'idle');
    acceptCounter.count += 1;
    this.open.add(admission);
    // A `close` event follows every error.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      timer.cancel();
      admission.release();
      this.open.delete(admission);
      this.options.onClosed?.();
    });
    this.detectProtocol(admission, timer);
  }

  private detectProtocol(admission: Admission, timer: HandshakeTimer): void {
    const { socket } = admission;
    const { tls } = this.options;
    let hello: Buffer | null = null;
    const abandon = () => socket.destroy();
    // A client that exits can close thousands of connections at once.
    const onEnd = () => {
      if (hello === null) admission.takeTurn(abandon);
      else abandon();
    };
    const activate = () => {
      timer.cancel();
      socket.off('data', receive).off('end', onEnd);
    };
    const startHandshake = (): void => {
      if (!tls?.context) return void abandon();
      if (!admission.beginHandshake(performance.now())) return admission.takeTurn(startHandshake);
      activate();
      socket.pause().unshift(hello);
      hello = null;
      timer.start(this.pools.limits.headMs, 'handshake');
      admission.socket = new ServerTlsSocket(socket, tls.context, tls).once('secure', () => timer.cancel());
      this.options.onTls?.(admission);
    };
    const receive = (chunk: Buffer): void => {
      if (hello === null && (chunk[0] !== tlsHandshakeByte || !tls?.context)) {
        activate();
        admission.markUnauthenticated();
        return this.options.onPlaintext(admission, chunk);
      }
      if (hello === null) admission.takeTurn(startHandshake);
      hello = hello === null ? chunk : Buffer.concat([hello, chunk]);
      if (hello.length <= helloBytesMax) return;
      this.pools.countRejection('request_size');
      abandon();
    };
    socket.on('data', receive).on('end', onEnd);
  }
}

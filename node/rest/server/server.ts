/**
 * Listener of the client port. Serves data routes with a lightweight HTTP implementation, and hands
 * connections for all other routes to the Node.js HTTP server.
 */
import type { RequestListener } from 'node:http';
import { createServer, Socket, type Server } from 'node:net';
import { setImmediate as nextPoll, setTimeout as sleep } from 'node:timers/promises';
import { KvorumError } from '../../../core/errors.js';
import { startAlignedTimer } from '../../../platform/time/aligned-timer.js';
import { SocketWriter } from '../../../platform/socket-write.js';
import type { Clock } from '../../../platform/time/clock.js';
import { createNodeServer } from '../../../platform/http/node-server.js';
import { errorResponse } from '../../../platform/http/response.js';
import type { Timers } from '../../ports.js';
import { BodyMemoryBudget } from './body.js';
import { Connection } from './connection.js';
import type { ConnectionContext, ConnectionOptions } from './connection-context.js';
import { HandshakeQueue } from './pending-handshakes.js';
import { UnsentResponseLimiter, ResponseWriter } from './response-writer.js';
import { StreamLimiter } from './response-stream.js';

export interface HttpServerOptions extends ConnectionOptions {
  /** Handler for all requests that match none of `routes`. */
  fallbackHandler: RequestListener;
  clock: Clock;
  timers: Timers;
  /**
   * Returns whether clients should use another worker. A load balancer does not move open connections, so the server
   * then closes them.
   */
  isUnfit?: () => boolean;
  /** Reports that the connection limit caused an idle connection to be evicted or a new one to be dropped. */
  onConnectionDropped(action: 'evicted' | 'rejected'): void;
}

const sweepMs = 250;
/** Interval at which an unfit worker ends its connections. A client may return before the load balancer is updated. */
const dismissIntervalMs = 2_000;
/** Time that a new connection has for its first request before it is preferred for eviction, in milliseconds. */
const firstRequestGraceMs = 1_000;
/**
 * Number of extra connections that the server accepts above its connection limit. On these connections, data
 * requests receive an `overloaded` error, while other routes still work.
 */
const spareConnections = 256;
/**
 * During a graceful shutdown, the server stops listening once no new client has connected for this many
 * milliseconds.
 */
const quietMs = 50;
/**
 * Maximum duration of each waiting phase of a graceful shutdown, in milliseconds. The server first waits for
 * new connections to stop arriving, and then for requests in transit on idle connections.
 */
const graceMsMax = 500;

export class HttpServer {
  readonly server: Server;
  private readonly connections = new Set<Connection>();
  private readonly handedOver = new Set<Socket>();
  private readonly handshakes: HandshakeQueue;
  private readonly fallback;
  private readonly context: ConnectionContext<Connection>;
  private leaving = false;
  /** Time at which the connections were last ended, or null if the worker is fit. */
  private dismissedAt: number | null = null;
  private stopSweeping: (() => void) | null = null;
  /** The number of connections accepted so far. */
  private accepted = 0;
  private isStoppingListener = false;
  private isPastGrace = false;
  /** Called when the last connection has closed. */
  private readonly onEmpty = new Set<() => void>();

  constructor(private readonly options: HttpServerOptions) {
    const { httpLimits, tls, faults } = options;
    this.context = this.createContext();
    const onSecureSocket = (socket: Socket) => this.accept(socket);
    this.handshakes = new HandshakeQueue({ tls, faults, withinMs: httpLimits.headMs, onSecureSocket });
    this.fallback = createNodeServer({ maxHeaderSize: httpLimits.headBytesMax }, (request, response) => {
      // Close after one response, so that the client's next request is routed by the data server again.
      response.setHeader('Connection', 'close');
      options.fallbackHandler(request, response);
    });
    this.fallback.on('clientError', (_error, socket) => {
      const response = errorResponse(new KvorumError('malformed-request', 'The request is not valid HTTP.'));
      if (!(socket instanceof Socket) || !socket.writable) return;
      this.context.writer.write(new SocketWriter(socket), response, true, true);
      socket.end();
    });
    this.server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.accept(socket));
    this.server.maxConnections = httpLimits.connectionsMax + spareConnections;
    this.server.on('connection', () => (this.accepted += 1));
    this.server.on('drop', () => options.onConnectionDropped('rejected'));
    options.authorizer?.onChange(() => this.recheck());
  }

  /** Reauthorizes all requests in progress after the access policy or TLS settings have changed. */
  recheck(): void {
    for (const connection of [...this.connections]) connection.recheck();
  }

  /** Number of data connections, excluding those handed to the fallback server. */
  get connectionCount(): number {
    return this.connections.size;
  }

  leave(): void {
    this.leaving = true;
  }

  /**
   * Shuts the HTTP server down gracefully. It stops listening, and then lets the open connections finish
   * their requests. Connections that are still open after `timeoutMs` are aborted.
   */
  async close(timeoutMs: number): Promise<void> {
    const graceMs = Math.min(graceMsMax, timeoutMs / 10);
    await this.stopListening(graceMs);
    this.leaving = true;
    // A request may already be in transit on a connection that looks idle.
    for (const connection of [...this.connections]) connection.finish({ closeIdle: false });
    await this.untilEmpty(graceMs);
    this.isPastGrace = true;
    this.handshakes.end();
    for (const connection of [...this.connections]) connection.finish({ closeIdle: true });
    await this.untilEmpty(timeoutMs - 2 * graceMs);
    for (const connection of [...this.connections]) connection.destroy();
    for (const socket of [...this.handedOver]) socket.destroy();
    await this.untilEmpty(graceMsMax);
    this.stopSweeping?.();
  }

  /**
   * Closes the listening socket once new connections have stopped arriving, or after about `limitMs`. Closing
   * it earlier would make the kernel reset the connections that are waiting to be accepted.
   *
   * During this wait, responses omit `Connection: close`, which would make their clients open new
   * connections.
   */
  private async stopListening(limitMs: number): Promise<void> {
    const deadline = this.options.clock.now() + limitMs;
    this.isStoppingListener = true;
    let before: number;
    do {
      before = this.accepted;
      await sleep(Math.min(quietMs, limitMs));
      await nextPoll();
    } while (this.accepted > before && this.options.clock.now() < deadline);
    // Node.js accepts one queued connection per event loop iteration.
    for (let polls = 0; polls < spareConnections && this.accepted > before; polls += 1) {
      before = this.accepted;
      await nextPoll();
    }
    this.server.close();
    this.isStoppingListener = false;
  }

  /** Waits until all client connections have closed, but for at most `limitMs` milliseconds. */
  private untilEmpty(limitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        clearTimeout(timer);
        this.onEmpty.delete(done);
        resolve();
      };
      const timer = setTimeout(done, limitMs);
      this.onEmpty.add(done);
      this.checkEmptied();
    });
  }

  /**
   * Number of connections that count toward `connectionsMax`. Connections with a streamed response (a watch
   * or an export) are excluded, because they have their own limit.
   */
  private get servedCount(): number {
    return this.connections.size - this.context.streams.count + this.handshakes.count;
  }

  private accept(socket: Socket): void {
    const { connectionsMax } = this.options.httpLimits;
    if (this.servedCount >= connectionsMax) this.evictIdle();
    this.connections.add(new Connection(socket, this.context, this.servedCount >= connectionsMax));
    this.stopSweeping ??= startAlignedTimer(() => this.sweep(), sweepMs);
  }

  /** Evicts an idle connection, if there is one. Its client can reconnect. */
  private evictIdle(): void {
    const victim = this.chooseVictim();
    if (victim === null) return;
    victim.destroy();
    this.connections.delete(victim);
    this.options.onConnectionDropped('evicted');
  }

  /**
   * Returns the oldest connection that has never been used, or else the one that has been idle the longest. A
   * client that leaks connections thus does not force other clients to reconnect.
   */
  private chooseVictim(): Connection | null {
    const { clock, httpLimits } = this.options;
    const unusedUntil = clock.now() + httpLimits.idleMs - firstRequestGraceMs;
    let longest: Connection | null = null;
    for (const connection of this.connections) {
      if (!connection.isIdle) continue;
      if (!connection.isUsed && connection.idleUntil <= unusedUntil) return connection;
      if (connection.idleUntil < (longest?.idleUntil ?? Infinity)) longest = connection;
    }
    return longest;
  }

  private createContext(): ConnectionContext<Connection> {
    const { httpLimits, clock, timers } = this.options;
    return {
      ...this.options,
      backlog: new UnsentResponseLimiter(httpLimits.waitingBytesMax),
      streams: new StreamLimiter(httpLimits, timers, (count) => {
        this.server.maxConnections = httpLimits.connectionsMax + count + spareConnections;
      }),
      writer: new ResponseWriter(clock, httpLimits.idleMs),
      now: () => clock.now(),
      isLeaving: () => (this.leaving || this.dismissedAt !== null) && !this.isStoppingListener,
      bodyMemory: new BodyMemoryBudget(httpLimits),
      handOver: (socket, unread) => this.handOver(socket, unread),
      secure: (socket, unread) => {
        if (this.isPastGrace) socket.destroy();
        else this.handshakes.begin(socket, unread);
      },
      closed: (connection) => {
        this.connections.delete(connection);
        // Deferred, because the socket may be about to be handed over.
        if (this.onEmpty.size > 0) queueMicrotask(() => this.checkEmptied());
      },
    };
  }

  private handOver(socket: Socket, unread: Buffer): void {
    this.handedOver.add(socket);
    socket.setTimeout(this.options.httpLimits.bodyMs, () => socket.destroy());
    socket.on('close', () => {
      this.handedOver.delete(socket);
      this.checkEmptied();
    });
    // Pause before unshifting, so that only the fallback server receives these bytes.
    socket.pause();
    socket.unshift(unread);
    this.fallback.emit('connection', socket);
    socket.resume();
  }

  /** Checks the deadlines of all connections from a single timer, which stops when there are none. */
  private sweep(): void {
    const now = this.options.clock.now();
    for (const connection of [...this.connections]) connection.sweep(now);
    this.dismissIfUnfit(now);
    if (this.connections.size > 0) return;
    this.stopSweeping?.();
    this.stopSweeping = null;
  }

  private dismissIfUnfit(now: number): void {
    if (this.connections.size === 0 || this.options.isUnfit?.() !== true) {
      this.dismissedAt = null;
    } else if (now - (this.dismissedAt ?? -Infinity) >= dismissIntervalMs) {
      this.dismissedAt = now;
      for (const connection of [...this.connections]) connection.dismiss();
    }
  }

  private checkEmptied(): void {
    if (this.connections.size + this.handedOver.size + this.handshakes.count > 0) return;
    for (const done of [...this.onEmpty]) done();
  }
}

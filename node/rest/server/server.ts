/**
 * Listener of the client port. Serves data routes with a lightweight HTTP implementation, and hands
 * connections for all other routes to the Node.js HTTP server.
 */
import type { RequestListener } from 'node:http';
import { setImmediate as nextPoll, setTimeout as sleep } from 'node:timers/promises';
import { startAlignedTimer } from '../../../platform/time/aligned-timer.js';
import type { Clock } from '../../../platform/time/clock.js';
import type { Timers } from '../../ports.js';
import { Connection } from './connection.js';
import type { ConnectionContext, ConnectionOptions } from './connection-context.js';
import { ResponseWriter } from './response-writer.js';
import type { Admission } from '../../../platform/admission/admission.js';
import { HttpProtocol } from '../../../platform/admission/http-protocol.js';
import { Listener } from '../../../platform/admission/listener.js';
import { importPath } from '../routes/import-route.js';
import { TimeSlicer } from '../../../platform/admission/time-slicer.js';
import { SendQueueLimiter } from './send-queue-limiter.js';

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
}

const sweepMs = 250;
/** Interval at which an unfit worker ends its connections. A client may return before the load balancer is updated. */
const dismissIntervalMs = 2_000;
/** Maximum number of queued connections that are accepted at the end of a shutdown's waiting phase. */
const finalAcceptsMax = 256;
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
  readonly listener: Listener;
  private readonly connections = new Set<Connection>();
  private readonly fallback: HttpProtocol;
  private readonly context: ConnectionContext<Connection>;
  private leaving = false;
  /** Time at which the connections were last ended, or null if the worker is fit. */
  private dismissedAt: number | null = null;
  private readonly dismissed = new WeakSet<object>();
  private stopSweeping: (() => void) | null = null;
  /** The number of connections accepted so far. */
  private accepted = 0;
  private isStoppingListener = false;
  /** Called when the last connection has closed. */
  private readonly onEmpty = new Set<() => void>();

  constructor(private readonly options: HttpServerOptions) {
    const { httpLimits, tls, faults } = options;
    this.context = this.createContext();
    this.listener = new Listener({
      limits: httpLimits,
      tls,
      faults,
      onPlaintext: (admission, unread) => this.accept(admission).onData(unread),
      onTls: (admission) => this.accept(admission),
      onClosed: () => this.checkEmptied(),
    });
    const handle: RequestListener = (request, response) => {
      // Close after one response, so that the client's next request is routed by the data server again.
      response.setHeader('Connection', 'close');
      options.fallbackHandler(request, response);
    };
    this.fallback = new HttpProtocol(
      this.listener.pools,
      handle,
      ({ url = '' }) => url.split('?')[0] === importPath,
    );
    this.listener.server.on('connection', () => {
      this.accepted += 1;
      this.startSweeping();
    });
    options.authorizer?.onChange(() => this.recheck());
  }

  /** Reauthorizes all requests in progress after the access policy or TLS settings have changed. */
  recheck(): void {
    for (const connection of [...this.connections]) connection.recheck();
  }

  /** Number of data connections, excluding those handed to the fallback server. */
  get connectionCount(): number {
    return this.connections.size + this.listener.pools.new.members.size;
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
    this.listener.closeNew();
    for (const connection of [...this.connections]) connection.finish({ closeIdle: true });
    await this.untilEmpty(timeoutMs - 2 * graceMs);
    for (const connection of [...this.connections]) connection.destroy();
    this.listener.close();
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
    for (let polls = 0; polls < finalAcceptsMax && this.accepted > before; polls += 1) {
      before = this.accepted;
      await nextPoll();
    }
    this.listener.stopListening();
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

  private accept(admission: Admission): Connection {
    if (this.options.authorizer?.isOpen !== false) admission.markAuthenticated();
    const connection = new Connection(admission, this.context);
    this.connections.add(connection);
    this.startSweeping();
    return connection;
  }

  private createContext(): ConnectionContext<Connection> {
    const { httpLimits, clock, timers } = this.options;
    return {
      ...this.options,
      streams: new SendQueueLimiter(httpLimits.sendQueueBytesMax, timers),
      slices: new TimeSlicer(clock),
      predictions: { byKey: new Map(), byQueue: new Map() },
      writer: new ResponseWriter(clock, httpLimits.idleMs),
      now: () => clock.now(),
      isLeaving: () => (this.leaving || this.dismissedAt !== null) && !this.isStoppingListener,
      handOver: (admission, unread) => this.fallback.serve(admission, unread),
      closed: (connection) => this.connections.delete(connection),
    };
  }

  private startSweeping(): void {
    this.stopSweeping ??= startAlignedTimer(() => this.sweep(), sweepMs);
  }

  /** Checks the deadlines of all connections from a single timer, which stops when there are none. */
  private sweep(): void {
    const now = this.options.clock.now();
    for (const connection of [...this.connections]) connection.sweep(now);
    this.dismissIfUnfit(now);
    if (this.connectionCount > 0) return;
    this.stopSweeping?.();
    this.stopSweeping = null;
  }

  private dismissIfUnfit(now: number): void {
    if (this.connectionCount === 0 || this.options.isUnfit?.() !== true) {
      this.dismissedAt = null;
    } else if (now - (this.dismissedAt ?? -Infinity) >= dismissIntervalMs) {
      this.dismissedAt = now;
      for (const connection of [...this.connections]) connection.dismiss();
      // A first request may be in transit, so an unused connection is closed only in the next round.
      for (const { socket } of this.listener.pools.new.members.items()) {
        if (this.dismissed.has(socket)) socket.destroy();
        this.dismissed.add(socket);
      }
    }
  }

  private checkEmptied(): void {
    if (this.listener.connectionCount > 0) return;
    for (const done of [...this.onEmpty]) done();
  }
}

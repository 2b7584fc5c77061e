/**
 * Maintains an outgoing peer connection to one address: connects, performs the handshake, and reconnects
 * after every close. The backoff is short enough that a restarted peer is reconnected within about 250 ms.
 *
 *   waiting ──▶ connecting ──▶ handshake ──▶ open
 *      ▲____________|______________|__________|        stop() applies in any state
 */
import { withJitter } from '../random.js';
import { dial } from './transport.js';
import type { ClusterKeys } from './cluster-keys.js';
import { FramedStream, type StreamCloseInfo, type StreamSettings } from './framed-stream.js';
import {
  encodeHandshakeHello,
  validateHandshakeResponse,
  ProtocolVersionError,
  parseHandshakeHello,
  type HandshakeRejection,
  type HandshakeIdentity,
} from './handshake.js';
import { HandshakeTimer } from './handshake-timer.js';
import type { HandshakeHello } from '../../core/protocol/messages/peer-message.js';
import type { Logger } from '../logger.js';
import type { StreamMetrics } from './stream-metrics.js';

export interface Address {
  host: string;
  port: number;
}

export interface DialerOptions {
  self: HandshakeIdentity;
  keys: ClusterKeys;
  settings: StreamSettings;
  connectTimeoutMs: number;
  /**
   * Maximum time to wait for the peer's handshake message after the TCP connection is established, in
   * milliseconds. The connection's idle timeout applies as well, and may expire first.
   */
  helloTimeoutMs: number;
  logger: Logger;
  metrics: StreamMetrics;
}

export interface DialerHandler {
  /**
   * Returns this process's record of the peer's most recent process start, or null if it has none. The record
   * is sent in the handshake, so that the peer can detect whether its disk was rolled back to an earlier
   * state.
   */
  seen(): HandshakeHello['seen'];
  /**
   * Called with the new connection after a successful handshake. The implementation must set `stream.handler`
   * to receive the connection's frames.
   */
  opened(stream: FramedStream, hello: HandshakeHello): void;
}

const retryMs = 50;
const maxRetryMs = 200;
const retryGrowth = 1.5;
const retrySpread = 0.25;
/**
 * Retry delay after a rejected handshake. It is longer because the next attempt will probably be rejected
 * too.
 */
const retryRejectedMs = 1_000;

export class StreamDialer {
  private timer: NodeJS.Timeout | undefined;
  private stream: FramedStream | null = null;
  private stopped = false;
  private retryDelayMs = retryMs;
  /**
   * Number of consecutive failed handshakes. It selects which cluster key the next connection attempt uses.
   */
  private failedHandshakes = 0;
  /**
   * The last logged failure. Identical failures are not logged again, so a long outage does not flood the
   * log.
   */
  private loggedFailure = '';

  constructor(
    readonly address: Address,
    private readonly expectedId: string,
    private readonly options: DialerOptions,
    private readonly handler: DialerHandler,
  ) {}

  start(): void {
    this.dial();
  }

  stop(): void {
    this.stopped = true;
    clearTimeout(this.timer);
    this.stream?.close('stopped');
  }

  /**
   * Records that the established connection has closed, and schedules a reconnect. The dialer does not
   * monitor a connection after passing it to the `opened` callback, so the recipient must call this method.
   */
  onClosed({ reason, detail }: StreamCloseInfo): void {
    this.stream = null;
    this.options.metrics.countClosed(reason);
    this.options.logger.info('peer connection closed', { peer: this.expectedId, reason, detail });
    this.retryDelayMs = retryMs;
    this.retry(this.retryDelayMs);
  }

  private dial(): void {
    const { self, keys, settings, connectTimeoutMs, helloTimeoutMs } = this.options;
    const socket = dial(this.address, keys.forAttempt(this.failedHandshakes));
    const timer = new HandshakeTimer((detail) => stream.close('idle_timeout', detail));
    timer.start(connectTimeoutMs, 'connect timed out');
    // The peer is listening. Give it the longer handshake timeout: if it is slow, reconnecting would not
    // help.
    socket.once('connect', () => {
      this.failedHandshakes += 1;
      timer.start(helloTimeoutMs, 'handshake timed out');
    });
    const stream = new FramedStream(socket, settings, 'stream', {
      frame: (payload) => this.onHello(stream, payload, timer),
      closed: (end) => {
        timer.cancel();
        this.onHandshakeFailed(end);
      },
    });
    this.stream = stream;
    stream.sendPadding();
    stream.sendFrame(encodeHandshakeHello(self, this.handler.seen()));
  }

  private onHello(stream: FramedStream, payload: Uint8Array, timer: HandshakeTimer): void {
    let hello: HandshakeHello;
    try {
      hello = parseHandshakeHello(payload);
    } catch (error) {
      if (!(error instanceof ProtocolVersionError)) throw error;
      this.reject(stream, 'version_mismatch', error.message);
      return;
    }
    const rejection = validateHandshakeResponse(this.options.self, hello, this.expectedId);
    if (rejection !== null) {
      const detail = `the peer identifies as ${hello.role} ${hello.id} of cluster ${hello.clusterId}`;
      this.reject(stream, rejection, detail);
      return;
    }
    timer.cancel();
    stream.raiseFrameLimit();
    this.loggedFailure = '';
    this.failedHandshakes = 0;
    this.retryDelayMs = retryMs;
    this.options.metrics.countOpened();
    const fields = { peer: this.expectedId, ...this.address, protocolVersion: hello.protocolVersion };
    this.options.logger.info('peer connection opened', fields);
    this.handler.opened(stream, hello);
  }

  private reject(stream: FramedStream, rejection: HandshakeRejection, detail: string): void {
    this.options.metrics.countRejected(rejection);
    this.retryDelayMs = retryRejectedMs;
    stream.close('refused', `${rejection}: ${detail}`);
  }

  private onHandshakeFailed({ reason, detail }: StreamCloseInfo): void {
    this.stream = null;
    if (reason === 'malformed' || reason === 'refused') this.options.metrics.countClosed(reason);
    const failure = `${reason} ${detail}`;
    if (failure !== this.loggedFailure && !this.stopped) {
      const fields = { peer: this.expectedId, ...this.address, reason, detail };
      this.options.logger.warn('cannot connect to peer', fields);
      this.loggedFailure = failure;
    }
    this.retry(this.retryDelayMs);
    this.retryDelayMs = Math.min(this.retryDelayMs * retryGrowth, maxRetryMs);
  }

  private retry(delayMs: number): void {
    if (this.stopped) return;
    this.timer = setTimeout(() => this.dial(), withJitter(delayMs, retrySpread));
  }
}

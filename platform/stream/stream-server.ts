/**
 * TCP server for connections from other cluster processes. It reads the peer's handshake message
 * (`HandshakeHello`), replies with its own, and lets a handler accept or reject the peer.
 *
 * A rejected peer also gets a reply, so that both sides can log the reason. The reply to a peer from another
 * cluster omits this process's identity. A connection that is only a liveness probe is closed after the
 * reply.
 */
import { listenOnAddress } from '../listen.js';
import { clusterKeyTls, explainErrors } from './transport.js';
import { FramedStream } from './framed-stream.js';
import {
  encodeRedactedHandshakeHello,
  encodeHandshakeHello,
  validateHandshakeHello,
  ProtocolVersionError,
  parseHandshakeHello,
  type HandshakeRejection,
} from './handshake.js';
import { HandshakeTimer } from './handshake-timer.js';
import type { HandshakeHello } from '../../core/protocol/messages/peer-message.js';
import type { Address, DialerOptions } from './stream-dialer.js';
import type { Admission } from '../admission/admission.js';
import { Listener, type ListenerOptions } from '../admission/listener.js';

/**
 * Options for accepting connections from other cluster processes. They are the options for outgoing
 * connections, without the connect timeout. The handshake timeout (`helloTimeoutMs`) starts when a connection
 * is accepted.
 */
export type StreamServerOptions = Omit<DialerOptions, 'connectTimeoutMs'> & Pick<ListenerOptions, 'faults'>;

export interface StreamServerHandler {
  /**
   * Returns this process's record of the connecting peer's most recent process start, or null if it has none.
   * The record is sent in the handshake, so that the peer can detect whether its disk was rolled back to an
   * earlier state.
   */
  seen(hello: HandshakeHello): HandshakeHello['seen'];
  /** Runs checks in addition to `validateHandshakeHello`. Returns the reason for rejecting the peer, or null. */
  validate(hello: HandshakeHello): HandshakeRejection | null;
  /**
   * Called with the new connection after a successful handshake. The implementation must set
   * `stream.handler`. When the connection closes, the implementation must also update the closed-connections
   * metric.
   */
  opened(stream: FramedStream, hello: HandshakeHello): void;
}

export class StreamServer {
  private readonly listener: Listener;
  private readonly handshaking = new Set<FramedStream>();

  constructor(
    private readonly options: StreamServerOptions,
    private readonly handler: StreamServerHandler,
  ) {
    this.listener = new Listener({
      limits: { idleMs: options.helloTimeoutMs },
      faults: options.faults,
      tls: clusterKeyTls(options.keys),
      onTls: (admission) => this.accepted(admission),
      onPlaintext: (admission) => this.rejectPlaintext(admission),
    });
  }

  /** Starts listening and resolves with the bound port. Rejects if the address cannot be bound. */
  async listen(address: Address): Promise<number> {
    const port = await listenOnAddress(this.listener.server, address.host, address.port);
    this.listener.server.on('error', (error) => {
      this.options.logger.error('failed to accept peer connection', { reason: error.message });
    });
    return port;
  }

  /** Stops accepting connections and aborts handshakes in progress. Established connections stay open. */
  close(): void {
    this.listener.stopListening();
    this.listener.closeNew();
    for (const stream of this.handshaking) stream.close('stopped');
  }

  private rejectPlaintext(admission: Admission): void {
    this.options.metrics.countRejected('no_cluster_key');
    admission.socket.pause();
    // The queue limits the rate of warnings.
    admission.takeTurn(() => {
      const reason = 'the peer did not use a cluster key';
      this.options.logger.warn('peer connection rejected', { from: admission.address, reason });
      admission.socket.destroy();
    });
  }

  private accepted(admission: Admission): void {
    const { socket } = admission;
    explainErrors(socket, 'the peer does not have the cluster key');
    socket.once('secure', () => admission.markAuthenticated());
    const { settings, helloTimeoutMs, metrics } = this.options;
    const timer = new HandshakeTimer((detail) => stream.close('idle_timeout', detail));
    timer.start(helloTimeoutMs, 'handshake timed out');
    const done = () => {
      timer.cancel();
      this.handshaking.delete(stream);
    };
    const stream = new FramedStream(socket, settings, 'stream', {
      frame: (payload) => this.onHello(stream, payload, done),
      closed: ({ reason, detail }) => {
        done();
        metrics.countClosed(reason);
        if (reason === 'ended' || reason === 'stopped') return;
        const fields = { from: admission.address, reason, detail };
        this.options.logger.warn('peer connection closed during handshake', fields);
      },
    });
    this.handshaking.add(stream);
  }

  private onHello(stream: FramedStream, payload: Uint8Array, done: () => void): void {
    const { self } = this.options;
    let hello: HandshakeHello;
    try {
      hello = parseHandshakeHello(payload);
    } catch (error) {
      if (!(error instanceof ProtocolVersionError)) throw error;
      stream.sendFrame(encodeRedactedHandshakeHello(self));
      this.reject(stream, 'version_mismatch', error.message);
      return;
    }
    const mismatch = validateHandshakeHello(self, hello);
    const isMember = mismatch === null || mismatch === 'duplicate_id';
    if (stream.purpose === 'stream') stream.sendPadding();
    stream.sendFrame(
      isMember ? encodeHandshakeHello(self, this.handler.seen(hello)) : encodeRedactedHandshakeHello(self),
    );
    if (stream.purpose === 'probe') {
      stream.close('stopped');
      return;
    }
    const rejection = mismatch ?? this.handler.validate(hello);
    if (rejection !== null) {
      this.reject(stream, rejection, `${hello.role} ${hello.id} of ${hello.clusterId}`);
      return;
    }
    done();
    stream.raiseFrameLimit();
    this.options.metrics.countOpened();
    const { id: peer, role, protocolVersion } = hello;
    this.options.logger.info('peer connection accepted', { peer, role, protocolVersion });
    this.handler.opened(stream, hello);
  }

  private reject(stream: FramedStream, rejection: HandshakeRejection, detail: string): void {
    this.options.metrics.countRejected(rejection);
    stream.close('refused', `${rejection}: ${detail}`);
  }
}

/**
 * Listens on the worker's peer port, and passes each connection that completes the handshake to `TcpPeerConnections` or
 * `TcpControllerConnections`.
 */
import { StreamServer, type StreamServerOptions } from '../../../platform/stream/stream-server.js';
import type { HandshakeHello } from '../../../core/protocol/messages/peer-message.js';
import type { LocalStoreId, WorkerId } from '../../../core/ring/ring-record.js';
import type { StreamCloseInfo } from '../../../platform/stream/framed-stream.js';
import type { TcpControllerConnections } from './tcp-controller-connections.js';
import type { TcpPeerConnections } from './tcp-peers.js';

export interface TcpListenerOptions extends StreamServerOptions {
  seen: (peer: WorkerId, storeId?: LocalStoreId) => HandshakeHello['seen'];
}

export class TcpListener extends StreamServer {
  constructor(options: TcpListenerOptions, peers: TcpPeerConnections, controllers: TcpControllerConnections) {
    const ownerOf = (hello: HandshakeHello) => (hello.role === 'worker' ? peers : controllers);
    const onClose = (hello: HandshakeHello, { reason, detail }: StreamCloseInfo) => {
      options.metrics.countClosed(reason);
      options.logger.info('peer connection closed', { peer: hello.id, role: hello.role, reason, detail });
    };
    super(options, {
      seen: (hello) => (hello.role === 'worker' ? options.seen(hello.id, hello.storeId) : null),
      validate: (hello) => ownerOf(hello).checkHandshake(hello),
      opened: (stream, hello) => ownerOf(hello).accept(stream, hello, (end) => onClose(hello, end)),
    });
  }
}

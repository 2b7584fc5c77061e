/**
 * Listens on the worker's peer port, and passes each connection that completes the handshake to `TcpPeers` or
 * `TcpControllers`.
 */
import { StreamServer, type StreamServerOptions } from '../../../platform/stream/stream-server.js';
import type { Hello } from '../../../core/protocol/messages/peer-message.js';
import type { LocalStoreId, WorkerId } from '../../../core/ring/ring-record.js';
import type { StreamClosure } from '../../../platform/stream/framed-stream.js';
import type { TcpControllers } from './tcp-controllers.js';
import type { TcpPeers } from './tcp-peers.js';

export interface TcpListenerOptions extends StreamServerOptions {
  seen: (peer: WorkerId, storeId?: LocalStoreId) => Hello['seen'];
}

export class TcpListener extends StreamServer {
  constructor(options: TcpListenerOptions, peers: TcpPeers, controllers: TcpControllers) {
    const ownerOf = (hello: Hello) => (hello.role === 'worker' ? peers : controllers);
    const onClose = (hello: Hello, { reason, detail }: StreamClosure) => {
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

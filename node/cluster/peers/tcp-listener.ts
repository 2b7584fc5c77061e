/**
 * Listens on the worker's peer port, and passes each connection that completes the handshake to `TcpPeers` or
 * `TcpControllers`.
 */
import { StreamServer, type StreamServerOptions } from '../../../platform/stream/stream-server.js';
import type { Hello } from '../../../core/protocol/messages/peer-message.js';
import type { LocalStoreId, WorkerId } from '../../../core/ring/ring-record.js';
import type { FramedStream, StreamClosure } from '../../../platform/stream/framed-stream.js';
import type { Address } from '../../../platform/stream/stream-dialer.js';
import type { TcpControllers } from './tcp-controllers.js';
import type { TcpPeers } from './tcp-peers.js';

export interface TcpListenerOptions extends StreamServerOptions {
  seen: (peer: WorkerId, storeId?: LocalStoreId) => Hello['seen'];
}

export class TcpListener {
  private readonly server: StreamServer;

  constructor(
    private readonly options: TcpListenerOptions,
    peers: TcpPeers,
    controllers: TcpControllers,
  ) {
    const ownerOf = (hello: Hello) => (hello.role === 'worker' ? peers : controllers);
    this.server = new StreamServer(options, {
      seen: (hello) => (hello.role === 'worker' ? options.seen(hello.id, hello.storeId) : null),
      validate: (hello) => ownerOf(hello).checkHandshake(hello),
      opened: (stream: FramedStream, hello) =>
        ownerOf(hello).accept(stream, hello, (end) => this.onClose(hello, end)),
    });
  }

  /** Starts listening. Resolves with the port, or rejects if the address cannot be bound. */
  listen(address: Address): Promise<number> {
    return this.server.listen(address);
  }

  close(): void {
    this.server.close();
  }

  private onClose(hello: Hello, { reason, detail }: StreamClosure): void {
    this.options.metrics.countClosed(reason);
    this.options.logger.info('peer connection closed', { peer: hello.id, role: hello.role, reason, detail });
  }
}

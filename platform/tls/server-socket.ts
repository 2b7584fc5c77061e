/**
 * The server side of a TLS connection, over an accepted socket from which the first bytes may have been
 * peeked.
 */
import type { Socket } from 'node:net';
import { TLSSocket, type SecureContext } from 'node:tls';

export interface HandshakeOptions {
  context: SecureContext;
  /**
   * Returns the pre-shared key for a TLS PSK identity, or null if the identity is unknown. The processes of a
   * cluster authenticate each other with such a key instead of a certificate.
   */
  secretOf: (identity: string) => Buffer | null;
  /** Handshake timeout, after which the socket emits `timeout`. */
  timeoutMs: number;
}

export class ServerTlsSocket extends TLSSocket {
  constructor(
    private readonly transport: Socket,
    { context, secretOf, timeoutMs }: HandshakeOptions,
  ) {
    super(transport, {
      isServer: true,
      secureContext: context,
      handshakeTimeout: timeoutMs,
      pskCallback: (_socket: unknown, identity: string) => secretOf(identity),
    } as ConstructorParameters<typeof TLSSocket>[1]);
    // Node reports later TLS errors only through this internal event, which only its own servers handle.
    this.on('_tlsError', () => this.destroy());
  }

  /** Resets the underlying socket, because Node can reset only plain TCP sockets. */
  override resetAndDestroy(): this {
    this.transport.resetAndDestroy();
    return this;
  }
}

/**
 * Wraps an accepted TCP socket in a server-side TLS socket. This works even if the first bytes have already
 * been read and pushed back, for example to detect whether the client uses TLS.
 */
import type { Socket } from 'node:net';
import { TLSSocket, type SecureContext } from 'node:tls';

export interface ServerTls {
  /** The context for the next handshake, or null if TLS is unavailable. */
  readonly context: SecureContext | null;
  /**
   * Returns the pre-shared key for a TLS PSK identity, or null if the identity is unknown. The processes of a
   * cluster authenticate each other with such a key instead of a certificate.
   */
  secretOf: (identity: string) => Buffer | null;
}

export class ServerTlsSocket extends TLSSocket {
  constructor(
    private readonly transport: Socket,
    context: SecureContext,
    tls: ServerTls,
  ) {
    super(transport, {
      isServer: true,
      secureContext: context,
      pskCallback: (_socket: unknown, identity: string) => tls.secretOf(identity),
    } as ConstructorParameters<typeof TLSSocket>[1]);
    // Node reports later TLS errors only through this internal event, which only its own servers handle.
    this.on('_tlsError', () => this.destroy());
  }

  /**
   * Closes the connection with a TCP reset (RST). The call is forwarded to the underlying TCP socket, because
   * Node.js cannot reset a TLS socket.
   */
  override resetAndDestroy(): this {
    this.transport.resetAndDestroy();
    return this;
  }
}

/**
 * The transport of peer connections: TLS 1.3 with the cluster key as a pre-shared key. A peer without the key
 * fails the handshake before any application data is sent. There are no certificates, so nothing expires.
 */
import type { Socket } from 'node:net';
import { TLSSocket, connect, createSecureContext } from 'node:tls';
import type { ClusterKey, ClusterKeys } from './cluster-keys.js';

/** The TLS cipher suite of peer connections. It must use SHA-256, because the pre-shared key has 32 bytes. */
const suites = 'TLS_AES_128_GCM_SHA256';
const context = { minVersion: 'TLSv1.3', ciphers: suites } as const;
const serverContext = createSecureContext(context);
/** The first byte of a TLS handshake. */
const tlsRecord = 0x16;

/** Opens a TLS connection that is authenticated by the given key. */
export function dial(address: { host: string; port: number }, { identity, secret }: ClusterKey): Socket {
  const socket = connect({
    ...address,
    ...context,
    // Trust no certificate: only the key authenticates the server.
    ca: [],
    checkServerIdentity: () => undefined,
    pskCallback: () => ({ identity, psk: secret }),
  });
  explainErrors(socket, 'the peer rejected the cluster key');
  return socket;
}

/**
 * Starts the server side of the TLS handshake on an incoming connection from another cluster process. Must be
 * called in the same event loop iteration in which `socket` was accepted.
 *
 * @param timeoutMs - How long to wait for the first byte before closing the socket.
 * @param onPlaintext - Called instead of `onAccepted` if the peer sends plaintext.
 */
export function acceptPeer(
  socket: Socket,
  keys: ClusterKeys,
  timeoutMs: number,
  onAccepted: (transport: Socket) => void,
  onPlaintext: () => void,
): void {
  socket.on('error', () => undefined);
  socket.setTimeout(timeoutMs, () => socket.destroy());
  socket.once('readable', () => {
    const first = socket.read(1) as Buffer | null;
    if (first === null) return;
    socket.setTimeout(0);
    socket.unshift(first);
    if (first[0] === tlsRecord) onAccepted(wrapInTls(socket, keys));
    else onPlaintext();
  });
}

function wrapInTls(socket: Socket, keys: ClusterKeys): Socket {
  const transport = new TLSSocket(socket, {
    isServer: true,
    secureContext: serverContext,
    pskCallback: (_socket: unknown, identity: string) => keys.secretOf(identity),
  } as ConstructorParameters<typeof TLSSocket>[1]);
  explainErrors(transport, 'the peer does not have the cluster key');
  return transport;
}

/** Replaces OpenSSL's handshake errors with `reason`. */
function explainErrors(socket: Socket, reason: string): void {
  socket.on('error', (error: NodeJS.ErrnoException) => {
    if (error.message.includes('SSL routines')) error.message = reason;
  });
}
